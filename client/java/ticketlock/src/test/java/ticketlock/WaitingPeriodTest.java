package ticketlock;

import static org.junit.jupiter.api.Assertions.assertEquals;

import java.util.List;
import java.util.concurrent.TimeUnit;
import org.junit.jupiter.api.Test;

/** No call may let a waiting period pass for another holder. */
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
}
