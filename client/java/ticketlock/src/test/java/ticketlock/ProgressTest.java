package ticketlock;

import static org.junit.jupiter.api.Assertions.assertEquals;
import static org.junit.jupiter.api.Assertions.assertTrue;

import java.time.Duration;
import java.util.ArrayList;
import java.util.List;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.ValueSource;
import ticketlock.FakeServer.Frame;

/** What shows that a connection works, and what the client does with one that has not shown it. */
class ProgressTest extends Scene {
    private static final long GRACE = Timers.ANSWER_TIME_AFTER_STALL;
    private static final long RENEWAL_EVERY = 10 * SECOND;

    private Frame send(LockRequest request) throws Exception {
        new Caller<>(request::acquire);
        return a.expect('X');
    }

    private LockRequest shortLease() {
        return request().lease(Duration.ofNanos(3 * RENEWAL_EVERY)).stopBefore(Duration.ZERO);
    }

    /** Returns a new connection that has done better than the one in doubt. */
    private FakeServer outdo() throws Exception {
        FakeServer second = a.another();
        second.answer(second.expect('R'), 'N');
        return second;
    }

    @Test
    void theEndOfAWaitDoesNotExcuseALateProbe() throws Exception {
        Frame granted = send(request());
        send(request());
        pass(Timers.ASK_AFTER);
        a.expect('R');
        pass(SECOND);
        a.answer(granted, 'A');
        expectDialAfter(Timers.ANSWER_TIME - SECOND);
    }

    @Test
    void aGrantThatWasUnderWayDoesNotReinstateAFormerLeader() throws Exception {
        client.close();
        client = newClient(address("a.test"), address("b.test"));
        holdWithSpare(request());
        Caller<Held> waiter = new Caller<>(request()::acquire);
        Frame acquire = a.expect('X');
        announce(b, address("b.test"));
        a.expect('R');
        a.answer(acquire, 'A', FakeServer.TOKEN + 1);
        waiter.get();
        new Caller<>(request()::acquire);
        b.expect('X');
    }

    /** The server is behind with its work, and a new connection would add to that. */
    @ParameterizedTest
    @ValueSource(booleans = {true, false})
    void theEndOfAWaitExcusesALateAnswerOnlyIfItIsOverdue(boolean isOverdue) throws Exception {
        Frame waiter = send(request().waitAtMost(Duration.ofSeconds(1)));
        send(request().tryOnce());
        long answeredAfter = SECOND + Timers.ANSWER_TIME_MIN + (isOverdue ? 1 : 0);
        pass(answeredAfter);
        a.answer(waiter, 'T');
        expectDialAfter(isOverdue ? Timers.ANSWER_TIME : Timers.ANSWER_TIME - answeredAfter);
    }

    @ParameterizedTest
    @ValueSource(booleans = {true, false})
    void eachGrantOfAnOverloadedServerProlongsItsGrace(boolean catchesUp) throws Exception {
        List<Frame> earlier = new ArrayList<>();
        for (int i = 0; i < 3; i++) {
            earlier.add(send(request()));
        }
        Caller<Held> caller = new Caller<>(request().tryOnce()::acquire);
        Frame last = a.expect('X');
        pass(Timers.ANSWER_TIME);
        FakeServer second = outdo();
        long token = FakeServer.TOKEN;
        for (Frame acquire : earlier) {
            pass(GRACE - 1);
            a.answer(acquire, 'A', ++token);
        }
        pass(GRACE - 1);
        second.expectNothing();
        if (catchesUp) {
            a.answer(last, 'A');
            assertTrue(caller.get().isValid());
        } else {
            pass(1);
            a.expectReset();
        }
    }

    /** A keep-alive precedes it, or a missing one would cause a probe. */
    private Frame expectRenewal() throws Exception {
        pass(RENEWAL_EVERY - SECOND);
        passAlive(SECOND, a);
        return a.expect('P');
    }

    @Test
    void aConnectionThatHasShownProgressSinceNeedsNoProbe() throws Exception {
        hold(shortLease(), a);
        Frame late = expectRenewal();
        pass(Timers.ANSWER_TIME);
        FakeServer second = a.another();
        second.answer(second.expect('P'), 'K');
        passAlive(RENEWAL_EVERY, a);
        second.expect('P');
        a.answer(late, 'K');
        pass(Timers.ANSWER_TIME);
        a.expect('P');
    }

    @Test
    void aSpareThatARedirectNamesAfterALateAnswerGetsAProbeFirst() throws Exception {
        holdWithSpare(shortLease());
        expectRenewal();
        pass(Timers.ANSWER_TIME);
        b.stallNextDial().close(); // the search has passed over the silent spare
        awaitWarning("could not connect");
        b.send("\n");
        settle();
        a.send("M" + address("b.test") + "\n");
        Frame probe = b.expect('R');
        int dials = count("dial");
        pass(Timers.PATIENT_HEAD_START_MAX - 1);
        assertEquals(dials, count("dial"));
        b.answer(probe, 'N');
        b.expect('P');
    }

    @Test
    void aSpareThatIsAnnouncedAfterALateAnswerNeedsNoProbe() throws Exception {
        holdWithSpare(shortLease());
        expectRenewal();
        pass(Timers.ANSWER_TIME);
        announce(b, address("b.test"));
        b.expect('P');
    }

    @Test
    void aSpareThatARedirectNamesNeedsNoProbeOnceALaterSearchHasBegun() throws Exception {
        holdWithSpare(shortLease());
        Frame late = expectRenewal();
        passAlive(Timers.ANSWER_TIME, b);
        b.expect('R');
        a.answer(late, 'K');
        settle();
        b.send("M" + address("a.test") + "\n");
        settle();
        a.send("M" + address("b.test") + "\n");
        b.expect('P');
    }

    @Test
    void aConnectionThatHasCarriedRequestsIsNotAskedForARelay() throws Exception {
        holdWithSpare(shortLease());
        Frame late = expectRenewal();
        passAlive(Timers.ANSWER_TIME, b);
        b.expect('R');
        b.send("M" + address("a.test") + "\n");
        FakeServer second = a.another();
        second.answer(second.expect('P'), 'K');
        settle();
        a.answer(late, 'K');
        pass(RENEWAL_EVERY);
        second.expect('P');
        passAlive(Timers.ANSWER_TIME, b);
        b.expect('R');
        pass(Timers.RELAY_AFTER);
        b.send("Munknown.test:1\n");
        a.expect('R');
    }
}
