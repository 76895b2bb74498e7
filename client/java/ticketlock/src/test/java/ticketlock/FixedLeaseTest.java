package ticketlock;

import static org.junit.jupiter.api.Assertions.assertEquals;
import static org.junit.jupiter.api.Assertions.assertFalse;
import static org.junit.jupiter.api.Assertions.assertThrows;
import static org.junit.jupiter.api.Assertions.assertTrue;

import java.lang.ref.WeakReference;
import java.time.Duration;
import java.util.List;
import java.util.concurrent.CountDownLatch;
import org.junit.jupiter.api.Test;

/** A fixed lease that is left to expire. */
class FixedLeaseTest extends Scene {
    private long token = FakeServer.TOKEN;

    private LockRequest fixed(String name) {
        return client.lock(name).lease(Duration.ofSeconds(10)).renewOnlyOnRequest();
    }

    /** Enters on this thread, and requires that to ask the server. Returns the new token. */
    private long enterAnew(LockView view) throws Exception {
        Caller<Void> server = Caller.running(() -> a.answer(a.expect('X'), 'A', ++token));
        assertTrue(view.tryLock());
        server.get();
        assertEquals(token, view.token());
        return token;
    }

    private void unlockAndRelease(LockView view) throws Exception {
        Caller<Void> server = Caller.running(() -> a.answer(a.expect('R'), 'R'));
        view.unlock();
        server.get();
    }

    private void letLeasesEnd() throws Exception {
        passAlive(10 * SECOND, a);
    }

    /** Breaks the connection, and requires that only this key is checked. Its check gets the answer. */
    private void expectOnlyCheckOf(String key, char answer) throws Exception {
        a.hangUp();
        FakeServer.Frame check = a.expect('P');
        assertEquals(key, check.key());
        a.answer(check, answer);
        settle();
        a.expectNothing();
    }

    private void answerCheck(char answer) {
        Caller.running(() -> a.answer(a.expect('P'), answer));
    }

    /** Returns a view whose grant has not been checked since its connection broke. */
    private LockView enterAndBreak() throws Exception {
        LockView lock = fixed("k").asLock();
        enterAnew(lock);
        a.hangUp();
        awaitConnections(0);
        return lock;
    }

    @Test
    void aDroppedHandleIsForgottenUnlessAnActionWaitsForItsLoss() throws Exception {
        CountDownLatch lost = new CountDownLatch(1);
        Held listenedTo = hold(fixed("listened-to"), a);
        listenedTo.onLost(lost::countDown);
        List<WeakReference<Held>> handles = List.of(new WeakReference<>(hold(fixed("dropped"), a)), new WeakReference<>(listenedTo));
        listenedTo = null;
        awaitCollection(handles);
        Router router = router();
        while (router.loop.getLocked(router.leases::size) > 1) {
            settle();
        }
        expectOnlyCheckOf("listened-to", 'N');
        lost.await();
    }

    @Test
    void aViewsGrantIsCheckedOnlyOnceTheProgramHasAskedForIt() throws Exception {
        LockView throttle = fixed("throttle").asLock();
        LockView job = fixed("job").asLock();
        enterAnew(throttle);
        enterAnew(job);
        Held held = job.held();
        expectOnlyCheckOf("job", 'N');
        assertFalse(held.isValid());

        answerCheck('N');
        assertFalse(throttle.held().isValid());
    }

    @Test
    void enteringAgainAfterABreakDoesNotRelyOnALostGrant() throws Exception {
        LockView lock = enterAndBreak();
        Caller.running(() -> {
            a.answer(a.expect('P'), 'N');
            a.answer(a.expect('X'), 'T');
        });
        assertFalse(lock.tryLock());
    }

    @Test
    void enteringAgainAfterABreakKeepsAGrantThatIsConfirmed() throws Exception {
        LockView lock = enterAndBreak();
        answerCheck('K');
        assertTrue(lock.tryLock());
        assertEquals(2, lock.holdCount());
    }

