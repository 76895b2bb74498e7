package ticketlock;

import static org.junit.jupiter.api.Assertions.assertEquals;
import static org.junit.jupiter.api.Assertions.assertTrue;

import java.time.Duration;
import java.util.List;
import java.util.concurrent.CopyOnWriteArrayList;
import java.util.concurrent.CountDownLatch;
import org.junit.jupiter.api.Test;

/** The rule "Survives its host", for a process that can start no thread and for callbacks that block. */
class ScarcityTest extends Scene {
    private LockRequest endsInASecond() {
        return request().lease(Duration.ofSeconds(1)).renewOnlyOnRequest();
    }

    @Test
    void aLockIsRenewedOnANewConnectionWithoutAnyNewThread() throws Exception {
        Held held = hold();
        pass(SECOND);
        outOfThreads = true;
        a.hangUp();
        Caller<FakeServer.Frame> renewal = new Caller<>(() -> a.expect('P'));
        while (!renewal.isDone()) {
            pass(MILLISECOND / 10);
        }
        a.answer(renewal.get(), 'K');
        assertTrue(held.isValid());
    }

    /** Until the caller has made a lock of it, the grant is all that the client has. */
    @Test
    void theClientsThreadStaysForAGrantWhoseConnectionEndsAtOnce() throws Exception {
        Caller<Held> caller = new Caller<>(request()::acquire);
        FakeServer.Frame acquire = a.expect('X');
        Loop loop = router().loop;
        outOfThreads = true;
        loop.lock();
        try {
            a.answer(acquire, 'A');
            a.send("Eno_leader\n");
        } finally {
            loop.unlock();
        }
        assertTrue(caller.get().isValid());
        assertTrue(loop.isRunning(), "nothing renews the lock");
    }

    @Test
    void aCallWaitsForTheClientsThreadAndSaysWhy() throws Exception {
        outOfThreads = true;
        Caller<Held> caller = new Caller<>(request()::acquire);
        awaitWarning("cannot start the client's thread");
        outOfThreads = false;
        a.answer(a.expect('X'), 'A');
        assertTrue(caller.get().isValid());
    }

    @Test
    void aCallThatNeverGetsTheClientsThreadFailsAtItsDeadline() throws Exception {
        outOfThreads = true;
        Caller<Held> caller = new Caller<>(request().tryOnce()::acquire);
        await(() -> count("loop") > 0);
        clock.now += 6 * SECOND;
        caller.failsWith(UnavailableException.class);
    }

    @Test
    void aLookupThatGetsNoThreadCostsNoLockAndIsTriedAgain() throws Exception {
        Held held = hold();
        outOfThreads = true;
        passAlive(60 * SECOND, a);
        announce(a, address("b.test"));
        a.answer(a.expect('R'), 'N');
        setName(a, b);
        outOfThreads = false;
        passAlive(60 * SECOND, a);
        b.awaitConnection();
        assertTrue(held.isValid());
    }

    @Test
    void aLossIsToldWithoutAnyNewThread() throws Exception {
        CountDownLatch told = new CountDownLatch(1);
        hold(endsInASecond(), a).onLost(told::countDown);
        outOfThreads = true;
        pass(SECOND);
        told.await();
    }

    @Test
    void aCallbackThatGetsNoThreadIsTriedAgain() throws Exception {
        Held held = hold(endsInASecond(), a);
        outOfThreads = true;
        CountDownLatch told = new CountDownLatch(1);
        held.onLost(told::countDown);
        pass(SECOND);
        pass(SECOND);
        assertEquals(1, told.getCount());
        outOfThreads = false;
        pass(Limits.THREAD_RETRY_EVERY);
        told.await();
    }

    @Test
    void aCallbackThatBlocksHoldsUpOnlyThoseOfItsOwnLock() throws Exception {
        List<String> told = new CopyOnWriteArrayList<>();
        for (int i = 0; i < 3; i++) {
            Held held = hold(endsInASecond(), a);
            held.onLost(() -> {
                told.add("first");
                stallIsOver.join();
            });
            held.onLost(() -> told.add("second"));
        }
        pass(SECOND);
        await(() -> told.size() >= 3);
        assertEquals(List.of("first", "first", "first"), told);
        stallIsOver.complete(null);
        await(() -> told.size() == 6);
    }

    /** The callback blocks, which must not keep close from returning. */
    @Test
    void closingRunsACallbackThatGetsNoThread() throws Exception {
        Held held = hold();
        outOfThreads = true;
        CountDownLatch told = new CountDownLatch(1);
        held.onLost(() -> {
            told.countDown();
            stallIsOver.join();
        });
        clock.close(client);
        told.await();
    }

    @Test
    void aCallbackThatIsAddedAfterClosingAndGetsNoThreadRunsAtOnce() throws Exception {
        Held held = hold();
        clock.close(client);
        outOfThreads = true;
        CountDownLatch told = new CountDownLatch(1);
        held.onLost(told::countDown);
        assertEquals(0, told.getCount());
    }
}
