package starter;

import java.util.concurrent.CountDownLatch;
import org.junit.jupiter.api.Timeout;
import org.springframework.boot.autoconfigure.AutoConfigurations;
import org.springframework.boot.test.context.runner.ApplicationContextRunner;
import org.springframework.test.context.DynamicPropertyRegistry;
import org.springframework.test.context.DynamicPropertySource;
import ticketlock.Held;
import ticketlock.spring.TicketLockAutoConfiguration;
import ticketlock.test.LockServer;

/** The base of the starter's tests. They share one server, which ends with the JVM. */
@Timeout(120)
abstract class WithServer {
    static final LockServer SERVER = LockServer.start();

    @DynamicPropertySource
    static void useServer(DynamicPropertyRegistry properties) {
        properties.add("ticketlock.addresses", SERVER::address);
    }

    /** Returns an application that has only the starter. */
    static ApplicationContextRunner starter() {
        return new ApplicationContextRunner().withConfiguration(AutoConfigurations.of(TicketLockAutoConfiguration.class))
                .withPropertyValues("ticketlock.addresses=" + SERVER.address());
    }

    static boolean isHeld(String name) {
        try {
            return SERVER.client().inspect(name).holders() > 0;
        } catch (InterruptedException e) {
            throw new AssertionError(e);
        }
    }

    /** Returns when the holder has noticed. */
    static void takeAway(Held held) {
        CountDownLatch noticed = new CountDownLatch(1);
        held.onLost(noticed::countDown);
        SERVER.forceRelease(held.keys().get(0));
        try {
            noticed.await();
        } catch (InterruptedException e) {
            throw new AssertionError(e);
        }
    }
}
