package ticketlock;

import java.io.IOException;
import java.net.InetSocketAddress;
import java.util.ArrayList;
import java.util.List;

/**
 * Holds a client's connections, and tracks which server is presumed to lead. A redirect, an announcement or a failure changes that
 * presumption. The loop's mutex guards it.
 */
final class Pool {
    /** Precedes the connection to a second member, which spares short-lived clients the cost. */
    private static final long WATCH_DELAY = 100 * Limits.MILLISECOND;
    /** Replaces WATCH_DELAY after the secret was refused. */
    private static final long WATCH_PAUSE_AFTER_REFUSAL = 60 * Limits.SECOND;
    /** How often names are looked up while they have no address for a second member. */
    private static final long WATCH_LOOKUP_EVERY = 60 * Limits.SECOND;
    /** How long the dial of a second member waits for a lookup, before it uses the result of the last one. */
    private static final long WATCH_LOOKUP_PATIENCE = 250 * Limits.MILLISECOND;

    private final Router router;
    private final Loop loop;
    private final Log log;
    private final Credentials credentials;
    private final Directory directory;
    private final List<Connection> connections = new ArrayList<>();
    private final List<Dial> dials = new ArrayList<>();

    /** The presumed leader; null until a lookup has worked. */
    private Endpoint leader;
    /** Whether it is merely the next in the list, and no server has named it. */
    private boolean guessed;
    private long presumedAt;
    /** The address in the latest announcement of a leader. */
    private String announced;
    private Endpoint watched;
    private long watchAt = Long.MAX_VALUE;
    /** Of any server, since one last decided a request. */
    private Exception lastFailure;
    private boolean secretRefused;

    Pool(Router router, Loop loop, Log log, List<Address> addresses, Resolver resolver, Credentials credentials) {
        this.router = router;
        this.loop = loop;
        this.log = log;
        this.credentials = credentials;
        directory = new Directory(addresses, resolver, loop, log, this::lookupEnded);
    }

    /** Returns the connection to the presumed leader, or null. */
    Connection current() {
        return leader == null ? null : leader.connection;
    }

    List<Connection> connections() {
        return List.copyOf(connections);
    }

    /** Returns why requests get no answer. */
    LockException whyUnanswered() {
        return secretRefused ? new AuthenticationException() : new UnavailableException(lastFailure);
    }

    /** Takes the next step towards a connection to the leader, and returns when to call it again. */
    long search(long now, long pauseMax) {
        if (leader == null) {
            directory.refresh(now);
            return now + Directory.LOOKUP_PAUSE;
        }
        if (leader.dial == null && now < leader.nextDialAt(pauseMax)) {
            return leader.nextDialAt(pauseMax);
        }
        dial(leader, now);
        long headStartEndsAt = Math.max(leader.dial.beganAt, presumedAt) + Limits.DIAL_HEAD_START;
        if (now < headStartEndsAt) {
            return headStartEndsAt;
        }
        moveOnFrom(leader); // the dial goes on, but a silent server must not use up a short lease
        return now;
    }

    /** Dials a server again to see whether it has been upgraded, and returns when to ask again. */
    long checkFeatures(Connection connection, long now) {
        if (now >= connection.endpoint.nextDialAt(Limits.BACKOFF_MAX)) {
            dial(connection.endpoint, now);
        }
        return now + Limits.DIAL_HEAD_START;
    }

    /**
     * Keeps an idle connection to a second member, and returns when to call it again. A leader whose machine vanishes closes no
     * connections, so acquires would wait there until its keep-alives are missed. But the other members announce its successor.
     */
    long watch(long now) {
        if (current() == null || current().features == Features.BASIC) {
            return Long.MAX_VALUE;
        }
        List<Endpoint> others = directory.endpoints().stream().filter(this::isAnotherServer).toList();
        if (others.isEmpty()) { // members join without breaking a connection, so no dial would look for them
            return directory.refreshEvery(WATCH_LOOKUP_EVERY, now);
        }
        if (others.stream().anyMatch(other -> other.connection != null || other.dial != null)) {
            return Long.MAX_VALUE;
        }
        Endpoint next = others.get((others.indexOf(watched) + 1) % others.size());
        watchAt = watchAt == Long.MAX_VALUE ? now + WATCH_DELAY : watchAt;
        long at = Math.max(watchAt, next.nextDialAt(Limits.BACKOFF_MAX));
        if (now < at) {
            return at;
        }
        directory.refresh(now); // the IP address may have left the name, and be somebody else's by now
        long patienceEndsAt = directory.patienceEndsAt(next.address, WATCH_LOOKUP_PATIENCE);
        if (now < patienceEndsAt) {
            return patienceEndsAt;
        }
        watched = next;
        watchAt = Long.MAX_VALUE;
        dial(next, now);
        return Long.MAX_VALUE;
    }

    /** If the leader's IP address has left its name for a while, it has come back as another endpoint. */
    private boolean isAnotherServer(Endpoint other) {
        return other.address != leader.address || isAnotherMachine(other.socketAddress, leader.socketAddress);
    }

    /** Compares two addresses of one name. Its IPv4 and its IPv6 address normally belong to the same machine. */
    private static boolean isAnotherMachine(InetSocketAddress one, InetSocketAddress other) {
        return one.getAddress().getClass() == other.getAddress().getClass() && !one.equals(other);
    }

    /** Returns whether the endpoint's name also stands for another machine. */
    private boolean sharesName(Endpoint own) {
        return directory.endpoints().stream()
                .anyMatch(other -> other.address == own.address && isAnotherMachine(other.socketAddress, own.socketAddress));
    }

