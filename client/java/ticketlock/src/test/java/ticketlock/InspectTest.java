package ticketlock;

import static org.junit.jupiter.api.Assertions.assertEquals;
import static org.junit.jupiter.api.Assertions.assertTrue;

import java.time.Duration;
import java.util.Optional;
import org.junit.jupiter.api.Test;
import ticketlock.FakeServer.Frame;

/** The rule "Who holds it". */
class InspectTest extends Scene {
    private static final String INSPECTING = ".i.d.q";

    private Caller<Inspection> inspect(int state, int holders, int waiters) throws Exception {
        a.nonceSuffix = INSPECTING;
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
        String refusal = inspect(Reply.OBSTACLE_WAITING_PERIOD, 0, 0).failsWith(LockHeldException.class).getMessage();
        assertTrue(refusal.contains("grant no lock for another 1.5 s"), refusal);
    }

    @Test
    void answersMayComeInAnyOrder() throws Exception {
        a.nonceSuffix = INSPECTING;
        Caller<Inspection> first = new Caller<>(() -> client.inspect("k"));
        Frame earlier = a.expect('I');
        Caller<Inspection> second = new Caller<>(() -> client.inspect("k"));
        a.describe(a.expect('I'), Reply.OBSTACLE_HELD, 2, 0);
        a.describe(earlier, Reply.OBSTACLE_HELD, 1, 0);
        assertEquals(1, first.get().holders());
        assertEquals(2, second.get().holders());
    }

    @Test
    void anOldFollowerDoesNotHideANewLeader() throws Exception {
        setName(a, b);
        b.nonceSuffix = INSPECTING;
        Caller<Inspection> caller = new Caller<>(() -> client.inspect("k"));
        a.expect('R');
        a.send("M" + address("b.test") + "\n");
        b.describe(b.expect('I'), 0, 0, 0);
        assertEquals(0, caller.get().holders());
    }

    @Test
    void anOldLeaderIsTooOldUntilItIsUpgraded() throws Exception {
        Caller<Inspection> refused = new Caller<>(() -> client.inspect("k"));
        a.answer(a.expect('R'), 'N');
        assertTrue(refused.failsWith(ServerTooOldException.class).getMessage().contains("1.3.0"));
        pass(SECOND);
        a.nonceSuffix = INSPECTING;
        Caller<Inspection> caller = new Caller<>(() -> client.inspect("k"));
        FakeServer upgraded = a.another();
        upgraded.describe(upgraded.expect('I'), 0, 0, 0);
        assertEquals(0, caller.get().holders());
        upgraded.hangUp();
    }

    /** The members of a cluster that has just been founded offer nothing until they have applied its first entry. */
    @Test
    void aHandshakeFromBeforeTheElectionDoesNotMakeTheLeaderTooOld() throws Exception {
        a.nonceSuffix = "";
        Caller<Inspection> caller = new Caller<>(() -> client.inspect("k"));
        Frame probe = a.expect('R');
        pass(MILLISECOND);
        a.nonceSuffix = INSPECTING;
        a.answer(probe, 'N');
        FakeServer elected = a.another();
        elected.describe(elected.expect('I'), 0, 0, 0);
        assertEquals(0, caller.get().holders());
        elected.hangUp();
    }
}
