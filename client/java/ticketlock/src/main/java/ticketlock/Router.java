package ticketlock;

import java.io.IOException;
import java.util.LinkedHashSet;
import java.util.List;
import java.util.Set;
import java.util.concurrent.locks.LockSupport;

/**
 * Sends each request until a server decides it, its deadline comes or it is cancelled. Unless a method says otherwise, its caller holds
 * the loop's mutex.
 */
final class Router {
    /** Servers refuse a wrong secret after 1 s. They say the same after waiting 10 s for a handshake that has stalled. */
    private static final long HANDSHAKE_STALL_MIN = 5 * Limits.SECOND;
    /** How often a server that lacks features is dialled again, so that a long-lived client gets to use them. */
    private static final long UPGRADE_CHECK_EVERY = 60 * Limits.SECOND;
    /** How often callbacks that have got no thread ask for one again. */
    private static final long CALLBACK_RETRY_EVERY = 100 * Limits.MILLISECOND;
    private static final int TRIES_MAX = 0xFFFF;

    /** Says that the server does not lead, and who does. */
    static final class Redirect extends IOException {
        private static final long serialVersionUID = 1L;

        final String leader;

        Redirect(String leader) {
            super("the leader is " + leader + "; check that one of this client's addresses leads to it");
            this.leader = leader;
        }
    }

    final Loop loop;
    final Log log;
    /** The locks that have not ended. */
    final Set<Lease> leases = new LinkedHashSet<>();

    /** Runs the application's actions for lost locks. */
    private final Worker callbacks;
    private final Loop.Alarm callbackRetry;
    private final Pool pool;
    private final RequestNumbers numbers = new RequestNumbers();
    private final Loop.Alarm routing;
    private final Set<Request> active = new LinkedHashSet<>();
    /** Those of the active requests that wait for a connection. */
    private final Set<Request> unsent = new LinkedHashSet<>();
    /** The longest pause before a dial that the unsent requests can afford. */
    private long pauseMax = Limits.BACKOFF_MAX;
    /** Counts the events after which a server may have lost a lock, or given it away. */
    private long breaks;
    /** Counts the grants that callers have neither taken nor given back. A client that is closing waits for them. */
    private int grantsInTransit;
    private long nextUpgradeCheckAt = UPGRADE_CHECK_EVERY;
    private boolean closing;
    private long closesAt;
    private volatile boolean closed;

    Router(Loop loop, Log log, List<Address> addresses, Resolver resolver, Credentials credentials) {
        this.loop = loop;
        this.log = log;
        callbacks = new Worker(loop.threads, "callbacks", Integer.MAX_VALUE);
        callbackRetry = loop.newAlarm(this::retryCallbacks);
        pool = new Pool(this, loop, log, addresses, resolver, credentials);
        routing = loop.newAlarm(this::route);
    }

    void start() {
        loop.start(this::checkLeases, this::shutDown, this::runStrandedCallbacks);
    }

    /** Has an action of the application run on another thread, as soon as the process can start one. */
    void callBack(Runnable action) {
        if (!callbacks.add(action)) {
            callbackRetry.setNoLaterThan(loop.clock.now() + CALLBACK_RETRY_EVERY);
        }
    }

    private void retryCallbacks() {
        if (!callbacks.start()) {
            callbackRetry.set(loop.clock.now() + CALLBACK_RETRY_EVERY);
        }
    }

    /** Once the loop has ended, nothing retries, so the callbacks that have no thread get this one. The caller does not hold the mutex. */
    void runStrandedCallbacks() {
        if (closed) {
            callbacks.runStranded();
        }
    }

    static IOException silence() {
        return new IOException("the server stopped responding");
    }

    long breaks() {
        return breaks;
    }

    boolean isClosing() {
        return closing;
    }

    LockException whyUnanswered() {
        return pool.whyUnanswered();
    }

