package ticketlock;

import java.util.HashMap;
import java.util.HashSet;
import java.util.Map;
import java.util.Set;

/**
 * Keeps separate servers from passing for a cluster, since each of them would grant the same keys. Only a standalone server's greeting
 * names a store, so the clients of a cluster pay nothing here. The loop's mutex guards this class.
 */
final class Survey {
    private final Pool pool;
    private final Directory directory;
    /** The store that each endpoint has named in its latest greeting. */
    private final Map<Endpoint, String> met = new HashMap<>();
    /** The store for which the other endpoints are or were greeted. */
    private String store = Features.NO_STORE;
    private final Set<Endpoint> dialled = new HashSet<>();
    /** An endpoint that is silent must not hold up acquires for longer. */
    private long endsAt;
    /** Whether that store has been found to be the only one, and no dial has opened since. */
    private boolean hasPassed;

    Survey(Pool pool, Directory directory) {
        this.pool = pool;
        this.directory = directory;
    }

    /** Records the greeting of a dial that has opened. */
    void meet(Endpoint endpoint, String named) {
        met.keySet().retainAll(directory.endpoints()); // a name may stand for ever new IP addresses
        String earlier = met.get(endpoint);
        if (earlier != null && !earlier.equals(named)) { // another address of the replaced server must not count as a second one
            met.values().removeIf(earlier::equals);
        }
        met.put(endpoint, named);
        hasPassed = false;
    }

    /** Reports whether the request may be sent without a call of advance. */
    boolean allows(Request request, Connection connection) {
        return request.kind != Request.Kind.ACQUIRE || connection.store.equals(Features.NO_STORE)
                || hasPassed && connection.store.equals(store);
    }

    /**
     * Greets the other endpoints, once for each store. Returns until when acquires must wait for that, which may be now.
     *
     * @throws UnavailableException if one of them leads to another server
     */
    long advance(Connection connection, long now) {
        if (!connection.store.equals(store)) {
            store = connection.store;
            dialled.clear();
            endsAt = now + Timers.DIAL_HEAD_START;
            hasPassed = false;
        }
        boolean isOpen = directory.awaitsFirstLookup();
        for (Endpoint other : directory.endpoints().stream().filter(connection.endpoint::isAnotherServer).toList()) {
            if (!met.containsKey(other)) {
                if (pool.dialTo(other) == null && dialled.add(other)) {
                    pool.dial(other, now);
                }
                isOpen |= pool.dialTo(other) != null;
            } else if (!met.get(other).equals(store)) {
                throw new UnavailableException(connection.endpoint.ipAndPort() + " is a standalone server, and " + other.ipAndPort()
                        + " is another server, so both could grant the same key; list only one of them, or make them one cluster"
                        + " (ticketd serve --cluster)", null);
            }
        }
        hasPassed = !isOpen || now >= endsAt;
        return hasPassed ? now : endsAt;
    }
}
