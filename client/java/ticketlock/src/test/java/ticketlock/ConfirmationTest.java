package ticketlock;

import static org.junit.jupiter.api.Assertions.assertEquals;
import static org.junit.jupiter.api.Assertions.assertFalse;
import static org.junit.jupiter.api.Assertions.assertThrows;
import static org.junit.jupiter.api.Assertions.assertTrue;

import java.lang.ref.WeakReference;
import java.time.Duration;
import java.util.List;
import org.junit.jupiter.api.Test;

/** A fixed lease that has waited. Unless a test says otherwise, a lease of 20 s is granted after a wait of 1 s. */
class ConfirmationTest extends Scene {
    private static final long LEASE = 20 * SECOND;
    private static final long HALF = LEASE / 2;
    private static final long WAIT = SECOND;
    private static final long GUARANTEED = Limits.guaranteedPart(LEASE);

    private long grantedAt;

    private LockRequest fixed() {
        return client.lock("k").lease(Duration.ofNanos(LEASE)).renewOnlyOnRequest();
    }

    private void grantAfter(long wait) throws Exception {
        FakeServer.Frame acquire = a.expect('X');
        boolean isSingleTry = acquire.header().getInt(0) == 0;
        if (isSingleTry) {
            pass(wait);
        } else {
            passWaiting(wait);
        }
        grantedAt = clock.now;
        a.answer(acquire, 'A');
    }

    private Held grantedAfter(long wait, LockRequest request) throws Exception {
        Caller<Held> caller = new Caller<>(request::acquire);
        grantAfter(wait);
        return caller.get();
    }

    /** Lets time pass until this long after the grant. */
    private void passUntil(long time) throws Exception {
        passAlive(grantedAt + time - clock.now, a);
    }

    private static FakeServer.Frame expectRenewal(FakeServer server, long lease) throws Exception {
        FakeServer.Frame renewal = server.expect('P');
        assertEquals(lease, renewal.header().getInt(8) * MILLISECOND);
        return renewal;
    }

    private void answer(FakeServer server, FakeServer.Frame renewal, char op) throws Exception {
        server.answer(renewal, op);
        settle();
    }

    /** Returns how long after the grant the lock ends. */
    private long endOf(Held held) {
        return clock.now + held.remaining().toNanos() - grantedAt;
    }

    private void assertWholeLease(Held held) {
        long end = endOf(held);
        assertTrue(end >= GUARANTEED && end < LEASE, "it ends after " + end + " ns");
    }

    private void assertUnconfirmed(Held held) {
        assertEquals(GUARANTEED - WAIT, endOf(held));
    }

    @Test
    void itIsHandedOverAtOnceAndConfirmedAtItsHalf() throws Exception {
        Held held = grantedAfter(WAIT, fixed());
        passUntil(HALF - 1);
        a.expectNothing();
        passUntil(HALF);
        FakeServer.Frame confirmation = expectRenewal(a, HALF);
        pass(2 * SECOND);
        assertUnconfirmed(held);
        answer(a, confirmation, 'K');
        assertWholeLease(held);
        passUntil(LEASE);
        assertFalse(held.isValid());
        a.expectNothing();
    }

    @Test
    void aPromptGrantAndASlowSingleTryAreNotConfirmed() throws Exception {
        Held prompt = grantedAfter(Timers.FIXED_LEASE_WAIT_MAX, fixed());
        Held tried = grantedAfter(WAIT, fixed().tryOnce());
        passUntil(HALF + SECOND);
        a.expectNothing();
        assertTrue(prompt.isValid() && tried.isValid());
    }

    /** The server's port stays open during the outage, but nobody greets there. */
    @Test
    void anOutageBehindALongWaitIsLoggedAndCostsNoTurn() throws Exception {
        Caller<Held> caller = new Caller<>(fixed()::acquire);
        grantAfter(3 * SECOND);
        expectRenewal(a, LEASE);
        a.hangUp();
        awaitConnections(0);
        pass(2 * Timers.RETRY_TIME);
        awaitWarning("a call is still waiting for a lock server");
        a.answer(expectRenewal(a, LEASE), 'K');
        assertEquals(FakeServer.TOKEN, caller.get().token());
    }

    @Test
    void afterALongWaitItIsRenewedFirstAndOnlyThen() throws Exception {
        Caller<Held> caller = new Caller<>(fixed()::acquire);
        grantAfter(3 * SECOND);
        a.answer(expectRenewal(a, LEASE), 'K');
        Held held = caller.get();
        passUntil(HALF + SECOND);
        a.expectNothing();
        assertWholeLease(held);
    }

    @Test
    void aRetryAsksForLess() throws Exception {
        Held held = grantedAfter(WAIT, fixed());
        passUntil(HALF);
        expectRenewal(a, HALF);
        pass(2 * SECOND);
        a.hangUp();
        answer(a, expectRenewal(a, HALF - 2 * SECOND), 'K');
        assertWholeLease(held);
    }

    @Test
    void theAnswerToALateTryCountsFromThatTry() throws Exception {
        Held held = grantedAfter(WAIT, fixed());
        passUntil(HALF);
        FakeServer.Frame first = expectRenewal(a, HALF);
        pass(Timers.ANSWER_TIME);
        expectRenewal(a.another(), HALF - Timers.ANSWER_TIME);
        answer(a, first, 'K');
        assertWholeLease(held);
    }