    private void dial(Endpoint endpoint, long now) {
        if (endpoint.dial == null) {
            directory.refresh(now);
            endpoint.dial = new Dial(endpoint, loop, credentials, this::dialEnded);
            dials.add(endpoint.dial);
        }
    }

    private void dialEnded(Dial dial) {
        Endpoint endpoint = dial.endpoint;
        Connection old = endpoint.connection;
        endpoint.dial = null;
        dials.remove(dial);
        router.routeSoon();
        if (dial.failure != null) {
            dialFailed(endpoint, dial.failure);
        } else if (old != null && dial.features.compareTo(old.features) <= 0) {
            old.featuresCheckedAt = dial.beganAt;
            dial.cancel();
        } else {
            try {
                // An old connection stays open, because a server may release the locks of one that closes.
                endpoint.connection = new Connection(router, loop, dial);
                connections.add(endpoint.connection);
                if (guessed && current() == null) { // requests have moved on from this dial
                    presume(endpoint, true);
                }
            } catch (IOException e) {
                dial.cancel();
                dialFailed(endpoint, e);
            }
        }
    }

    private void dialFailed(Endpoint endpoint, Exception failure) {
        if (current() != null) { // no request is held up by this
            endpoint.failed(loop.clock.now());
            return;
        }
        if (endpoint == leader && failure instanceof LockException) {
            router.failUnsent(failure);
        }
        failed(endpoint, failure);
    }

    private void lookupEnded(Exception failure) {
        if (leader == null && failure != null) {
            lastFailure = failure;
        } else if (leader == null || current() == null && !directory.endpoints().contains(leader)) {
            presume(directory.after(null), true);
        }
        router.routeSoon();
    }

    /** Records that a server has decided a request. */
    void answered(Connection connection) {
        lastFailure = null;
        secretRefused = false;
        connection.endpoint.forgetFailures();
    }

    /** Sends new requests to another server, and not to this connection. */
    void distrust(Connection connection, Exception cause) {
        boolean inUse = connection == current();
        boolean wasOpen = connection.endpoint.connection == connection;
        connection.retire();
        router.routeSoon();
        Endpoint named = cause instanceof Router.Redirect redirect ? directory.named(redirect.leader, connection.endpoint) : null;
        if (inUse && named == null && !(cause instanceof AuthenticationException)) {
            failed(connection.endpoint, cause);
        } else if (wasOpen) {
            // After a refusal, the same server is dialled again: that reads the secret's file, which an idle connection has not.
            connection.endpoint.failed(loop.clock.now());
            if (inUse && named != null) {
                presume(named, false);
            }
        }
    }

    /** Forgets a connection that has been closed. Cause is null if the client chose that. */
    void remove(Connection connection, Exception cause) {
        connections.remove(connection);
        if (cause instanceof AuthenticationException) {
            secretRefused = true;
            watchAt = loop.clock.now() + WATCH_PAUSE_AFTER_REFUSAL;
            credentials.refused(connection.secret);
            log.trouble("cannot use the lock server " + connection.endpoint.address.text(), cause);
        }
        if (cause == null) {
            connection.retire();
        } else {
            distrust(connection, cause);
        }
    }

    /** Handles the announcement of a new leader. That need not be one of the client's addresses: it may know mapped ports. */
    void follow(String address) {
        announced = address;
        Endpoint named = directory.named(address, leader);
        if (named != null) {
            named.forgetFailures();
            presume(named, false);
        }
        // Requests that wait at another server have to move. But the announcement may be out of date, and leaving a live leader would
        // cost them their positions in the queues. So its connection ends only if it redirects a probe or does not answer it.
        boolean challenged = false;
        for (Connection connection : connections) {
            boolean isNamed = connection.endpoint == named && !sharesName(named);
            if (!isNamed && connection.lastKeys != null && connection.features != Features.BASIC) {
                connection.challengeAsDeposed();
                challenged = true;
            }
        }
        if (challenged) {
            directory.lookUpMember(address, found -> spareAnnounced(address, found));
        }
    }

    /**
     * A member that has restarted announces the present leader under that leader's own name, and the leader may be slow or far away. But a
     * name that stands for several machines does not say which of them leads.
     */
    private void spareAnnounced(String address, List<InetSocketAddress> found) {
        for (Connection connection : connections) {
            InetSocketAddress own = connection.endpoint.socketAddress;
            if (address.equals(announced) && found.contains(own) && found.stream().noneMatch(other -> isAnotherMachine(other, own))) {
                connection.spare();
            }
        }
    }

    private void failed(Endpoint endpoint, Exception failure) {
        endpoint.failed(loop.clock.now());
        lastFailure = failure;
        if (!(failure instanceof Router.Redirect)) { // behind mapped ports, that is the normal way to the leader
            log.trouble("cannot use the lock server " + endpoint.address.text() + "; trying again", failure);
        }
        moveOnFrom(endpoint);
    }

    private void moveOnFrom(Endpoint endpoint) {
        if (leader == endpoint) {
            presume(directory.after(endpoint), true);
        }
    }

    private void presume(Endpoint endpoint, boolean isGuess) {
        leader = endpoint;
        guessed = isGuess;
        presumedAt = loop.clock.now();
        router.routeSoon();
    }

    void close() {
        dials.forEach(Dial::cancel);
        connections().forEach(connection -> connection.end(null));
    }
}
