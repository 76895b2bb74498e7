package ticketlock;

import static org.junit.jupiter.api.Assertions.assertEquals;
import static org.junit.jupiter.api.Assertions.assertTrue;

import org.junit.jupiter.api.Test;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.ValueSource;
import ticketlock.FakeServer.Frame;

/** A change of leader needs no handshake. */
class SparesTest extends Scene {
    private static final String NO_LEADER = "Eno_leader\n";

    /** Returns the probe with which the client finds out whether b is another member, before it dials c. */
    private Frame holdUntilFurtherSpareIsDue() throws Exception {
        holdWithSpare(request());
        setName(a, b, c);
        passAlive(Timers.SPARE_LOOKUP_EVERY, a, b);
        pass(Timers.FURTHER_SPARE_DELAY_MIN - 1);
        b.expectNothing();
        passAlive(Timers.FURTHER_SPARE_DELAY_MAX - Timers.FURTHER_SPARE_DELAY_MIN + 1, a, b);
        assertEquals(2, count("dial"));
        return b.expect('R');
    }

    private void holdWithTwoSpares() throws Exception {
        holdUntilFurtherSpareIsDue();
        b.send("M" + address("a.test") + "\n");
        c.awaitConnection();
        awaitConnections(3);
    }

    /** Lets a caller wait while a refuses connections, and returns once b has its probe. */
    private Caller<Held> loseLeaderWithCaller() throws Exception {
        a.close();
        awaitWarning("could not connect");
        Caller<Held> caller = new Caller<>(client.lock("other").tryOnce()::acquire);
        b.expect('R');
        return caller;
    }

    @Test
    void eachMemberKeepsOneWhileThereIsALock() throws Exception {
        holdWithTwoSpares();
        passAlive(120 * SECOND, a, b, c);
        awaitConnections(3);
        assertEquals(3, count("dial"));
        b.expectNothing();
        c.expectNothing();
    }

    @Test
    void aBalancerWithSeveralAddressesGetsOne() throws Exception {
        b.answer(holdUntilFurtherSpareIsDue(), 'N');
        passAlive(120 * SECOND, a, b);
        assertEquals(2, count("dial"));
        b.expectNothing();
    }

    @Test
    void oneOfTwoIsReplacedSlowly() throws Exception {
        holdWithTwoSpares();
        c.hangUp();
        awaitConnections(2);
        pass(Timers.FURTHER_SPARE_DELAY_MIN - 1);
        assertEquals(3, count("dial"));
        // The clock stops at the dial, which would otherwise run out of time before c accepts it.
        long range = Timers.FURTHER_SPARE_DELAY_MAX - Timers.FURTHER_SPARE_DELAY_MIN;
        for (long passed = 0; passed <= range && count("dial") == 3; passed += SECOND) {
            passAlive(SECOND, a, b);
        }
        assertEquals(4, count("dial"));
        c.awaitConnection();
    }

    @ParameterizedTest
    @ValueSource(strings = {"b.test", "c.test"})
    void theyGetOnlyProbesDuringAnElectionAndThenTheWinnerGetsTheRequests(String name) throws Exception {
        holdWithTwoSpares();
        Caller<Held> caller = loseLeaderWithCaller();
        b.send(NO_LEADER);
        c.expect('R');
        c.send(NO_LEADER);
        settle();
        FakeServer winner = hosts.get(name).get(0);
        announce(winner, address(name));
        winner.answer(winner.expect('P'), 'K');
        winner.answer(winner.expect('X'), 'A');
        assertTrue(caller.get().isValid());
        awaitConnections(2);
    }

    /** Returns a second before the client has been idle for IDLE_TIME. Meanwhile a has died, or has handed over to b. */
    private void loseLeaderAfterCalls(boolean handsOver) throws Exception {
        client = newClient(address("a.test"), address("b.test"));
        release(holdWithSpare(request()), a);
        for (int i = 0; i < 6; i++) {
            passAlive(Timers.IDLE_TIME / 4, a, b);
            release(hold(), a);
        }
        pass(SECOND);
        if (handsOver) {
            announce(b, address("b.test"));
            a.expect('R');
        }
        a.close();
        awaitConnections(1);
        passAlive(Timers.IDLE_TIME - 2 * SECOND, b);
    }

