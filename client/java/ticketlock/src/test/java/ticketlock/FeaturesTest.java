package ticketlock;

import static org.junit.jupiter.api.Assertions.assertEquals;
import static org.junit.jupiter.api.Assertions.assertTrue;

import org.junit.jupiter.api.Test;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.ValueSource;
import ticketlock.FakeServer.Frame;

/** Servers whose greeting offers less than today's. */
class FeaturesTest extends Scene {
    private Caller<Receipt> acquireAsJob() {
        return new Caller<>(() -> request().acquireAs("job"));
    }

    private static void grant(FakeServer leader, Caller<Receipt> caller) throws Exception {
        leader.receipt(leader.expect('S'), "k", HOUR);
        assertEquals(FakeServer.TOKEN, caller.get().token());
    }

    @Test
    void aCallOutlastsABareGreeting() throws Exception {
        Caller<Held> caller = new Caller<>(request().tryOnce()::acquire);
        assertEquals("", a.greetNextDial("sha256 nonce" + FakeServer.BARE));
        pass(SECOND);
        a.answer(a.expect('X'), 'A');
        assertTrue(caller.get().isValid());
    }

    @ParameterizedTest
    @ValueSource(strings = {FakeServer.BARE, ".r.q"})
    void aServerBelowRules4GetsNoRequestAndIsNamedAsTheCause(String nonceSuffix) throws Exception {
        Caller<Held> caller = new Caller<>(request().tryOnce()::acquire);
        assertEquals("", a.greetNextDial("sha256 nonce" + nonceSuffix));
        pass(Timers.RETRY_TIME);
        String message = caller.failsWith(UnavailableException.class).getMessage();
        assertTrue(message.contains("lacks rules 4") && !message.contains("HTTP port"), message);
    }

    @Test
    void rules4ServeALockWithoutAPoolOrAHolderId() throws Exception {
        a.nonceSuffix = FakeServer.RULES_4;
        release(hold(), a);
    }

    @Test
    void aFollowerThatLagsDoesNotHideTheLeadersFeatures() throws Exception {
        setName(a, b);
        a.nonceSuffix = FakeServer.RULES_4;
        Caller<Receipt> caller = acquireAsJob();
        a.expect('R');
        a.send("M" + address("b.test") + "\n");
        grant(b, caller);
    }

    @Test
    void aLeaderIsTooOldUntilItIsUpgraded() throws Exception {
        a.nonceSuffix = FakeServer.RULES_4;
        Caller<Receipt> refused = acquireAsJob();
        a.answer(a.expect('R'), 'N');
        assertTrue(refused.failsWith(ServerTooOldException.class).getMessage().contains("rules 5"));
        pass(SECOND);
        a.nonceSuffix = FakeServer.TODAY;
        Caller<Receipt> caller = acquireAsJob();
        FakeServer upgraded = a.another();
        grant(upgraded, caller);
        upgraded.hangUp();
    }

    /** A member offers only the rules that it has applied, and it catches up before it leads. */
    @Test
    void aHandshakeFromBeforeTheElectionDoesNotMakeTheLeaderTooOld() throws Exception {
        a.nonceSuffix = FakeServer.RULES_4;
        Caller<Receipt> caller = acquireAsJob();
        Frame probe = a.expect('R');
        pass(MILLISECOND);
        a.nonceSuffix = FakeServer.TODAY;
        a.answer(probe, 'N');
        FakeServer elected = a.another();
        grant(elected, caller);
        elected.hangUp();
    }
}
