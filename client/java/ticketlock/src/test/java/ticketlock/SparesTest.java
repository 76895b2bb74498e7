package ticketlock;

import static org.junit.jupiter.api.Assertions.assertEquals;

import org.junit.jupiter.api.Test;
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
}
