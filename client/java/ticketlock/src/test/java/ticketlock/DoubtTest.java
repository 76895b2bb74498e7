package ticketlock;

import static org.junit.jupiter.api.Assertions.assertEquals;
import static org.junit.jupiter.api.Assertions.assertTrue;

import java.time.Duration;
import java.util.concurrent.CompletableFuture;
import org.junit.jupiter.api.Test;
import ticketlock.FakeServer.Frame;

/** Late answers and silence: the rules "Kept if it can be" and "Silence is noticed". */
class DoubtTest extends Scene {
    private static final long LEASE = 30 * SECOND;

    private LockRequest shortLease() {
        return request().lease(Duration.ofNanos(LEASE));
    }

    @Test
    void eachTryOfARenewalCountsFromWhenItWasSentHoweverLateItsAnswer() throws Exception {
        Held held = hold(shortLease(), a);
        pass(10 * SECOND);
        Frame first = a.expect('P');
        pass(3 * SECOND);
        FakeServer second = a.another();
        Frame repeated = second.expect('P');
        pass(2 * SECOND);
        a.answer(first, 'K');
        settle();
        assertEquals(Limits.guaranteedPart(LEASE) - 5 * SECOND, held.remaining().toNanos());
        second.answer(repeated, 'K');
        settle();
        assertEquals(Limits.guaranteedPart(LEASE) - 2 * SECOND, held.remaining().toNanos());
    }

    @Test
    void theCheckOfAFixedLeaseIsLateByThatLease() throws Exception {
        Held held = hold(request().renewOnlyOnRequest(), a);
        a.send("Eno_leader\n");
        a.another().expect('P');
        pass(3 * SECOND - 1);
        assertEquals(2, count("dial"));
        pass(1);
        assertEquals(3, count("dial"));
        assertTrue(held.isValid()); // a dropped one would not be checked
    }

    /** Under --release-on-disconnect the reset frees the key, so a check that came first would confirm a lock that is about to be lost. */
    @Test
    void theResetHasLeftWhenTheLocksAreChecked() throws Exception {
        hold();
        new Caller<>(request().tryOnce()::acquire);
        a.expect('X');
        pass(3 * SECOND);
        FakeServer second = a.another();
        second.answer(second.expect('R'), 'N');
        settle();
        Router router = router();
        CompletableFuture<Void> sawReset = new CompletableFuture<>();
        clock.onReading = () -> { // holds the loop in the turn in which it gives the connection up
            if (router.breaks() > 0) {
                sawReset.join();
            }
        };
        try {
            clock.now += Timers.ANSWER_TIME_AFTER_STALL;
            router.loop.poke();
            a.expectReset();
        } finally {
            sawReset.complete(null);
        }
        second.expect('P');
    }

    /** The loop sleeps through the jump of the clock, as it would in a frozen process. */
    @Test
    void theFirstCallAfterAFreezeAvoidsAConnectionThatHasBeenSilentForTooLong() throws Exception {
        hold();
        settle();
        clock.now += 25 * SECOND;
        new Caller<>(request()::acquire);
        a.expectEnd();
        a.another();
    }

    @Test
    void aConnectionOutlastsAFreezeIfSomethingHasArrivedMeanwhile() throws Exception {
        hold();
        Loop loop = router().loop;
        loop.lock();
        try {
            clock.now += 25 * SECOND;
            loop.wake();
            a.send("\n");
        } finally {
            loop.unlock();
        }
        hold();
        assertEquals(1, count("dial"));
    }
}
