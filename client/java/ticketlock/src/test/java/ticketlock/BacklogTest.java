package ticketlock;

import static org.junit.jupiter.api.Assertions.assertEquals;
import static org.junit.jupiter.api.Assertions.assertFalse;
import static org.junit.jupiter.api.Assertions.assertTrue;

import java.time.Duration;
import org.junit.jupiter.api.Test;
import ticketlock.FakeServer.Frame;

/** The rule "Released in the end". The server's port stays open during an outage, but nobody greets there. */
class BacklogTest extends Scene {
    /** Returns when a release has had its six seconds, and its caller has returned. */
    private void releaseInOutage(Caller.Action release, char op) throws Exception {
        Caller<Void> caller = Caller.running(release);
        a.expect(op);
        a.hangUp();
        pass(6 * SECOND - 1);
        assertFalse(caller.isDone());
        pass(1);
        caller.get();
    }

    @Test
    void aReleaseStaysForTheLongestLeaseThatWasAskedFor() throws Exception {
        Held held = hold(request().lease(Duration.ofSeconds(10)).renewOnlyOnRequest(), a);
        Caller<Void> renewing = new Caller<>(() -> {
            held.renew(HOUR);
            return null;
        });
        a.answer(a.expect('P'), 'K');
        renewing.get();
        releaseInOutage(held::close, 'R');
        pass(60 * SECOND);
        a.expect('R');
    }

    @Test
    void aDelayedReleaseKeepsItsEndEvenBeyondTheLease() throws Exception {
        Held held = hold(request().lease(Duration.ofSeconds(10)), a);
        releaseInOutage(() -> held.releaseAfter(HOUR), 'D');
        pass(54 * SECOND);
        assertEquals(HOUR.minusMinutes(1).toMillis(), a.expect('D').header().getInt(8));
    }

    @Test
    void aDelayedReleaseWhoseTimeHasPassedDoesNotBecomeAPlainOne() throws Exception {
        Held held = hold();
        releaseInOutage(() -> held.releaseAfter(Duration.ofSeconds(1)), 'D');
        pass(60 * SECOND);
        assertEquals(0, a.expect('D').header().getInt(8));
    }

    @Test
    void aWithdrawalIsRepeatedAndPrecedesTheNextAcquire() throws Exception {
        Caller<Held> caller = new Caller<>(request()::acquire);
        Frame acquire = a.expect('X');
        caller.thread.interrupt();
        a.expect('W');
        a.hangUp();
        pass(60 * SECOND);
        new Caller<>(request()::acquire);
        assertEquals(acquire.id(), a.expect('W').id());
        a.expect('X');
    }

    /** The clock stands still, so a client that waited would never close. */
    @Test
    void closingDoesNotWaitForABacklogWithoutAConnection() throws Exception {
        releaseInOutage(hold()::close, 'R');
        client.close();
    }

    @Test
    void aFullBacklogLeavesAKeyToItsLeaseAndGoesOutInPortions() throws Exception {
        Router router = router();
        Keys keys = new Keys("k");
        router.loop.runLocked(() -> {
            for (int i = 0; i <= Backlog.ENTRIES_MAX; i++) {
                router.submit(Request.release(keys, FakeServer.TOKEN + i, HOUR.toNanos(), 0, clock.now));
            }
        });
        pass(6 * SECOND);
        awaitWarning("the key \"k\" is left to its lease");
        Frame first = a.expect('R');
        for (int i = 1; i < Backlog.WINDOW; i++) {
            a.expect('R');
        }
        settle();
        a.expectNothing();
        a.answer(first, 'R');
        assertTrue(a.expect('R').id() > first.id());
    }
}
