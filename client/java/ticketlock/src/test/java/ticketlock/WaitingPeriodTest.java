package ticketlock;

import static org.junit.jupiter.api.Assertions.assertEquals;
import static org.junit.jupiter.api.Assertions.assertFalse;
import static org.junit.jupiter.api.Assertions.assertTrue;

import java.util.List;
import java.util.concurrent.Callable;
import java.util.concurrent.TimeUnit;
import org.junit.jupiter.api.Test;

/** A call that answers only yes or no must not let a waiting period pass for another holder. */
class WaitingPeriodTest extends Scene {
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
        String why = " was not granted: the servers have lost their locks, and grant none for another 1.5 s, so that old leases can end";
        assertEquals(List.of("\"try\"" + why, "\"view\"" + why, "\"timed\"" + why), warnings);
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
