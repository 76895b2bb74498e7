package ticketlock.shedlock;

import static org.junit.jupiter.api.Assertions.assertFalse;
import static org.junit.jupiter.api.Assertions.assertTrue;

import java.util.Optional;
import net.javacrumbs.shedlock.core.ExtensibleLockProvider;
import net.javacrumbs.shedlock.test.support.AbstractExtensibleLockProviderIntegrationTest;
import org.junit.jupiter.api.AfterAll;
import ticketlock.Client;
import ticketlock.Held;

/** ShedLock's own tests. Maven leaves this class out because of its name, and test/ecosystem/shedlock runs it against a cluster. */
class ShedLockSuite extends AbstractExtensibleLockProviderIntegrationTest {
    private static final Client CLIENT = Client.fromEnvironment();

    @AfterAll
    static void closeClient() {
        CLIENT.close();
    }

    @Override
    protected ExtensibleLockProvider getLockProvider() {
        return new TicketLockProvider(CLIENT);
    }

    @Override
    protected void assertUnlocked(String name) {
        assertTrue(isFree(name), name + " is locked");
    }

    @Override
    protected void assertLocked(String name) {
        assertFalse(isFree(name), name + " is free");
    }

    private static boolean isFree(String key) {
        try {
            Optional<Held> held = CLIENT.lock(key).tryAcquire();
            held.ifPresent(Held::close);
            return held.isPresent();
        } catch (InterruptedException e) {
            throw new AssertionError(e);
        }
    }
}
