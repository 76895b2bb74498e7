package ticketlock;

import java.util.ArrayList;
import java.util.List;
import java.util.random.RandomGenerator;

/**
 * Keeps an unused connection to each member other than the leader. One of those members will be the next leader, so a change of leader
 * needs no handshake. Spares also bring its announcement, so acquires do not wait at a leader whose machine has vanished. The loop's mutex
 * guards this class.
 */
final class Spares {
    private static final long NEVER = Long.MAX_VALUE;

    private final Pool pool;
    private final Directory directory;
    private final RandomGenerator random;
    /** Whether the client has yet to find its first leader. Until then, FIRST_SPARE_DELAY begins anew with each current connection. */
    private boolean starting = true;
    private Endpoint lastDialled;
    private long dialAt = NEVER;
    /** Whether there was a connection to another member when dialAt was chosen. */
    private boolean hadSome;
    private long refusedUntil;

    Spares(Pool pool, Directory directory, RandomGenerator random) {
        this.pool = pool;
        this.directory = directory;
        this.random = random;
    }

    /** Restarts the delay of the next spare, so that its dial does not compete with the renewals that follow a change of leader. */
    void leaderPresumed(long now) {
        dialAt = starting ? now + Timers.FIRST_SPARE_DELAY : NEVER;
        hadSome = false;
    }

    void leaderFound() {
        starting = false;
    }

    void secretRefused(long now) {
        starting = false;
        refusedUntil = now + Timers.SPARE_DELAY_AFTER_REFUSAL;
    }

    /** Returns the newest connection to each member other than the leader, which may be null. These stay while the client is in use. */
    List<Connection> kept(Endpoint leader) {
        List<Connection> all = pool.connections();
        List<Connection> kept = new ArrayList<>();
        for (int i = all.size() - 1; i >= 0; i--) {
            if (all.get(i).isUsable() && isFurtherMember(all.get(i).endpoint, leader, kept)) {
                kept.add(all.get(i));
            }
        }
        return kept;
    }

    /** Returns the endpoints of the members that lack a connection. */
    List<Endpoint> missing(Endpoint leader, List<Connection> kept) {
        return directory.endpoints().stream().filter(each -> isFurtherMember(each, leader, kept)).toList();
    }

    private static boolean isFurtherMember(Endpoint endpoint, Endpoint leader, List<Connection> kept) {
        return (leader == null || endpoint.isAnotherServer(leader))
                && kept.stream().allMatch(each -> endpoint.isAnotherServer(each.endpoint));
    }

    /** Dials a member that lacks a connection if that is due, and returns when to call it again. */
    long keep(Connection current, long now) {
        // Members join without breaking a connection, so no search would look for them.
        long lookUpAt = directory.refreshEvery(Timers.SPARE_LOOKUP_EVERY, now);
        List<Connection> kept = kept(current.endpoint);
        List<Endpoint> missing = missing(current.endpoint, kept);
        if (missing.isEmpty() && kept.isEmpty()) { // the first spare keeps its dialAt, in case a second member appears
            return lookUpAt;
        }
        if (missing.isEmpty() || missing.stream().anyMatch(each -> pool.dialTo(each) != null)) {
            dialAt = NEVER;
            return lookUpAt;
        }
        long readyAt = plan(!kept.isEmpty(), now);
        if (now >= readyAt) {
            readyAt = ruleOutBalancer(kept, current, now) ? directory.prepareDial(now) : NEVER;
        }
        if (now < readyAt) {
            return Math.min(readyAt, lookUpAt);
        }
        lastDialled = next(missing);
        dialAt = NEVER;
        pool.dial(lastDialled, now);
        return lookUpAt;
    }

    /** Draws the delay of the next dial if it needs a new one, and returns when that dial is due. */
    private long plan(boolean hasSome, long now) {
        if (dialAt == NEVER || hasSome != hadSome) {
            hadSome = hasSome;
            dialAt = now + (hasSome ? random.nextLong(Timers.FURTHER_SPARE_DELAY_MIN, Timers.FURTHER_SPARE_DELAY_MAX)
                    : random.nextLong(Timers.SPARE_DELAY_MIN, Timers.SPARE_DELAY_MAX));
        }
        return Math.max(dialAt, refusedUntil);
    }

    /**
     * Reports whether another spare may be dialled. If that is not known yet, it sends a probe to find out. All addresses of a load
     * balancer lead to the leader, where more spares would only use up max_connections.
     */
    private static boolean ruleOutBalancer(List<Connection> kept, Connection current, long now) {
        List<Connection> spares = kept.stream().filter(each -> !each.wasCurrent).toList();
        if (spares.isEmpty() || spares.stream().anyMatch(each -> each.hasRefusedProbe)) {
            return true;
        }
        if (current.lastKeys != null) {
            spares.stream().filter(each -> each.lastKeys == null).findFirst()
                    .ifPresent(each -> each.sendProbe(Request.probe(current.lastKeys), now));
        }
        return false;
    }

    /** Goes round the members that lack a connection. The random start spreads clients over them. */
    private Endpoint next(List<Endpoint> missing) {
        List<Endpoint> all = directory.endpoints();
        int last = lastDialled == null ? -1 : all.indexOf(lastDialled);
        if (last < 0) {
            return missing.get(random.nextInt(missing.size()));
        }
        return missing.stream().filter(each -> all.indexOf(each) > last).findFirst().orElse(missing.get(0));
    }
}