    @Test
    void anAnswerAfterTheDeadlineRevivesNothing() throws Exception {
        Held held = grantedAfter(WAIT, fixed());
        passUntil(HALF);
        FakeServer.Frame confirmation = expectRenewal(a, HALF);
        passUntil(GUARANTEED - WAIT);
        answer(a, confirmation, 'K');
        assertFalse(held.isValid());
    }

    @Test
    void noneFollowsAReleaseOrADetach() throws Exception {
        release(grantedAfter(WAIT, fixed()), a);
        grantedAfter(WAIT, fixed()).detach();
        passUntil(HALF + SECOND);
        a.expectNothing();
    }

    @Test
    void itIsNotRepeatedAfterARelease() throws Exception {
        Held held = grantedAfter(WAIT, fixed());
        passUntil(HALF);
        expectRenewal(a, HALF);
        Caller<Void> closing = Caller.running(held::close);
        a.expect('R');
        a.hangUp();
        a.answer(a.expect('R'), 'R');
        closing.get();
        settle();
        a.expectNothing();
    }

    private void extend(Held held, long lease, FakeServer server) throws Exception {
        Caller<Void> extending = Caller.running(() -> held.renew(Duration.ofNanos(lease)));
        server.answer(expectRenewal(server, lease), 'K');
        extending.get();
    }

    @Test
    void anExtensionThatReachesFurtherReplacesIt() throws Exception {
        Held held = grantedAfter(WAIT, fixed());
        extend(held, 2 * LEASE, a);
        passUntil(LEASE);
        a.expectNothing();
        assertTrue(held.isValid());
    }

    @Test
    void neitherAShortExtensionNorACheckReplacesIt() throws Exception {
        Held held = grantedAfter(WAIT, fixed());
        extend(held, SECOND, a);
        a.hangUp();
        answer(a, expectRenewal(a, Limits.LEASE_MIN), 'K');
        passUntil(HALF);
        answer(a, expectRenewal(a, HALF), 'K');
        assertWholeLease(held);
    }

    @Test
    void itsLateAnswerDoesNotUndoAnExtension() throws Exception {
        Held held = grantedAfter(WAIT, fixed());
        passUntil(HALF);
        FakeServer.Frame first = expectRenewal(a, HALF);
        pass(Timers.ANSWER_TIME);
        FakeServer second = a.another();
        answer(second, second.expect('P'), 'K');
        extend(held, 2 * LEASE, second);
        answer(a, first, 'K');
        assertEquals(Limits.guaranteedPart(2 * LEASE), held.remaining().toNanos());
    }

    @Test
    void itFindsThatTheLockIsGone() throws Exception {
        Held held = grantedAfter(WAIT, fixed());
        passUntil(HALF);
        answer(a, a.expect('P'), 'N');
        assertEquals(LockLostException.Reason.NOT_HELD, assertThrows(LockLostException.class, held::check).reason());
    }

    @Test
    void aNewLimitOnLeasesLeavesTheDeadline() throws Exception {
        Held held = grantedAfter(WAIT, fixed());
        a.nonceSuffix = FakeServer.withMaxLease(5000);
        a.hangUp();
        answer(a, expectRenewal(a, Limits.LEASE_MIN), 'K');
        passUntil(HALF);
        answer(a, expectRenewal(a, HALF), 'N');
        a.expectNothing();
        assertUnconfirmed(held);
    }

    @Test
    void aSuspendIsTakenFromTheRest() throws Exception {
        Held held = grantedAfter(WAIT, fixed());
        clock.wall += 15 * SECOND;
        answer(a, expectRenewal(a, 5 * SECOND), 'K');
        a.expectNothing();
        assertEquals(5 * SECOND, held.remaining().toNanos(), LEASE - GUARANTEED);
    }

    @Test
    void anEarlyTimeToStopBringsItForward() throws Exception {
        Held held = grantedAfter(WAIT, fixed().stopBefore(Duration.ofSeconds(14)));
        passUntil(3 * SECOND);
        answer(a, expectRenewal(a, 17 * SECOND), 'K');
        assertWholeLease(held);
    }

    @Test
    void tooLittleTimeForTheWorkMakesTheWaitALongOne() throws Exception {
        Caller<Held> caller = new Caller<>(fixed().stopBefore(Duration.ofSeconds(19))::acquire);
        grantAfter(WAIT);
        a.answer(expectRenewal(a, LEASE), 'K');
        caller.get().check();
    }

    @Test
    void aViewIsConfirmedAlthoughTheProgramHasNotAskedAboutIt() throws Exception {
        LockView view = fixed().asLock();
        Caller<Void> granting = Caller.running(() -> grantAfter(WAIT));
        view.lock();
        granting.get();
        passUntil(HALF);
        FakeServer.Frame confirmation = expectRenewal(a, HALF);
        assertUnconfirmed(view.held()); // without a break, this does not wait for the answer
        answer(a, confirmation, 'K');
        passUntil(GUARANTEED - 1);
        Caller<Void> releasing = Caller.running(() -> a.answer(a.expect('R'), 'R'));
        view.unlock();
        releasing.get();
    }

    @Test
    void aDroppedHandleIsNotConfirmed() throws Exception {
        awaitCollection(List.of(new WeakReference<>(grantedAfter(WAIT, fixed()))));
        passUntil(HALF + SECOND);
        a.expectNothing();
    }
}