    /** Submits a request and waits until it is done. An interrupt cancels it. The caller does not hold the mutex. */
    Reply ask(Request request) throws InterruptedException {
        if (Thread.interrupted()) {
            throw new InterruptedException();
        }
        request.waiter = Thread.currentThread();
        loop.lock();
        try {
            submit(request);
        } finally {
            loop.unlock();
        }
        return await(request);
    }

    /** Waits for a request whose waiter is this thread. An interrupt cancels it. The caller does not hold the mutex. */
    Reply await(Request request) throws InterruptedException {
        while (!request.done) {
            LockSupport.park(this);
            if (Thread.interrupted()) {
                loop.lock();
                try {
                    cancel(request);
                } finally {
                    loop.unlock();
                }
                throw new InterruptedException();
            }
        }
        return request.result();
    }

    /** Waits for a request whose waiter is this thread. An interrupt is kept for later. The caller does not hold the mutex. */
    static void awaitUninterruptibly(Request request) {
        boolean interrupted = false;
        while (!request.done) {
            interrupted |= Thread.interrupted();
            LockSupport.park(request);
        }
        if (interrupted) {
            Thread.currentThread().interrupt();
        }
    }

    void submit(Request request) {
        if (closed || closing && !request.cleansUp()) {
            request.failure = new ClientClosedException();
            request.done = true;
            return;
        }
        active.add(request);
        request.alarm = loop.newAlarm(() -> overdue(request));
        request.submittedAt = loop.clock.now();
        Connection connection = pool.current();
        if (connection != null && unsent.isEmpty() && connection.features.missing(request) == null) {
            send(request, connection);
        } else {
            enqueue(request);
        }
    }

    /** Gives a request up without telling anybody. An acquire is undone, so that no key is held for nobody. */
    void cancel(Request request) {
        if (!request.done) {
            giveUp(request);
            forget(request);
        } else if (request.answer != null && request.answer.op() == Reply.ACQUIRED) {
            giveBack(request.keys, request.answer.token());
        }
    }

    /** Records that a grant has become a lock, which its holder will release. */
    void grantTaken() {
        grantsInTransit--;
        if (closing) {
            routeSoon();
        }
    }

    /** Releases a grant that was handed to a caller, but has not become a lock. */
    void giveBack(Keys keys, long token) {
        releaseInBackground(keys, token);
        grantTaken();
    }

    private void releaseInBackground(Keys keys, long token) {
        submit(new Request(Request.Kind.RELEASE, keys, token, loop.clock.now() + Limits.RETRY_TIME));
    }

    void routeSoon() {
        routing.setNow();
    }

    private void enqueue(Request request) {
        request.call = null;
        request.alarm.set(request.deadline);
        if (unsent.isEmpty()) {
            pauseMax = Limits.BACKOFF_MAX;
        }
        if (request.kind == Request.Kind.RENEW) {
            pauseMax = Math.min(pauseMax, Limits.renewalRetry(request.lease));
        }
        unsent.add(request);
        routeSoon();
    }

    private void send(Request request, Connection connection) {
        Call call = new Call(request, connection, loop.clock, breaks);
        if (request.needsNumber(connection.features)) {
            request.id = numbers.next(call);
        }
        request.call = call;
        request.alarm.set(Math.min(request.deadline, call.sentAt + call.wait + request.answerTime()));
        connection.send(call);
        if (request.kind == Request.Kind.ACQUIRE && connection.features != Features.BASIC) {
            request.tries++;
        }
        if (connection.features != Features.DETAILED && call.sentAt >= nextUpgradeCheckAt) {
            nextUpgradeCheckAt = call.sentAt + UPGRADE_CHECK_EVERY;
            pool.checkFeatures(connection, call.sentAt);
        }
    }

