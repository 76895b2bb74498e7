package ticketlock;

import java.util.List;
import java.util.concurrent.ThreadLocalRandom;

/**
 * Keeps an unused connection to a second member. A leader whose machine vanishes closes no connections, but the other members announce
 * its successor. The loop's mutex guards it.
 */
final class Spare {
    /** Follows the client's first connection to the leader, which saves short-lived clients the cost. */
    private static final long FIRST_DELAY = 100 * Limits.MILLISECOND;
    // Later dials wait for longer, so that they do not compete with the renewals of a fleet.
    private static final long DELAY_MIN = Limits.SECOND;
    private static final long DELAY_MAX = 5 * Limits.SECOND;
    private static final long DELAY_AFTER_REFUSAL = 60 * Limits.SECOND;
    /** How often names are looked up while they have no address for a second member. */
    private static final long LOOKUP_EVERY = 60 * Limits.SECOND;

    private final Pool pool;
    private final Directory directory;
    /** Whether the client is still in its first search, whose connections to followers must not use up FIRST_DELAY. */
    private boolean starting = true;
    private Endpoint lastDialled;
    private long dialAt = Long.MAX_VALUE;

    Spare(Pool pool, Directory directory) {
        this.pool = pool;
        this.directory = directory;
    }

    void leaderPresumed(long now) {
        if (starting) {
            dialAt = now + FIRST_DELAY;
        }
    }

    void leaderFound() {
        starting = false;
    }

    void secretRefused(long now) {
        starting = false;
        dialAt = now + DELAY_AFTER_REFUSAL;
    }

    /** Dials a member other than the leader if that is due, and returns when to call it again. */
    long keep(Endpoint leader, long now) {
        List<Endpoint> others = directory.endpoints().stream().filter(leader::isAnotherServer).toList();
        if (others.isEmpty()) { // members join without breaking a connection, so no dial would look for them
            return directory.refreshEvery(LOOKUP_EVERY, now);
        }
        if (others.stream().anyMatch(other -> pool.connectionTo(other) != null || pool.dialTo(other) != null)) {
            dialAt = dialAt > now + DELAY_MAX ? dialAt : Long.MAX_VALUE; // only the delay after a refusal stays
            return Long.MAX_VALUE;
        }
        if (dialAt == Long.MAX_VALUE) {
            dialAt = now + ThreadLocalRandom.current().nextLong(DELAY_MIN, DELAY_MAX);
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
