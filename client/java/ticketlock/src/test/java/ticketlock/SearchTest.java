package ticketlock;

import static org.junit.jupiter.api.Assertions.assertEquals;
import static org.junit.jupiter.api.Assertions.assertTrue;

import java.net.Socket;
import org.junit.jupiter.api.Test;

/** When and where the client dials: the rules "No stampede" and "Never silent". */
class SearchTest extends Scene {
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
    void aChallengeThatArrivesTogetherWithItsTimeoutIsNoProtocolError() throws Exception {
        new Caller<>(request()::acquire);
        try (Socket stalled = a.stallNextDial()) {
            stalled.getOutputStream().write(("sha256 nonce" + FakeServer.TODAY + "\nEauth_failed\n").getBytes());
            a.expect('X');
        }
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
