package ticketlock;

import static org.junit.jupiter.api.Assertions.assertEquals;
import static org.junit.jupiter.api.Assertions.assertTrue;

import java.net.Socket;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.CsvSource;

/** When and where the client dials: the rules "No stampede" and "Never silent". */
class SearchTest extends Scene {
    /** The times are in milliseconds. */
    @ParameterizedTest
    @CsvSource({
        "true, 3600000, 0, 0, 250, 2000",
        "true, 3600000, 1, 20, 250, 2000",
        "true, 3600000, 3, 80, 250, 2000",
        "true, 3600000, 99, 1000, 250, 2000",
        "true, 3000, 99, 300, 250, 1000",
        "false, 3600000, 0, 2000, 3000, 5000",
        "false, 6000, 0, 600, 2000, 2000",
        "false, 50, 0, 10, 250, 250"
    })
    void thePaceDependsOnWhoWaits(boolean caller, long left, int rounds, long pause, long headStart, long secondDial) {
        Pace pace = new Pace(caller, !caller, left * MILLISECOND);
        assertEquals(pause * MILLISECOND, pace.pause(rounds));
        assertEquals(headStart * MILLISECOND, pace.headStart(false));
        assertEquals(secondDial * MILLISECOND, pace.secondDial(false));
    }

    @ParameterizedTest
    @CsvSource({
        "true, false, 250, 2000",
        "false, true, 8000, 8000",
        "false, false, 3000, 5000"
    })
    void onlyRenewalsWaitLongerForAHandshake(boolean caller, boolean onlyRenewals, long headStart, long secondDial) {
        Pace pace = new Pace(caller, onlyRenewals, 24 * SECOND);
        assertEquals(headStart * MILLISECOND, pace.headStart(true));
        assertEquals(secondDial * MILLISECOND, pace.secondDial(true));
    }

    @Test
    void aHolderWithoutASpareDialsNobodyElseWhileAHandshakeIsUnderWay() throws Exception {
        hold();
        Endpoint leader = pool().current().endpoint;
        setName(a, b);
        a.hangUp();
        try (Socket slow = a.stallNextDial()) {
            Pool pool = pool();
            Loop loop = router().loop;
            await(() -> loop.getLocked(() -> pool.awaitsHandshakeOf(leader)));
            pass(5 * SECOND);
            pass(5 * SECOND);
            assertEquals(2, count("dial"));
            slow.getOutputStream().write(("sha256 nonce" + FakeServer.TODAY + "\n").getBytes());
            assertEquals('P', slow.getInputStream().readNBytes(45)[44]);
        }
    }

    @Test
    void aFollowerGetsOnlyAProbeWhileTheNamedLeadersHandshakeIsUnderWay() throws Exception {
        setName(a, b);
        new Caller<>(request()::acquire);
        a.expect('X');
        a.send("M" + address("b.test") + "\n");
        try (Socket slow = b.stallNextDial()) {
            a.hangUp();
            pass(250 * MILLISECOND);
            pass(250 * MILLISECOND);
            a.expect('R');
            assertEquals(0, slow.getInputStream().available());
        }
    }

    @Test
    void aHolderTriesTheLastLeaderAtOnceAndThenSitsOutTheElectionOnItsSpare() throws Exception {
        holdWithSpare(request());
        a.hangUp();
        a.stallNextDial().close();
        awaitWarning("could not connect");
        pass(SECOND - 1);
        b.expectNothing();
        announce(b, address("b.test"));
        b.answer(b.expect('P'), 'K');
        assertEquals(3, count("dial"));
    }

    @Test
    void aRoundBeginsWithTheOpenConnections() throws Exception {
        setName(a, c);
        hold();
        pass(100 * MILLISECOND);
        c.awaitConnection();
        awaitConnections(2);
        setName(a, b, c);
        pass(SECOND);
        a.hangUp();
        try (Socket silent = a.stallNextDial()) {
            pass(3 * SECOND);
            c.expect('R');
            assertEquals(3, count("dial"));
            assertEquals(0, silent.getInputStream().available());
        }
    }

    @Test
    void afterNoLeaderTheFirstTryGoesToAnotherMember() throws Exception {
        setName(a, b);
        hold();
        a.send("Eno_leader\n");
        b.expect('P');
    }

    @Test
    void aSlowDialGoesOnBesideASecondOneWhichItEndsWhenItOpens() throws Exception {
        new Caller<>(request()::acquire);
        try (Socket slow = a.stallNextDial()) {
            pass(2 * SECOND - 1);
            assertEquals(1, count("dial"));
            pass(SECOND);
            try (Socket second = a.stallNextDial()) {
                slow.getOutputStream().write(("sha256 nonce" + FakeServer.TODAY + "\n").getBytes());
                assertEquals('X', slow.getInputStream().readNBytes(45)[44]);
                assertEquals(-1, second.getInputStream().read());
            }
        }
    }

    @Test
    void aSilentMemberHoldsACallerUpOnlyForItsHeadStart() throws Exception {
        setName(a, b);
        new Caller<>(request()::acquire);
        try (Socket silent = a.stallNextDial()) {
            pass(250 * MILLISECOND - 1);
            assertEquals(1, count("dial"));
            pass(1);
            b.expect('X');
            passAlive(15 * SECOND, b);
            assertEquals(-1, silent.getInputStream().read());
        }
    }

    @Test
    void aChallengeThatArrivesTogetherWithItsTimeoutIsNoProtocolError() throws Exception {
        new Caller<>(request()::acquire);
        try (Socket stalled = a.stallNextDial()) {
            stalled.getOutputStream().write(("sha256 nonce" + FakeServer.TODAY + "\nEauth_failed\n").getBytes());
            a.expect('X');
        }
    }

    @Test
    void aLaterSpareWaitsForOneToFiveSeconds() throws Exception {
        holdWithSpare(request());
        b.hangUp();
        pass(SECOND - 1);
        assertEquals(2, count("dial"));
        pass(4 * SECOND + 1);
        b.awaitConnection();
    }

    @Test
    void aSpareWaitsForAMinuteAfterARefusedSecret() throws Exception {
        holdWithSpare(request());
        b.send("Eauth_failed\n");
        passAlive(60 * SECOND - 1, a);
        assertEquals(2, count("dial"));
        pass(1);
        b.another();
    }

    @Test
    void aCallerThatMeetsOnlySilenceLogsWhyAfterFiveSeconds() throws Exception {
        new Caller<>(request()::acquire);
        await(() -> count("dial") == 1);
        pass(5 * SECOND - 1);
        assertEquals(0, count("log"));
        pass(1);
        awaitWarning(address(NAME) + ": could not connect: no answer so far");
    }

    @Test
    void aCallThatOutlastsALookupSaysSo() throws Exception {
        stalledHost = NAME;
        Caller<Held> caller = new Caller<>(request().tryOnce()::acquire);
        await(() -> count("lookup") == 1);
        pass(6 * SECOND);
        assertTrue(caller.failsWith(UnavailableException.class).getMessage().contains("lookup has not ended"));
    }
}
