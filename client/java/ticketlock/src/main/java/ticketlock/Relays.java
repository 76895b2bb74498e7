package ticketlock;

import java.util.List;
import java.util.random.RandomGenerator;

/**
 * Finds the way back from a relay to a direct connection, and closes the relays that are not needed. The search decides when to ask for
 * one. The loop's mutex guards this class.
 */
final class Relays {
    private static final long AT_ONCE = 0;

    private final Pool pool;
    private final Spares spares;
    private final RandomGenerator random;
    /** When to look for a direct way again. */
    private long checkAt;

    Relays(Pool pool, Spares spares, RandomGenerator random) {
        this.pool = pool;
        this.spares = spares;
        this.random = random;
    }

    void currentChanged() {
        checkAt = AT_ONCE;
    }

    /** Does what is due, and returns when to call it again. */
    long tend(Connection current, long now) {
        for (Connection other : pool.connections()) {
            if (other != current && other.isRelayed() && !other.isRetired()) {
                other.retire(); // that frees no lock, because a leader that releases locks on a disconnect takes no relays
            }
        }
        return current.isRelayed() ? seekDirectWay(current, now) : Long.MAX_VALUE;
    }

    /** A connection whose probe is answered becomes the current one. Spares dials the members that have none. */
    private long seekDirectWay(Connection relay, long now) {
        List<Connection> kept = spares.kept(relay.endpoint);
        if (now >= checkAt) {
            if (checkAt != AT_ONCE && spares.missing(relay.endpoint, kept).isEmpty() && pool.dialTo(relay.endpoint) == null) {
                pool.dial(relay.endpoint, now); // a load balancer may pick the leader this time
            }
            pool.connections().forEach(each -> each.hasRefusedProbe = false); // a member may have been elected since it refused
            checkAt = now + random.nextLong(Timers.RELAY_CHECK_MIN, Timers.RELAY_CHECK_MAX);
        }
        for (Connection other : pool.connections()) {
            if (other == relay || !other.isUsable() || other.hasOpenProbe()) {
                continue;
            }
            if (!other.hasRefusedProbe) {
                other.sendProbe(Request.probe(relay.lastKeys), now);
            } else if (!kept.contains(other)) { // each check would otherwise leave a connection behind
                other.end(null);
            }
        }
        return checkAt;
    }
}