    /** Only the leader's connection shows that the client is in use. */
    @ParameterizedTest
    @ValueSource(booleans = {false, true})
    void theyOutlastTheLeaderOfAClientThatIsBetweenTwoCalls(boolean handsOver) throws Exception {
        loseLeaderAfterCalls(handsOver);
        Pool pool = pool();
        assertEquals(1, router().loop.getLocked(() -> pool.connections().size()));
        announce(b, address("b.test"));
        settle();
        hold(request(), b);
        assertEquals(2, count("dial"));
    }

    @ParameterizedTest
    @ValueSource(booleans = {false, true})
    void theLossOfTheLeaderDoesNotKeepAnIdleClientConnected(boolean handsOver) throws Exception {
        loseLeaderAfterCalls(handsOver);
        pass(SECOND);
        b.expectEnd();
    }

    @Test
    void aProbeFindsALeaderWhoseAddressTheClientDoesNotKnow() throws Exception {
        holdWithTwoSpares();
        loseLeaderWithCaller();
        b.send("Munknown.test:1\n");
        c.answer(c.expect('R'), 'N');
        c.expect('P');
        c.expect('X');
        awaitConnections(2);
    }

    /** Otherwise a dial to a follower could outrun each further probe as well. */
    @Test
    void oneThatHasAnsweredWhileAFollowerHadTheRequestsGetsNoSecondProbe() throws Exception {
        holdWithSpare(request());
        new Caller<>(client.lock("other").tryOnce()::acquire);
        a.expect('X');
        a.hangUp();
        await(() -> count("dial") == 3);
        pass(Timers.DIAL_HEAD_START);
        Frame probe = b.expect('R');
        a.expect('P');
        b.answer(probe, 'N');
        settle();
        a.send("Munknown.test:1\n");
        pass(Timers.DIAL_HEAD_START);
        b.expect('P');
    }

    @Test
    void aCallerLearnsThatThereIsNoLeader() throws Exception {
        holdWithSpare(request());
        Caller<Held> caller = new Caller<>(client.lock("other").tryOnce()::acquire);
        a.expect('X');
        a.hangUp();
        await(() -> count("dial") == 3);
        pass(Timers.DIAL_HEAD_START);
        b.expect('R');
        b.send(NO_LEADER);
        pass(Timers.RETRY_TIME);
        assertTrue(caller.failsWith(UnavailableException.class).getMessage().contains("the cluster has no leader"));
    }

    @Test
    void aSilentOneIsLikeASlowDial() throws Exception {
        holdWithTwoSpares();
        loseLeaderWithCaller();
        pass(Timers.DIAL_HEAD_START - 1);
        c.expectNothing();
        pass(1);
        c.expect('R');
        setName(b); // before the refusal, which starts a lookup: c would otherwise get another probe, and a head start
        c.send(NO_LEADER);
        pass(Timers.SECOND_DIAL_TIME);
        b.another().expect('P');
        b.expectNothing();
    }

    @Test
    void oneThatHasCarriedARequestIsClosedByARefusal() throws Exception {
        holdWithTwoSpares();
        loseLeaderWithCaller();
        b.send("M" + address("c.test") + "\n");
        c.expect('P');
        c.expect('X');
        c.send(NO_LEADER);
        c.expectReset();
    }

    @Test
    void oneThatNamesAStrangerLateInTheSearchIsClosed() throws Exception {
        holdWithTwoSpares();
        loseLeaderWithCaller();
        pass(Timers.SECOND_DIAL_TIME);
        b.send("Munknown.test:1\n");
        b.expectReset();
    }

    @Test
    void aBalancerIsDialledAnewAlthoughItsOnlyAddressHasASpare() throws Exception {
        Caller<Held> impatient = new Caller<>(request()::acquire);
        await(() -> count("dial") == 1);
        impatient.thread.interrupt(); // so the dial opens when nobody needs it
        impatient.failsWith(InterruptedException.class);
        pass(Timers.DIAL_HEAD_START);
        a.awaitConnection();
        awaitConnections(1);
        new Caller<>(request()::acquire);
        a.expect('R');
        a.send(NO_LEADER);
        pass(Timers.BACKOFF_MAX);
        assertEquals(2, count("dial"));
    }
}
