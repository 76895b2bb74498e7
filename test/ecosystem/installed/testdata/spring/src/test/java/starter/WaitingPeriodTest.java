package starter;

import static org.assertj.core.api.Assertions.assertThatThrownBy;

import java.nio.file.Path;
import java.time.Duration;
import java.time.Instant;
import net.javacrumbs.shedlock.core.LockConfiguration;
import net.javacrumbs.shedlock.core.LockProvider;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.io.TempDir;
import ticketlock.UnavailableException;
import ticketlock.spring.TicketLockRegistry;
import ticketlock.test.LimitedServer;
import ticketlock.test.LockServer;

/** A job that skips a held key must not be skipped on every host. */
class WaitingPeriodTest extends WithServer {
    @Test
    void eachTryFails(@TempDir Path directory) throws Exception {
        Duration hour = Duration.ofHours(1);
        try (LockServer waiting = LimitedServer.start(directory, hour)) {
            starter().withBean(AnnotationTest.Jobs.class).withPropertyValues("ticketlock.addresses=" + waiting.address()).run(context -> {
                assertThatThrownBy(context.getBean(AnnotationTest.Jobs.class)::read).isInstanceOf(UnavailableException.class);
                assertThatThrownBy(context.getBean(TicketLockRegistry.class).obtain("k")::tryLock).isInstanceOf(UnavailableException.class);
                var job = new LockConfiguration(Instant.now(), "job", hour, Duration.ZERO);
                assertThatThrownBy(() -> context.getBean(LockProvider.class).lock(job)).hasMessageContaining("waiting period");
            });
        }
    }
}
