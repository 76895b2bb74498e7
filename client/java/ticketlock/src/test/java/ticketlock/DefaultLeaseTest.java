package ticketlock;

import static org.junit.jupiter.api.Assertions.assertEquals;
import static org.junit.jupiter.api.Assertions.assertThrows;

import java.time.Duration;
import java.util.List;
import org.junit.jupiter.api.Test;

/** The calls for a default lease that the conformance suite does not make. */
class DefaultLeaseTest extends Scene {
    private static final long LIMIT = 6 * SECOND;
    private static final String LIMITED = FakeServer.withMaxLease(6000);
    private static final String UNLIMITED = FakeServer.TODAY;

    private void answerRenewal(long lease, char op) throws Exception {
        FakeServer.Frame renewal = a.expect('P');
        assertEquals(lease, renewal.header().getInt(8) * MILLISECOND);
        a.answer(renewal, op);
        settle();
    }

    private void reconnectTo(String nonceSuffix) throws Exception {
        a.nonceSuffix = nonceSuffix;
        a.hangUp();
    }

    /** The lease must have been confirmed just now, and be the one that ends last. */
    private void assertStopsAtAThirdOf(long lease, Held held) throws Exception {
        pass(Limits.guaranteedPart(lease) - lease / 3 - MILLISECOND);
        held.check();
        pass(2 * MILLISECOND);
        assertThrows(LockLostException.class, held::check);
    }

    @Test
    void aFractionToStopFollowsTheLimit() throws Exception {
        a.nonceSuffix = LIMITED;
        assertStopsAtAThirdOf(LIMIT, hold(client.lock("k").stopBeforeFraction(1.0 / 3), a));
    }

    @Test
    void aFractionToStopGrowsWithTheLimit() throws Exception {
        a.nonceSuffix = LIMITED;
        Held held = hold(client.lock("k").stopBeforeFraction(1.0 / 3), a);
        reconnectTo(UNLIMITED);
        answerRenewal(Options.DEFAULT_LEASE, 'K');
        assertStopsAtAThirdOf(Options.DEFAULT_LEASE, held);
    }

    @Test
    void aLowerLimitMovesNoDeadlineBackButSetsThePace() throws Exception {
        Held held = hold(client.lock("k"), a);
        reconnectTo(LIMITED);
        answerRenewal(LIMIT, 'K');
        assertEquals(Limits.guaranteedPart(Options.DEFAULT_LEASE), held.remaining().toNanos());
        pass(LIMIT / 3);
        answerRenewal(LIMIT, 'K');
    }

    @Test
    void aLimitThatComesAfterTheGrantIsWarnedOfOnce() throws Exception {
        hold(client.lock("k"), a);
        assertEquals(List.of(), warningsWith("--max-lease"));
        reconnectTo(LIMITED);
        answerRenewal(LIMIT, 'K');
        pass(LIMIT / 3);
        answerRenewal(LIMIT, 'K');
        assertEquals(1, warningsWith("--max-lease shortens the default lease from 30 s to 6 s").size());
    }

    @Test
    void aRenewalOnRequestFollowsTheLimitUnlessItNamesALength() throws Exception {
        a.nonceSuffix = LIMITED;
        Held held = hold(client.lock("k"), a);
        pass(SECOND / 2);
        Caller<Void> own = Caller.running(held::renew);
        answerRenewal(LIMIT, 'K');
        own.get();
        Caller<Void> chosen = Caller.running(() -> assertThrows(LeaseTooLongException.class, () -> held.renew(Duration.ofSeconds(30))));
        answerRenewal(30 * SECOND, 'N');
        chosen.get();
        assertEquals(Limits.guaranteedPart(LIMIT), held.remaining().toNanos());
    }

    @Test
    void aFractionOutOfRangeIsRefused() {
        for (double fraction : new double[] {-0.1, 0.51, Double.NaN}) {
            assertThrows(IllegalArgumentException.class, () -> request().stopBeforeFraction(fraction));
        }
    }
}
