package ticketlock;

import static org.junit.jupiter.api.Assertions.assertEquals;
import static org.junit.jupiter.api.Assertions.assertTrue;

import java.time.Duration;
import java.util.Optional;
import org.junit.jupiter.api.Test;
import ticketlock.FakeServer.Frame;

/** The rule "Who holds it". */
class InspectTest extends Scene {
    private Caller<Inspection> inspect(int state, int holders, int waiters) throws Exception {
        Caller<Inspection> caller = new Caller<>(() -> client.inspect("a b"));
        a.describe(a.expect('I'), state, holders, waiters);
        return caller;
    }

    @Test
    void eachStateHasItsAnswer() throws Exception {
        String key = Client.keyFor("a b");
        Holder holder = new Holder(key, 2, "a b", "", Duration.ZERO, Duration.ZERO, false);
        assertEquals(new Inspection(key, 0, 0, Optional.empty()), inspect(0, 0, 0).get());
        assertEquals(new Inspection(key, 2, 3, Optional.of(holder)), inspect(Reply.OBSTACLE_HELD, 2, 3).get());
        assertEquals(new Inspection(key, 0, 3, Optional.empty()), inspect(Reply.OBSTACLE_RESERVED, 0, 3).get());
        assertEquals(new Inspection(key, 2, 0, Optional.of(holder)), inspect(99, 2, 0).get());
        assertTrue(inspect(Reply.OBSTACLE_DENIED, 0, 0).failsWith(DeniedException.class).getMessage().contains("no right to read"));
        String refusal = inspect(Reply.OBSTACLE_WAITING_PERIOD, 0, 0).failsWith(UnavailableException.class).getMessage();
        assertTrue(refusal.contains("grant no lock for another 1.5 s"), refusal);
    }

    @Test
    void answersMayComeInAnyOrder() throws Exception {
        Caller<Inspection> first = new Caller<>(() -> client.inspect("k"));
        Frame earlier = a.expect('I');
        Caller<Inspection> second = new Caller<>(() -> client.inspect("k"));
        a.describe(a.expect('I'), Reply.OBSTACLE_HELD, 2, 0);
        a.describe(earlier, Reply.OBSTACLE_HELD, 1, 0);
        assertEquals(1, first.get().holders());
        assertEquals(2, second.get().holders());
    }
}
