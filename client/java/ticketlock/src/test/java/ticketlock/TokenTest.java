package ticketlock;

import static org.junit.jupiter.api.Assertions.assertEquals;
import static org.junit.jupiter.api.Assertions.assertFalse;
import static org.junit.jupiter.api.Assertions.assertThrows;
import static org.junit.jupiter.api.Assertions.assertTrue;

import java.time.Duration;
import java.util.List;
import org.junit.jupiter.api.Test;
import ticketlock.FakeServer.Frame;
import ticketlock.LockLostException.Reason;

/** The rule "By token". */
class TokenTest extends Scene {
    @Test
    void aDetachedHandleIsInvalidAndSendsNothing() throws Exception {
        Held held = hold(request().lease(Duration.ofSeconds(9)).atLeast(HOUR), a);
        assertEquals(held.token(), held.detach());
        assertFalse(held.isValid());
        held.close();
        held.releaseAfter(HOUR);
        assertEquals(Reason.RELEASED, assertThrows(LockLostException.class, () -> held.renew(HOUR)).reason());
        assertThrows(LockLostException.class, held::detach);
        pass(5 * SECOND);
        a.expectNothing();
    }

    @Test
    void aLostLockCannotBeDetachedAndIsStillReportedByClose() throws Exception {
        Held held = hold(request().lease(Duration.ofSeconds(1)).renewOnlyOnRequest(), a);
        pass(SECOND);
        assertEquals(Reason.NOT_RENEWED, assertThrows(LockLostException.class, held::detach).reason());
        assertThrows(LockLostException.class, held::close);
    }

    @Test
    void aReleaseFindsItsOwnLockWithoutALookAtTheOthers() throws Exception {
        Held older = hold();
        releaseByToken("other", older.token());
        Held newer = hold();
        Held spared = hold();
        // No test may assert a time. But a search through all locks would fail at this entry.
        Router router = router();
        router.loop.runLocked(() -> router.leases.add(null));
        try {
            releaseByToken("k", older.token());
            releaseByToken("k", newer.token());
            releaseByToken("k", spared.token() + 1);
        } finally {
            router.loop.runLocked(() -> router.leases.remove(null));
        }
        assertEquals(List.of(false, false, true), List.of(older.isValid(), newer.isValid(), spared.isValid()));
    }

    private void releaseByToken(String name, long token) throws Exception {
        Caller<Void> releasing = Caller.running(() -> client.release(name, token));
        a.answer(a.expect('R'), 'R');
        releasing.get();
    }

    @Test
    void aSetIsRenewedByItsFirstKey() throws Exception {
        Caller<Void> caller = Caller.running(() -> client.renew(List.of("z", "a b"), 7, HOUR));
        Frame renewal = a.expect('P');
        assertEquals(List.of(Client.keyFor("a b"), 7L, 3_600_000), List.of(renewal.text(), renewal.id(), renewal.header().getInt(8)));
        a.answer(renewal, 'N');
        assertEquals(Reason.NOT_HELD, caller.failsWith(LockLostException.class).reason());
    }

    @Test
    void anInterruptedThreadStillReleases() throws Exception {
        Caller<Boolean> caller = new Caller<>(() -> {
            Thread.currentThread().interrupt();
            client.release("k", 7);
            return Thread.interrupted();
        });
        a.answer(a.expect('R'), 'R');
        assertTrue(caller.get());
    }

    @Test
    void notHeldIsASuccessIfAnEarlierTryMayHaveReleased() throws Exception {
        Caller<Void> caller = Caller.running(() -> client.release("k", 7));
        a.expect('R');
        a.hangUp();
        a.answer(a.expect('R'), 'N');
        caller.get();
    }

    /** The follower may become the leader and carry the release out, so "not held" for its next try is no loss. */
    @Test
    void aRedirectSaysNothingAboutAReleaseBehindAPing() throws Exception {
        Caller<Void> ping = sentToA(client::ping);
        Caller<Void> release = sentToA(() -> client.release("k", 7));
        redirectAndAnswerNotHeld(2);
        ping.get();
        release.get();
    }

    @Test
    void aReleaseOfTheProbesTokenCountsAsAProbe() throws Exception {
        Caller<Void> probe = sentToA(() -> client.release("k", 1));
        Caller<Void> release = sentToA(() -> client.release("k", 7));
        redirectAndAnswerNotHeld(2);
        probe.failsWith(LockLostException.class);
        release.get();
    }

    @Test
    void aRedirectCoversAllRequestsIfAnotherIsOlderThanThePing() throws Exception {
        Caller<Void> before = sentToA(() -> client.release("k", 7));
        Caller<Void> ping = sentToA(client::ping);
        Caller<Void> behind = sentToA(() -> client.release("k", 8));
        redirectAndAnswerNotHeld(3);
        before.failsWith(LockLostException.class);
        ping.get();
        behind.failsWith(LockLostException.class);
    }

    /** Starts a release or a ping, and returns when it has arrived. */
    private Caller<Void> sentToA(Caller.Action action) throws Exception {
        Caller<Void> caller = Caller.running(action);
        a.expect('R');
        return caller;
    }

    /** The redirect names a itself, which has become the leader. */
    private void redirectAndAnswerNotHeld(int requests) throws Exception {
        a.send("M" + address(NAME) + "\n");
        a.expectReset();
        a.hangUp();
        for (int i = 0; i < requests; i++) {
            a.answer(a.expect('R'), 'N');
        }
    }

    @Test
    void aReleaseThatReachesNoServerFails() throws Exception {
        Caller<Void> caller = Caller.running(() -> client.release("k", 7));
        a.expect('R');
        pass(6 * SECOND);
        caller.failsWith(UnavailableException.class);
    }

    /** A server denies a key at once, ahead of the answers that it still owes. */
    @Test
    void anAnswerForAnotherNameIsNotTakenForThatOfTheLock() throws Exception {
        Held held = hold();
        Caller<Void> renewing = Caller.running(() -> held.renew(HOUR));
        Frame renewal = a.expect('P');
        Caller<Void> mistaken = Caller.running(() -> client.release("another", held.token()));
        a.answer(a.expect('R'), 'N');
        a.answer(renewal, 'K');
        renewing.get();
        mistaken.failsWith(LockLostException.class);
    }
}
