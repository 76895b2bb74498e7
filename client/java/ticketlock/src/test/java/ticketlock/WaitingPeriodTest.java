package ticketlock;

import static org.junit.jupiter.api.Assertions.assertEquals;
import static org.junit.jupiter.api.Assertions.assertFalse;
import static org.junit.jupiter.api.Assertions.assertTrue;

import java.util.List;
import java.util.concurrent.Callable;
import java.util.concurrent.TimeUnit;
import org.junit.jupiter.api.Test;

/** No call may let a waiting period pass for another holder. */
class WaitingPeriodTest extends Scene {
    private static final String WHY =
            "the servers are in a waiting period, and grant no lock for another 1.5 s, so that any earlier lease can end";
    private static final String NOT_GRANTED = " was not granted: " + WHY;

    private void refuse(int obstacle, Callable<Boolean> call) throws Exception {
        Caller<Boolean> caller = new Caller<>(call);
        a.refuse(a.expect('X'), obstacle);
        assertFalse(caller.get());
    }

    private void refuseTry(int obstacle, String key) throws Exception {
        refuse(obstacle, () -> client.lock(key).tryAcquire().isPresent());
    }

    /** The warnings are written in order, so none can follow the one about the last key. */
    private void awaitWarningAbout(String key) throws InterruptedException {
        await(() -> warnings.stream().anyMatch(line -> line.startsWith(Quoting.quote(key))));
    }

    @Test
    void eachKindOfCallSaysNoAndWarns() throws Exception {
        refuseTry(Reply.OBSTACLE_HELD, "held");
        refuseTry(Reply.OBSTACLE_WAITING_PERIOD, "try");
        refuse(Reply.OBSTACLE_WAITING_PERIOD, () -> client.lock("view").asLock().tryLock());
        refuse(Reply.OBSTACLE_WAITING_PERIOD, () -> client.lock("timed").asLock().tryLock(0, TimeUnit.SECONDS));
        awaitWarningAbout("timed");
        assertEquals(List.of("\"try\"" + NOT_GRANTED, "\"view\"" + NOT_GRANTED, "\"timed\"" + NOT_GRANTED), warnings);
    }

    @Test
    void eachKindOfCallThatThrowsWarnsToo() throws Exception {
        List<Caller.Action> calls = List.of(client.lock("plain")::acquire, client.lock("view").asLock()::lock);
        for (Caller.Action call : calls) {
            Caller<Void> caller = Caller.running(call);
            a.refuse(a.expect('X'), Reply.OBSTACLE_WAITING_PERIOD);
            caller.failsWith(LockHeldException.class);
        }
        Caller<Inspection> inspecting = new Caller<>(() -> client.inspect("asked"));
        a.describe(a.expect('I'), Reply.OBSTACLE_WAITING_PERIOD, 0, 0);
        inspecting.failsWith(LockHeldException.class);
        List<String> expected = List.of("\"plain\"" + NOT_GRANTED, "\"view\"" + NOT_GRANTED, "\"asked\" cannot be inspected: " + WHY);
        assertEquals(expected, warningsWith(WHY));
    }

    @Test
    void aProgramThatPollsDoesNotFloodTheLog() throws Exception {
        int tries = 50;
        for (int i = 0; i < tries; i++) {
            refuseTry(Reply.OBSTACLE_WAITING_PERIOD, "polled");
        }
        refuseTry(Reply.OBSTACLE_WAITING_PERIOD, "last");
        awaitWarningAbout("last");
        assertTrue(warnings.size() < tries / 2, warnings.toString()); // a slow machine may take several intervals
    }
}
