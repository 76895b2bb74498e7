package ticketlock;

import java.util.List;
import java.util.concurrent.ThreadLocalRandom;

/**
 * Keeps an unused connection to a second member. A leader whose machine vanishes closes no connections, but the other members announce
 * its successor. The loop's mutex guards it.
 */
final class Spare {
    private final Pool pool;
    private final Directory directory;
    /** Whether the client is still in its first search, whose connections to followers must not use up FIRST_SPARE_DELAY. */
    private boolean starting = true;
    private Endpoint lastDialled;
    private long dialAt = Long.MAX_VALUE;

    Spare(Pool pool, Directory directory) {
        this.pool = pool;
        this.directory = directory;
    }

    void leaderPresumed(long now) {
        if (starting) {
            dialAt = now + Timers.FIRST_SPARE_DELAY;
        }
    }

    void leaderFound() {
        starting = false;
    }

    void secretRefused(long now) {
        starting = false;
        dialAt = now + Timers.SPARE_DELAY_AFTER_REFUSAL;
    }

    /** Dials a member other than the leader if that is due, and returns when to call it again. */
    long keep(Endpoint leader, long now) {
        List<Endpoint> others = directory.endpoints().stream().filter(leader::isAnotherServer).toList();
        if (others.isEmpty()) { // members join without breaking a connection, so no dial would look for them
            return directory.refreshEvery(Timers.SPARE_LOOKUP_EVERY, now);
        }
        if (others.stream().anyMatch(other -> pool.connectionTo(other) != null || pool.dialTo(other) != null)) {
            dialAt = dialAt > now + Timers.SPARE_DELAY_MAX ? dialAt : Long.MAX_VALUE; // only the delay after a refusal stays
            return Long.MAX_VALUE;
        }
        if (dialAt == Long.MAX_VALUE) {
            dialAt = now + ThreadLocalRandom.current().nextLong(Timers.SPARE_DELAY_MIN, Timers.SPARE_DELAY_MAX);
        }
        long readyAt = now < dialAt ? dialAt : directory.prepareDial(now);
        if (now < readyAt) {
            return readyAt;
        }
        lastDialled = others.get(lastDialled == null ? 0 : (others.indexOf(lastDialled) + 1) % others.size());
        dialAt = Long.MAX_VALUE;
        pool.dial(lastDialled, now);
        return Long.MAX_VALUE;
    }
}
