package ticketlock;

import static org.junit.jupiter.api.Assertions.assertFalse;
import static org.junit.jupiter.api.Assertions.assertTrue;

import java.net.Socket;
import org.junit.jupiter.api.Test;

/** What the exception says when no leader has served a call. */
class CausesTest extends Scene {
    private static final String FULL = "too_many_connections";

    private UnavailableException giveUp(Caller<Void> caller) throws Exception {
        pass(Timers.RETRY_TIME);
        return caller.failsWith(UnavailableException.class);
    }

    private void redirect(FakeServer follower, String leader) throws Exception {
        follower.expect('R');
        follower.send("M" + address(leader) + "\n");
        follower.expectReset();
    }

    @Test
    void aFollowersRedirectDoesNotReplaceTheLeadersFailure() throws Exception {
        setName(a, b);
        Caller<Void> ping = Caller.running(client::ping);
        a.greetNextDial(FULL);
        pass(SECOND);
        redirect(b, "a.test");
        UnavailableException error = giveUp(ping);
        assertTrue(error.getMessage().contains(FULL), error.getMessage());
        assertTrue(error.getCause().getMessage().contains(FULL), error.getCause().getMessage());
        assertFalse(error.getMessage().contains("check that"), error.getMessage());
    }

    @Test
    void aRedirectThroughALoadBalancerDoesNotReplaceItEither() throws Exception {
        Caller<Void> ping = Caller.running(client::ping);
        a.greetNextDial(FULL);
        pass(SECOND);
        redirect(a, "b.test");
        String message = giveUp(ping).getMessage();
        assertTrue(message.contains(FULL) && message.contains("the leader is " + address("b.test")), message);
    }

    @Test
    void aDeadFollowerDoesNotReplaceItEither() throws Exception {
        setName(a, b);
        b.close();
        Caller<Void> ping = Caller.running(client::ping);
        a.greetNextDial(FULL);
        pass(SECOND);
        awaitWarning("refused");
        String message = giveUp(ping).getMessage();
        assertTrue(message.contains(FULL), message);
        assertFalse(message.contains("HTTP port"), message);
    }

    @Test
    void theHttpPortIsSuggestedWithoutAGreeting() throws Exception {
        Caller<Void> ping = Caller.running(client::ping);
        try (Socket silent = a.stallNextDial()) {
            silent.shutdownOutput();
            silent.getInputStream().readAllBytes(); // the client closes when it has dealt with the end
        }
        String message = giveUp(ping).getMessage();
        assertTrue(message.contains("HTTP port"), message);
    }

    @Test
    void theHttpPortIsSuggestedAfterAnAnswerInHttp() throws Exception {
        Caller<Void> ping = Caller.running(client::ping);
        a.greetNextDial("HTTP/1.1 400 Bad Request\r");
        String message = ping.failsWith(LockException.class).getMessage();
        assertTrue(message.contains("HTTP port"), message);
    }

    @Test
    void theHttpPortIsNotSuggestedWithoutAConnection() throws Exception {
        a.close();
        Caller<Void> ping = Caller.running(client::ping);
        awaitWarning("refused");
        String message = giveUp(ping).getMessage();
        assertFalse(message.contains("HTTP port"), message);
    }
}
