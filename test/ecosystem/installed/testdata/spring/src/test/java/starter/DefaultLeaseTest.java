package starter;

import static org.assertj.core.api.Assertions.assertThat;
import static org.assertj.core.api.Assertions.assertThatThrownBy;

import java.nio.file.Path;
import java.time.Duration;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.io.TempDir;
import ticketlock.LeaseTooLongException;
import ticketlock.spring.TicketLockRegistry;
import ticketlock.spring.TransactionalLock;
import ticketlock.test.LimitedServer;
import ticketlock.test.LockServer;

/** The annotation and the registry on a server whose limit is below the default lease. */
class DefaultLeaseTest extends WithServer {
    private static final Duration LIMIT = Duration.ofSeconds(4);

    @Test
    void theLeaseFollowsTheLimitUnlessThePropertyIsSet(@TempDir Path directory) throws Exception {
        try (LockServer limited = LimitedServer.start(directory, LIMIT)) {
            var application = starter().withBean(BeansTest.Job.class).withPropertyValues("ticketlock.addresses=" + limited.address());
            application.run(context -> {
                assertThat(context.getBean(BeansTest.Job.class).run()).isPositive().isLessThan(LIMIT);
                TicketLockRegistry registry = context.getBean(TicketLockRegistry.class);
                TransactionalLock lock = registry.obtain("registered");
                lock.lock();
                registry.renewLock("registered"); // this throws if the time to stop is that of a longer lease
                assertThat(lock.held().remaining()).isPositive().isLessThan(LIMIT);
                lock.unlock();
            });
            application.withPropertyValues("ticketlock.lease=30s").run(context -> {
                assertThatThrownBy(context.getBean(BeansTest.Job.class)::run).isInstanceOf(LeaseTooLongException.class);
                TransactionalLock lock = context.getBean(TicketLockRegistry.class).obtain("registered");
                assertThatThrownBy(lock::lock).isInstanceOf(LeaseTooLongException.class);
            });
        }
    }
}
