package ticketlock.test;

import static java.util.concurrent.TimeUnit.DAYS;
import static java.util.concurrent.TimeUnit.MILLISECONDS;
import static org.junit.jupiter.api.Assertions.assertEquals;
import static org.junit.jupiter.api.Assertions.assertFalse;
import static org.junit.jupiter.api.Assertions.assertInstanceOf;
import static org.junit.jupiter.api.Assertions.assertThrows;
import static org.junit.jupiter.api.Assertions.assertTrue;

import java.lang.ref.WeakReference;
import java.time.Duration;
import java.util.Collections;
import java.util.List;
import java.util.concurrent.Callable;
import java.util.concurrent.CountDownLatch;
import java.util.concurrent.ExecutionException;
import java.util.concurrent.Executors;
import java.util.concurrent.FutureTask;
import java.util.concurrent.locks.Lock;
import org.junit.jupiter.api.AfterAll;
import org.junit.jupiter.api.BeforeEach;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.TestInfo;
import org.junit.jupiter.api.Timeout;
import ticketlock.Client;
import ticketlock.LockHeldException;
import ticketlock.LockLostException;
import ticketlock.LockRequest;
import ticketlock.LockView;

/** Tests the client's views here, because they need a real server. */
@Timeout(120)
class LockViewTest {
    private static final LockServer SERVER = LockServer.start();

    private final Client client = SERVER.client();
    private String name;
    private LockView lock;
    private LockView readLock;
    private int counter;

    @BeforeEach
    void chooseName(TestInfo test) {
        name = "the lock of " + test.getDisplayName();
        lock = client.lock(name).asLock();
        readLock = client.lock(name).asReadWriteLock().readLock();
    }

    @AfterAll
    static void stop() {
        SERVER.close();
    }

    private static Thread start(Runnable task) {
        Thread thread = new Thread(task);
        thread.start();
        return thread;
    }

    private static <T> T onAnotherThread(Callable<T> call) throws Exception {
        FutureTask<T> task = new FutureTask<>(call);
        start(task);
        return task.get();
    }

    private static boolean isOpenToOthers(Lock wanted) throws Exception {
        return onAnotherThread(() -> {
            boolean entered = wanted.tryLock();
            if (entered) {
                wanted.unlock();
            }
            return entered;
        });
    }

    private void awaitWaiter() throws InterruptedException {
        while (client.inspect(name).waiters() == 0) {
            Thread.sleep(1);
        }
    }

    @Test
    void allViewsOfANameAreOneReentrantLock() throws Exception {
        LockView byKey = client.lock(Client.keyFor(name)).lease(Duration.ofHours(1)).asReadWriteLock().writeLock();
        lock.lock();
        long token = lock.token();
        assertTrue(byKey.tryLock());
        assertTrue(lock.tryLock(Long.MAX_VALUE, DAYS));
        byKey.lockInterruptibly();
        assertEquals(List.of(4, token), List.of(lock.holdCount(), byKey.token()));
        for (int i = 0; i < 4; i++) {
            assertFalse(isOpenToOthers(lock));
            lock.unlock();
        }
        assertTrue(isOpenToOthers(lock));
        assertThrows(IllegalMonitorStateException.class, lock::unlock);
        assertThrows(IllegalMonitorStateException.class, lock::token);
    }

    @Test
    void anotherThreadOrClientIsAnotherHolder() throws Exception {
        lock.lock();
        onAnotherThread(() -> assertThrows(IllegalMonitorStateException.class, lock::unlock));
        try (Client other = Client.builder().addresses(SERVER.address()).build()) {
            assertFalse(other.lock(name).asLock().tryLock(20, MILLISECONDS));
            assertFalse(other.lock(name).asLock().tryLock(-1, MILLISECONDS));
            LockView impatient = other.lock(name).waitAtMost(Duration.ofMillis(20)).asLock();
            assertThrows(LockHeldException.class, impatient::lock);
            assertThrows(LockHeldException.class, impatient::lockInterruptibly);
            assertEquals(0, impatient.holdCount());
        }
        lock.unlock();
    }

