package ticketlock;

import static org.junit.jupiter.api.Assertions.assertEquals;
import static org.junit.jupiter.api.Assertions.assertFalse;
import static org.junit.jupiter.api.Assertions.assertTrue;

import java.time.Duration;
import java.util.ArrayList;
import java.util.List;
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
    void aLateAnswerRevivesNoLock() throws Exception {
        Held held = hold(shortLease(), a);
        pass(10 * SECOND);
        Frame renewal = a.expect('P');
        passAlive(20 * SECOND, a);
        a.answer(renewal, 'K');
        settle();
        assertFalse(held.isValid());
    }

    /** Under --release-on-disconnect, closing it would free the key. */
    @Test
    void aConnectionInDoubtOnWhichNobodyWaitsStaysOpen() throws Exception {
        holdWithSpare(shortLease());
        pass(10 * SECOND);
        a.expect('P');
        passAlive(3 * SECOND, b);
        b.answer(b.expect('R'), 'N');
        b.answer(b.expect('P'), 'K');
        pass(SECOND);
        b.expectNothing();
        awaitConnections(2);
    }

    /** A firewall that has forgotten one connection has often forgotten all. */
    @Test
    void aLateRenewalPassesOverASpareThatHasBeenSilentSinceItWasSent() throws Exception {
        holdWithSpare(request().lease(Duration.ofSeconds(3)));
        pass(SECOND);
        a.expect('P');
        pass(SECOND);
        b.expectNothing();
        assertEquals(3, count("dial"));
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

    @Test
    void anAnswerIsNotLateWhileTheServerDecidesOthers() throws Exception {
        new Caller<>(request().tryOnce()::acquire);
        a.expect('X');
        pass(2 * SECOND);
        hold(request().tryOnce(), a);
        pass(3 * SECOND - 1);
        assertEquals(1, count("dial"));
        pass(1);
        assertEquals(2, count("dial"));
    }

    @Test
    void aWaiterKeepsItsPositionIfItsServerAnswersWithinTheGrace() throws Exception {
        Caller<Held> waiter = new Caller<>(request()::acquire);
        Frame acquire = a.expect('X');
        Frame probe = missKeepAlive();
        FakeServer second = a.another();
        second.answer(second.expect('R'), 'N');
        pass(500 * MILLISECOND - 1);
        a.answer(probe, 'N');
        pass(SECOND);
        a.answer(acquire, 'A');
        assertTrue(waiter.get().isValid());
    }

    @Test
    void aWaiterMovesWhenTheGraceIsOver() throws Exception {
        Caller<Held> waiter = new Caller<>(request()::acquire);
        a.expect('X');
        missKeepAlive();
        FakeServer second = a.another();
        second.answer(second.expect('R'), 'N');
        pass(500 * MILLISECOND);
        a.expectReset();
        second.answer(second.expect('X'), 'A');
        assertTrue(waiter.get().isValid());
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

    @Test
    void aShortLeaseDoesNotShortenAWaitersGrace() throws Exception {
        Caller<Held> waiter = new Caller<>(request()::acquire);
        Frame acquire = a.expect('X');
        hold(request().lease(Duration.ofSeconds(3)), a);
        pass(SECOND);
        a.expect('P');
        pass(SECOND);
        FakeServer second = a.another();
        second.answer(second.expect('P'), 'N');
        pass(2 * SECOND + 499 * MILLISECOND);
        a.answer(acquire, 'A');
        assertTrue(waiter.get().isValid());
    }

    /** Lets a's connection fall into doubt after its waiter has arrived, and returns its own probe. */
    private Frame missKeepAlive() throws Exception {
        passWaiting(Timers.ASK_AFTER);
        pass(12 * SECOND - 1);
        a.expectNothing();
        pass(1);
        Frame probe = a.expect('R');
        pass(3 * SECOND);
        return probe;
    }

    @Test
    void aServerThatStallsCollectsOnlyAFewConnections() throws Exception {
        Held held = hold(request().lease(Duration.ofSeconds(90)), a);
        List<FakeServer> open = new ArrayList<>(List.of(a));
        passAlive(20 * SECOND, a);
        Frame first = a.expect('P');
        for (int i = 0; i < 10; i++) {
            passAlive(3 * SECOND, open.toArray(new FakeServer[0]));
            if (open.size() == 8) { // the oldest but one has been idle for 20 s
                open.remove(1).expectReset();
            }
            open.add(a.another());
            open.getLast().expect('P');
        }
        a.answer(first, 'K');
        settle();
        assertTrue(held.remaining().toSeconds() > 50);
    }

    @Test
    void aRefusedSecretFailsCallersButARenewalGoesOnToTheOthers() throws Exception {
        Held held = holdWithSpare(request());
        setName(a, b, c);
        pass(SECOND);
        a.send("Eauth_failed\n");
        b.answer(b.expect('R'), 'N');
        b.expect('P');
        Caller<Held> caller = new Caller<>(request()::acquire);
        b.expect('X');
        b.send("Eauth_failed\n");
        c.answer(c.expect('P'), 'K');
        caller.failsWith(AuthenticationException.class);
        assertTrue(held.isValid());
    }

    @Test
    void sendingDoesNotProlongASilentConnection() throws Exception {
        hold();
        pass(24 * SECOND);
        new Caller<>(request()::acquire);
        a.expect('X');
        pass(SECOND);
        a.expectReset();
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
