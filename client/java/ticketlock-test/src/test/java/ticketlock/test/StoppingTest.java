package ticketlock.test;

import static org.junit.jupiter.api.Assertions.assertEquals;
import static org.junit.jupiter.api.Assertions.assertInstanceOf;
import static org.junit.jupiter.api.Assertions.assertThrows;
import static org.junit.jupiter.api.Assertions.assertTimeoutPreemptively;

import java.time.Duration;
import java.util.concurrent.Callable;
import java.util.concurrent.ExecutionException;
import java.util.concurrent.FutureTask;
import java.util.stream.Stream;
import org.junit.jupiter.api.AfterAll;
import org.junit.jupiter.api.AfterEach;
import org.junit.jupiter.api.DynamicTest;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.TestFactory;
import org.junit.jupiter.api.Timeout;
import ticketlock.Client;
import ticketlock.ClientClosedException;
import ticketlock.Held;
import ticketlock.LockRequest;

/** A program interrupts its threads again and again, and closes its client. Nothing may stay held or queued. */
@Timeout(120)
class StoppingTest {
    private static final LockServer SERVER = LockServer.start();
    private static final Duration HOUR = Duration.ofHours(1);

    private final Client client = newClient();

    /** A way to wait for a key, and then to hold it until an interrupt. */
    private interface Form {
        void run(Client client, String name) throws InterruptedException;
    }

    /** When the interrupts begin. */
    private enum Moment { WAITING, GRANT, HOLDING }

    private static final class Worker extends FutureTask<Object> {
        final Thread thread = new Thread(this);

        Worker(Callable<Object> work) {
            super(work);
            thread.start();
        }
    }

    private static Client newClient() {
        return Client.builder().addresses(SERVER.address()).build();
    }

    private static LockRequest request(Client client, String name) {
        return client.lock(name).lease(HOUR);
    }

    @AfterEach
    void closeClient() {
        client.close();
    }

    @AfterAll
    static void stop() {
        SERVER.close();
    }

    private static void inBlock(Client client, String name) throws InterruptedException {
        try (Held held = request(client, name).acquire()) {
            Thread.sleep(held.remaining().toMillis());
        }
    }

    private static void asLock(Client client, String name) throws InterruptedException {
        var lock = request(client, name).asLock();
        lock.lockInterruptibly();
        try {
            Thread.sleep(HOUR.toMillis());
        } finally {
            lock.unlock();
        }
    }

    private static void withHolderId(Client client, String name) throws InterruptedException {
        request(client, name).acquireAs("job");
        try {
            Thread.sleep(HOUR.toMillis());
        } finally {
            client.releaseAs("job", name);
        }
    }

    @TestFactory
    Stream<DynamicTest> repeatedInterruptsLeaveNothingBehind() {
        return Stream.of(Moment.values()).flatMap(moment -> Stream.of(
            interrupting("a block", moment, StoppingTest::inBlock),
            interrupting("a Lock", moment, StoppingTest::asLock),
            interrupting("a holder ID", moment, StoppingTest::withHolderId)));
    }

    private static DynamicTest interrupting(String what, Moment moment, Form form) {
        String name = what + " at " + moment;
        return DynamicTest.dynamicTest(name, () -> assertTimeoutPreemptively(Duration.ofMinutes(2), () -> { // @Timeout misses these
            Held rival = request(SERVER.client(), name).acquire();
            try (Client stopped = newClient()) {
                Worker worker = new Worker(() -> {
                    form.run(stopped, name);
                    return null;
                });
                awaitWaiter(name);
                if (moment != Moment.WAITING) {
                    rival.close();
                }
                while (moment == Moment.HOLDING && worker.thread.getState() != Thread.State.TIMED_WAITING) {
                    Thread.sleep(1);
                }
                while (!worker.isDone()) {
                    worker.thread.interrupt();
                    Thread.yield();
                }
                assertInstanceOf(InterruptedException.class, assertThrows(ExecutionException.class, worker::get).getCause());
            }
            rival.close();
            assertFree(name);
        }));
    }

    private static void awaitWaiter(String name) throws InterruptedException {
        while (SERVER.client().inspect(name).waiters() == 0) {
            Thread.sleep(1);
        }
    }

    /** The leases last for an hour, so the wait only lets the last frames of a closed client arrive. */
    private static void assertFree(String name) throws InterruptedException {
        SERVER.client().lock(name).waitAtMost(Duration.ofSeconds(30)).acquire().close();
    }

    @Test
    void closeAfterUnlocksWaitsForAnotherThread() throws Exception {
        Held held = request(client, "unlocked").acquire();
        Worker closing = new Worker(() -> client.closeAfterUnlocks(HOUR));
        while (closing.thread.getState() != Thread.State.TIMED_WAITING) {
            Thread.sleep(1);
        }
        held.renew();
        held.close();
        assertEquals(0, closing.get());
        assertThrows(ClientClosedException.class, client::ping);
        assertFree("unlocked");
    }

    @Test
    void closeAfterUnlocksCountsWhatIsLeftAndReleasesNothing() throws Exception {
        request(client, "left").acquire();
        request(client, "of a job").acquireAs("job");
        assertThrows(IllegalArgumentException.class, () -> client.closeAfterUnlocks(Duration.ofSeconds(-1)));
        assertEquals(1, client.closeAfterUnlocks(Duration.ofMillis(10)));
        assertThrows(ClientClosedException.class, client::ping);
        assertEquals(1, SERVER.client().inspect("left").holders());
    }
}
