package ticketlock;

import java.util.ArrayList;
import java.util.HashSet;
import java.util.LinkedHashMap;
import java.util.List;
import java.util.Map;
import java.util.Set;

/**
 * What has gone wrong since a server last decided a request. It tells a caller why no leader has served the call. The loop's mutex guards
 * it.
 */
final class Failures {
    private final Directory directory;
    private final Greetings greetings;
    /**
     * The last failure of each endpoint, the latest at the end. Redirects are kept apart, because they would replace the leader's own
     * failure where it shares an endpoint with its followers, as behind a load balancer.
     */
    private final Map<Endpoint, Exception> own = new LinkedHashMap<>();
    private final Set<Endpoint> followers = new HashSet<>();
    /** The latest redirect, or null. */
    private Connection.Redirect redirect;
    /** Why a relay was last refused, or null. A later redirect does not replace it. */
    private String relayRefusal;

    Failures(Directory directory, Greetings greetings) {
        this.directory = directory;
        this.greetings = greetings;
    }

    void add(Endpoint endpoint, Exception failure) {
        own.keySet().retainAll(directory.endpoints()); // a name may stand for ever new IP addresses
        own.remove(endpoint);
        own.put(endpoint, failure);
        followers.remove(endpoint);
    }

    void redirected(Endpoint follower, Connection.Redirect latest) {
        followers.retainAll(directory.endpoints());
        followers.add(follower);
        redirect = latest;
        if (latest.relayRefusal != null) {
            relayRefusal = latest.relayRefusal;
        }
    }

    /** Reports whether the endpoint has rejected a connection, and has neither redirected one nor failed in another way since. */
    boolean hasTurnedAway(Endpoint endpoint) {
        return own.containsKey(endpoint) && own.get(endpoint).getCause() instanceof Dial.Rejection && !followers.contains(endpoint);
    }

    void clear() {
        own.clear();
        followers.clear();
        redirect = null;
        relayRefusal = null;
    }

    /** Dials are those that requests are waiting for. One is named only if nothing else is known of its endpoint. */
    UnavailableException error(List<Dial> dials) {
        Map<Endpoint, Exception> failures = new LinkedHashMap<>();
        for (Dial dial : dials) {
            if (!own.containsKey(dial.endpoint) && !followers.contains(dial.endpoint)) {
                failures.put(dial.endpoint, Dial.silence());
            }
        }
        failures.putAll(own);
        List<String> details = new ArrayList<>();
        Exception cause = redirect;
        for (Map.Entry<Endpoint, Exception> failure : failures.entrySet()) {
            cause = failure.getValue();
            details.add(describe(failure.getKey()) + ": " + cause.getMessage());
        }
        if (redirect != null) {
            boolean isKnown = !directory.endpointsOf(redirect.leader).isEmpty();
            details.add(redirect.getMessage() + (isKnown ? "" : "; check that one of this client's addresses leads to it"));
        }
        if (relayRefusal != null) {
            details.add("a relay was refused: " + relayRefusal);
        }
        String message = details.isEmpty() ? "no server answered" : "no server answered: " + String.join("; ", details);
        return new UnavailableException(greetings.addAdvice(message), cause);
    }

    private String describe(Endpoint endpoint) {
        String address = endpoint.address().text();
        return directory.sharesName(endpoint) ? address + " (" + endpoint.socketAddress().getAddress().getHostAddress() + ")" : address;
    }
}