    private void route() {
        long now = loop.clock.now();
        Connection connection = pool.current();
        if (connection != null) {
            for (Request request : List.copyOf(unsent)) {
                dispatch(request, connection, now);
            }
        } else if (!unsent.isEmpty()) {
            routing.setNoLaterThan(pool.search(now, pauseMax));
        }
        if (!closing) {
            routing.setNoLaterThan(pool.watch(now));
        } else if (now >= closesAt || hasNothingToFree()) {
            loop.stop();
        } else {
            routing.setNoLaterThan(closesAt);
        }
    }

    private boolean hasNothingToFree() {
        return active.isEmpty() && grantsInTransit == 0 && pool.connections().stream().noneMatch(Router::mayBringGrant);
    }

    private static boolean mayBringGrant(Connection connection) {
        return connection.features == Features.BASIC && connection.isLingering();
    }

    private void dispatch(Request request, Connection connection, long now) {
        String missing = connection.features.missing(request);
        if (request.done) {
            return;
        } else if (now >= request.deadline || request.tries == TRIES_MAX) {
            fail(request, new UnavailableException(pool.whyUnanswered().getCause()));
        } else if (request.refusedSecrets.contains(connection.secret)) { // its file has been read again, and offers nothing new
            fail(request, new AuthenticationException());
        } else if (missing == null) {
            unsent.remove(request);
            send(request, connection);
        } else if (!connection.answered) { // this may be a member that lags behind, and only the leader's features count
            connection.challenge(request.keys, now + Limits.ANSWER_TIME);
        } else if (connection.featuresCheckedAt < request.submittedAt) { // the handshake may predate an upgrade
            routing.setNoLaterThan(pool.checkFeatures(connection, now));
        } else {
            fail(request, new ServerTooOldException(missing));
        }
    }

    /** Handles a request whose deadline has come, or whose answer is late. */
    private void overdue(Request request) {
        long now = loop.clock.now();
        Call call = request.call;
        if (now >= request.deadline) {
            fail(request, pool.whyUnanswered());
            return;
        }
        Connection connection = call.connection;
        if (request.kind != Request.Kind.ACQUIRE) {
            pool.distrust(connection, silence());
            connection.abandon(call);
            request.repeated = true;
            enqueue(request);
        } else if (connection.wanted() == 1) {
            connection.end(silence());
        } else { // the answers to two tries look alike, so an acquire moves only when its connection has ended
            pool.distrust(connection, silence());
            request.alarm.set(Math.min(request.deadline, now + Limits.ANSWER_TIME));
        }
        if (connection.wanted() > 0) {
            connection.challenge(request.keys, Long.MAX_VALUE);
            if (connection.probe != connection.comparedProbe) {
                connection.comparedProbe = connection.probe;
                compare(connection, connection.probe);
            }
        }
    }

    /**
     * Ends a connection if its probe stays unanswered while one on another connection is answered. If the servers have only stalled,
     * neither is, and the acquires that wait there keep their positions.
     */
    private void compare(Connection doubted, Call probe) {
        if (probe == null || doubted.probe != probe) {
            return;
        }
        Request elsewhere = Request.probe(probe.request.keys, loop.clock.now());
        elsewhere.then = result -> {
            if (result.failure instanceof UnavailableException) {
                compare(doubted, probe);
            } else if (doubted.probe == probe) {
                doubted.challenge(result.keys, loop.clock.now() + Limits.ANSWER_TIME_AFTER_STALL);
            }
        };
        submit(elsewhere);
    }

    void answered(Call call, Reply reply) {
        Request request = call.request;
        pool.answered(call.connection);
        if (!call.connection.answered) {
            call.connection.answered = true;
            routeSoon();
        }
        if (!call.abandoned) {
            if (reply.op() == Reply.BUSY && request.tries > 1) { // the server may have refused this try, yet still hold an earlier one
                withdraw(request, null);
            } else if (reply.op() == Reply.ACQUIRED) {
                grantsInTransit++;
            }
            request.answer = reply;
            finish(request);
        } else if (request.kind == Request.Kind.RENEW && !request.done) { // otherwise a server that is always this slow costs the lock
            giveUp(request);
            request.call = call;
            request.answer = reply;
            finish(request);
        } else if (reply.op() == Reply.ACQUIRED && call.connection.features == Features.BASIC) {
            releaseInBackground(request.keys, reply.token());
        }
    }