    @Test
    void threadsExcludeEachOther() throws Exception {
        Callable<Void> increment = () -> {
            lock.lock();
            int before = counter;
            Thread.yield();
            counter = before + 1;
            lock.unlock();
            return null;
        };
        var threads = Executors.newFixedThreadPool(4);
        threads.invokeAll(Collections.nCopies(200, increment));
        threads.shutdown();
        assertEquals(200, counter);
    }

    @Test
    void afterALossEnteringThrowsAndUnlockCountsDown() throws Exception {
        lock.lock();
        lock.lock();
        long lost = lock.token();
        CountDownLatch noticed = new CountDownLatch(1);
        lock.held().onLost(noticed::countDown);
        SERVER.forceRelease(name);
        noticed.await();

        assertThrows(LockLostException.class, lock::lock);
        assertThrows(LockLostException.class, lock::tryLock);
        assertThrows(LockLostException.class, () -> lock.tryLock(1, DAYS));
        assertThrows(LockLostException.class, readLock::lockInterruptibly);
        lock.unlock();
        assertThrows(LockLostException.class, lock::unlock);
        assertEquals(0, lock.holdCount());
        lock.lock();
        assertTrue(lock.token() > lost);
        lock.unlock();
    }

    @Test
    void aWriterKeepsItsExclusiveGrantUntilItHasLeftBothLocks() throws Exception {
        lock.lock();
        readLock.lock();
        lock.lock();
        assertEquals(lock.token(), readLock.token());
        lock.unlock();
        lock.unlock();
        assertFalse(isOpenToOthers(readLock));
        assertThrows(IllegalMonitorStateException.class, lock::unlock);
        assertThrows(IllegalStateException.class, lock::lock);
        readLock.unlock();
        assertTrue(isOpenToOthers(lock));
    }

    @Test
    void readersShareAndCannotBecomeWriters() throws Exception {
        readLock.lock();
        assertTrue(isOpenToOthers(readLock));
        assertFalse(isOpenToOthers(lock));
        assertThrows(IllegalStateException.class, lock::lock);
        assertThrows(IllegalStateException.class, lock::tryLock);
        readLock.unlock();
        assertTrue(isOpenToOthers(lock));
    }

    @Test
    void anInterruptEndsOnlyTheInterruptibleCalls() throws Exception {
        Thread.currentThread().interrupt();
        assertTrue(lock.tryLock());
        assertThrows(InterruptedException.class, lock::lockInterruptibly);

        FutureTask<Boolean> interruptible = new FutureTask<>(() -> lock.tryLock(1, DAYS));
        Thread waiter = start(interruptible);
        awaitWaiter();
        waiter.interrupt();
        assertInstanceOf(InterruptedException.class, assertThrows(ExecutionException.class, interruptible::get).getCause());

        FutureTask<Boolean> uninterruptible = new FutureTask<>(() -> {
            lock.lock();
            lock.unlock();
            return Thread.interrupted();
        });
        waiter = start(uninterruptible);
        awaitWaiter();
        waiter.interrupt();
        lock.unlock();
        assertTrue(uninterruptible.get());
    }

    @Test
    void aNameThatIsNotHeldTakesNoMemory() {
        LockView another = client.lock("another").asLock();
        another.lock();
        lock.lock();
        var grant = new WeakReference<>(lock.held());
        lock.unlock();
        for (int tries = 0; grant.get() != null; tries++) {
            assertTrue(tries < 100, "the grant is still reachable");
            System.gc();
        }
        another.unlock();
    }

    @Test
    void whatALockCannotExpressIsRefused() {
        for (LockRequest request : List.of(client.lock("a", "b"), client.lock("a").shared(), client.lock("a").limit(2),
                client.lock("a").stopBefore(Duration.ofHours(1)))) {
            assertThrows(IllegalArgumentException.class, request::asLock);
            assertThrows(IllegalArgumentException.class, request::asReadWriteLock);
        }
        assertThrows(UnsupportedOperationException.class, lock::newCondition);
    }
}