    @Test
    void aLateCheckWithoutAnAnswerLeavesTheGrantValid() throws Exception {
        LockView lock = enterAndBreak();
        Caller<Void> server = Caller.running(() -> {
            a.expect('P');
            pass(Timers.ANSWER_TIME);
        });
        assertTrue(lock.held().isValid());
        server.get();
    }

    @Test
    void aThreadEntersAnewAfterEachExpiryAndItsUnlocksMatchTheLatestEntryFirst() throws Exception {
        LockView lock = fixed("k").asLock();
        for (int i = 0; i < 2; i++) {
            enterAnew(lock);
            letLeasesEnd();
        }
        long latest = enterAnew(lock);
        assertTrue(lock.tryLock());
        assertEquals(List.of(2, latest), List.of(lock.holdCount(), lock.token()));
        lock.unlock();
        unlockAndRelease(lock);
        assertEquals(2, lock.holdCount());
        assertThrows(LockLostException.class, lock::unlock);
        assertThrows(LockLostException.class, lock::unlock);
        assertThrows(IllegalMonitorStateException.class, lock::unlock);
    }

    @Test
    void anExpiredEntryStaysUntilItsLastUnlockThrows() throws Exception {
        LockView lock = fixed("k").asLock();
        long expired = enterAnew(lock);
        lock.lock();
        letLeasesEnd();
        assertEquals(List.of(2, expired, false), List.of(lock.holdCount(), lock.token(), lock.held().isValid()));
        assertThrows(IllegalMonitorStateException.class, fixed("other").asLock()::unlock);
        lock.unlock();
        assertThrows(LockLostException.class, lock::unlock);
        assertEquals(0, lock.holdCount());
    }

    @Test
    void aRefusalAfterAnExpiryIsNoEntry() throws Exception {
        LockView lock = fixed("k").asLock();
        enterAnew(lock);
        letLeasesEnd();
        Caller.running(() -> a.answer(a.expect('X'), 'T'));
        assertFalse(lock.tryLock());
        assertThrows(LockLostException.class, lock::unlock);
        assertThrows(IllegalMonitorStateException.class, lock::unlock);
    }

    @Test
    void anExpiredReadLockIsNotInTheWayOfTheWriteLock() throws Exception {
        ReadWriteLockView both = fixed("k").asReadWriteLock();
        enterAnew(both.readLock());
        letLeasesEnd();
        enterAnew(both.writeLock());
        unlockAndRelease(both.writeLock());
        assertThrows(LockLostException.class, both.readLock()::unlock);
    }

    @Test
    void theLossOfARenewedLockStaysFinalAlsoForAViewWithAFixedLease() throws Exception {
        LockView renewed = client.lock("k").lease(Duration.ofSeconds(10)).asLock();
        enterAnew(renewed);
        letLeasesEnd();
        assertThrows(LockLostException.class, renewed::tryLock);
        assertThrows(LockLostException.class, fixed("k").asLock()::tryLock);
    }

    @Test
    void oldExpiredEntriesTakeNoMemoryAndTheirUnlocksStillThrow() throws Exception {
        LockView oldest = fixed("oldest").asLock();
        enterAnew(oldest);
        WeakReference<Held> grant = new WeakReference<>(oldest.held());
        letLeasesEnd();
        for (int i = 0; i < Holds.EXPIRED_MAX; i++) {
            enterAnew(fixed("k" + i).asLock());
        }
        letLeasesEnd();
        awaitCollection(List.of(grant));
        assertThrows(LockLostException.class, oldest::token);
        assertThrows(LockLostException.class, oldest::unlock);
        assertThrows(IllegalMonitorStateException.class, oldest::unlock);
    }

    @Test
    void aForwardJumpOfTheWallClockEndsIt() throws Exception {
        Held held = hold(request().renewOnlyOnRequest(), a);
        clock.wall += 2 * HOUR.toNanos();
        assertThrows(LockLostException.class, held::check);
    }
}
