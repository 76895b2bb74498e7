package ticketlock;

import static org.junit.jupiter.api.Assertions.assertEquals;
import static org.junit.jupiter.api.Assertions.assertFalse;
import static org.junit.jupiter.api.Assertions.assertThrows;
import static org.junit.jupiter.api.Assertions.assertTrue;

import java.time.Duration;
import java.util.List;
import java.util.concurrent.CountDownLatch;
import org.junit.jupiter.api.Test;
import ticketlock.FakeServer.Frame;
import ticketlock.LockLostException.Reason;

/** The rule "Time to stop". */
class StopTest extends Scene {
    private static final Duration LEASE = Duration.ofSeconds(12);
    private static final long STOP_AT = Limits.guaranteedPart(LEASE.toNanos()) - 6 * SECOND;

    private LockRequest stopping() {
        return request().lease(LEASE).stopBefore(Duration.ofSeconds(6));
    }

    @Test
    void aViewRefusesEntryAndUnlocksWithoutWaitingForAServer() throws Exception {
        LockView lock = stopping().asLock();
        CountDownLatch entered = new CountDownLatch(1);
        CountDownLatch stopped = new CountDownLatch(1);
        Caller<Void> holder = Caller.running(() -> {
            lock.lock();
            lock.held().onLost(stopped::countDown);
            entered.countDown();
            stopped.await();
            assertThrows(LockLostException.class, lock::tryLock);
            lock.unlock();
        });
        a.answer(a.expect('X'), 'A');
        entered.await();
        pass(4 * SECOND);
        a.expect('P');
        pass(STOP_AT - 4 * SECOND);
        holder.get();
        a.expect('R');
    }

    @Test
    void theWorkIsToldWhileTheLockIsValidAndRenewalGoesOn() throws Exception {
        Held held = hold(stopping(), a);
        CountDownLatch told = new CountDownLatch(2);
        held.onLost(told::countDown);
        pass(4 * SECOND);
        Frame renewal = a.expect('P');
        pass(STOP_AT - 4 * SECOND - 1);
        held.check();
        pass(1);
        awaitWarning("\"k\" is about to be lost");
        held.onLost(told::countDown);
        told.await();
        assertEquals(Duration.ofSeconds(6), held.remaining());
        a.answer(renewal, 'K');
        await(() -> held.remaining().toSeconds() > 6);
        assertEquals(Reason.NO_ANSWER, assertThrows(LockLostException.class, held::check).reason());
        release(held, a); // done is done
        assertEquals(Reason.NO_ANSWER, assertThrows(LockLostException.class, held::check).reason());
    }

    @Test
    void itDoesNotComeWhileRenewalsAreAnswered() throws Exception {
        Held held = hold(stopping(), a);
        for (int i = 0; i < 5; i++) {
            pass(4 * SECOND);
            a.answer(a.expect('P'), 'K');
        }
        held.check();
    }

    @Test
    void checkAsksTheClock() throws Exception {
        Held held = hold(stopping(), a);
        Router router = router();
        router.loop.runLocked(() -> { // no alarm can ring meanwhile
            clock.now += STOP_AT;
            assertThrows(LockLostException.class, held::check);
        });
    }

    @Test
    void aRenewalPostponesItUnderAFixedLeaseAndItInterruptsWithoutAWarning() throws Exception {
        CountDownLatch renewed = new CountDownLatch(1);
        Caller<Reason> work = new Caller<>(() -> {
            Held held = stopping().renewOnlyOnRequest().interruptOnLoss().acquire();
            held.renew(LEASE.plusSeconds(6));
            renewed.countDown();
            assertThrows(InterruptedException.class, new CountDownLatch(1)::await);
            assertTrue(held.isValid());
            return assertThrows(LockLostException.class, held::check).reason();
        });
        a.answer(a.expect('X'), 'A');
        a.answer(a.expect('P'), 'K');
        renewed.await();
        pass(11 * SECOND);
        assertFalse(work.isDone());
        pass(SECOND);
        assertEquals(Reason.NOT_RENEWED, work.get());
        assertEquals(List.of(), warningsWith("\"k\""));
    }
}