    void leaderAnnounced(String address) {
        pool.follow(address);
    }

    /** Takes back the calls of a connection that has ended. Cause is null if the client chose that. */
    void connectionEnded(Connection connection, Exception cause, List<Call> calls, boolean noEffect) {
        boolean stalled = cause instanceof AuthenticationException && !connection.answered
                && loop.clock.now() - connection.dialledAt >= HANDSHAKE_STALL_MIN;
        Exception failure = stalled ? new IOException("the handshake stalled") : cause;
        pool.remove(connection, failure);
        for (Call call : calls) {
            call.request.repeated |= !noEffect;
            enqueue(call.request);
        }
        for (Call call : calls) {
            if (failure instanceof AuthenticationException) {
                call.request.refusedSecrets.add(connection.secret);
            } else if (failure instanceof LockException) {
                fail(call.request, new LockException(failure.getMessage(), null));
            }
        }
        if (connection.answered) { // its server may have restarted without our locks, or may release those of a connection that closes
            checkLeases();
        }
        routeSoon();
    }

    private void checkLeases() {
        breaks++;
        leases.forEach(Lease::advanceSoon);
    }

    /** Fails the requests that wait for a connection, because trying again cannot help. */
    void failUnsent(Exception cause) {
        for (Request request : List.copyOf(unsent)) {
            fail(request, new LockException(cause.getMessage(), null));
        }
    }

    /** Ends a request with a failure, unless it is done. */
    void fail(Request request, LockException failure) {
        if (!request.done) {
            giveUp(request);
            request.failure = failure;
            finish(request);
        }
    }

    private void giveUp(Request request) {
        Call call = request.call;
        if (request.tries > 0) {
            withdraw(request, call == null ? null : call.connection);
        }
        if (call != null) {
            if (request.kind == Request.Kind.ACQUIRE && call.connection.features == Features.BASIC) {
                call.connection.retire(); // it cannot be withdrawn, but leaves its queue when the connection closes
            }
            call.connection.abandon(call);
        }
    }

    /** If the acquire has an unanswered try, the withdrawal must follow on that connection. On any other it could arrive first. */
    private void withdraw(Request acquire, Connection connection) {
        Request withdrawal = new Request(Request.Kind.WITHDRAW, acquire.keys, acquire.id, loop.clock.now() + Limits.RETRY_TIME);
        if (connection == null || closed) {
            submit(withdrawal);
        } else {
            active.add(withdrawal);
            withdrawal.alarm = loop.newAlarm(() -> overdue(withdrawal));
            send(withdrawal, connection);
        }
    }

    private void finish(Request request) {
        forget(request);
        if (request.waiter != null) {
            loop.unpark(request.waiter);
        } else if (request.then != null) {
            request.then.accept(request);
        }
    }

    private void forget(Request request) {
        request.alarm.cancel();
        active.remove(request);
        unsent.remove(request);
        request.done = true;
        if (closing) {
            routeSoon();
        }
    }

    /** Fails all requests but those that free keys. The loop ends when those are done too, or after LINGER_TIME. */
    void close() {
        if (closing) {
            return;
        }
        closing = true;
        closesAt = loop.clock.now() + Limits.LINGER_TIME;
        List.copyOf(leases).forEach(Lease::clientClosed);
        for (Request request : List.copyOf(active)) {
            if (!request.cleansUp()) {
                fail(request, new ClientClosedException());
            }
        }
        routeSoon();
    }

    /** Runs when the loop ends, also if it has died of an error: nobody may be left waiting for it. */
    private void shutDown() {
        closed = true;
        close();
        List.copyOf(active).forEach(request -> fail(request, new ClientClosedException()));
        pool.close();
    }
}
