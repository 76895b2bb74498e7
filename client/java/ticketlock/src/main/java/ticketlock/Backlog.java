package ticketlock;

import java.util.LinkedHashSet;
import java.util.List;
import java.util.Set;

/** The releases and withdrawals that have had their six seconds, and go on in the background. The loop's mutex guards it. */
final class Backlog {
    static final int ENTRIES_MAX = 100_000;
    /** How many requests may be unanswered before entries are held back. A server answers "busy" to a client that has very many. */
    static final int WINDOW = 4096;

    final Set<Request> entries = new LinkedHashSet<>();
    /** Those of the entries that wait for a connection. */
    final Set<Request> unsent = new LinkedHashSet<>();

    private final Log log;

    Backlog(Log log) {
        this.log = log;
    }

    /** Reports whether there was room. */
    boolean add(Request request) {
        if (entries.size() >= ENTRIES_MAX) {
            if (log.leftovers.allowsAnother()) {
                log.write("too many releases have reached no server: the key " + request.keys + " is left to its lease");
            }
            return false;
        }
        entries.add(request);
        request.inBackground = true;
        request.deadline = request.backlogEndsAt;
        if (request.call == null) {
            unsent.add(request);
        }
        return true;
    }

    void remove(Request request) {
        entries.remove(request);
        unsent.remove(request);
    }

    /** Returns the entries that a connection has room for. */
    List<Request> next(Connection connection) {
        return unsent.stream().limit(Math.max(WINDOW - connection.awaitedAtOnce(), 0)).toList();
    }
}
