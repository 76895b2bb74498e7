package ticketlock;

import static org.junit.jupiter.api.Assertions.assertEquals;
import static org.junit.jupiter.api.Assertions.assertFalse;
import static org.junit.jupiter.api.Assertions.assertNotEquals;

import java.lang.reflect.Field;
import java.time.Duration;
import java.util.List;
import java.util.Set;
import java.util.concurrent.TimeUnit;
import org.junit.jupiter.api.Test;

/** No call may let a waiting period pass for another holder, and a job enters its lock again after one. */
class WaitingPeriodTest extends Scene {
    private static final String WHY =
            "the servers are in a waiting period, and grant no lock for another 1.5 s, so that any earlier lease can end";

    @Test
    void eachKindOfAcquireFindsTheServersUnavailable() throws Exception {
        LockView view = request().asLock();
        List<Caller.Action> calls = List.of(request()::tryAcquire, request().tryOnce()::acquire, view::tryLock, view::lock,
                () -> view.tryLock(0, TimeUnit.SECONDS), client.pool("k", "l")::tryAcquire, () -> request().tryOnce().acquireAs("job"));
        for (Caller.Action call : calls) {
            Caller<Void> caller = Caller.running(call);
            a.refuse(a.next(), Reply.OBSTACLE_WAITING_PERIOD);
            assertEquals(WHY, caller.failsWith(UnavailableException.class).getMessage());
        }
    }

    @Test
    void aJobAsksAgainWhenThePeriodEndsButAfterATenthOfASecondToFiveSeconds() throws Exception {
        Caller<Receipt> caller = new Caller<>(() -> request().acquireAs("job"));
        FakeServer.Frame asked = a.expect('S');
        for (long[] remainingAndPause : new long[][] {{HOUR.toMillis(), 5000}, {3000, 3000}, {0, 100}}) {
            refuseAndAwaitPause(asked, remainingAndPause[0]);
            pass(remainingAndPause[1] * MILLISECOND - 1);
            a.expectNothing();
            pass(1);
            long earlier = asked.id();
            asked = a.expect('S');
            assertNotEquals(earlier, asked.id());
        }
        a.receipt(asked, "k", HOUR);
        assertEquals(FakeServer.TOKEN, caller.get().token());
    }

    @Test
    void aJobFailsAtOnceIfThePeriodOutlastsItsWait() throws Exception {
        Caller<Receipt> caller = new Caller<>(() -> request().waitAtMost(Duration.ofMillis(1500)).acquireAs("job"));
        a.refuseForPeriod(a.expect('S'), 1500);
        assertEquals(WHY.replace("period", "period after an outage"), caller.failsWith(UnavailableException.class).getMessage());
    }

    @Test
    void aPauseEndsWithTheWait() throws Exception {
        Caller<Receipt> caller = new Caller<>(() -> request().waitAtMost(Duration.ofMillis(20)).acquireAs("job"));
        refuseAndAwaitPause(a.expect('S'), 0);
        pass(20 * MILLISECOND);
        a.refuseForPeriod(a.expect('S'), 0);
        caller.failsWith(UnavailableException.class);
    }

    @Test
    void anInterruptEndsThePauseAndLeavesNothing() throws Exception {
        Caller<Receipt> caller = new Caller<>(() -> request().acquireAs("job"));
        refuseAndAwaitPause(a.expect('S'), 30_000);
        caller.thread.interrupt();
        caller.failsWith(InterruptedException.class);
        pass(Timers.PERIOD_PAUSE_MAX);
        a.expectNothing();
    }

    @Test
    void closingTheClientEndsThePauseAndLeavesNothing() throws Exception {
        Caller<Receipt> caller = new Caller<>(() -> request().acquireAs("job"));
        refuseAndAwaitPause(a.expect('S'), 30_000);
        Caller.running(client::close);
        caller.failsWith(ClientClosedException.class);
        a.expectEnd();
    }

    @Test
    void anOutageAfterThePauseIsNoUnknownOutcome() throws Exception {
        Caller<Receipt> caller = new Caller<>(() -> request().waitAtMost(Duration.ofSeconds(10)).acquireAs("job"));
        refuseAndAwaitPause(a.expect('S'), 3000);
        a.close();
        awaitConnections(0);
        while (!caller.isDone()) {
            pass(SECOND);
        }
        String message = caller.failsWith(UnavailableException.class).getMessage();
        assertFalse(message.contains("outcome unknown"), message);
    }

    /** The clock must not move before the caller has read it, and has handed in its next request. */
    private void refuseAndAwaitPause(FakeServer.Frame request, long remainingMillis) throws Exception {
        a.refuseForPeriod(request, remainingMillis);
        Router router = router();
        Field field = Router.class.getDeclaredField("foreground");
        field.setAccessible(true);
        Set<?> requests = (Set<?>) field.get(router);
        await(() -> router.loop.getLocked(() -> requests.stream().anyMatch(each -> ((Request) each).pausedUntil != 0)));
    }
}
