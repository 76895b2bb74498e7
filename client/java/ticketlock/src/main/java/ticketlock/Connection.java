package ticketlock;

import java.io.IOException;
import java.net.StandardSocketOptions;
import java.nio.ByteBuffer;
import java.nio.channels.SelectionKey;
import java.util.ArrayList;
import java.util.Comparator;
import java.util.HashMap;
import java.util.List;
import java.util.Map;

/**
 * One connection to one server, after its handshake. All callers share it, and the loop's mutex guards it.
 *
 * <p>A connection that has retired gets no new requests. It stays open while anybody waits for an answer on it, because closing it would
 * cost the acquires that wait at the server their positions in the queues. Then it lingers for a moment, since a grant may be under way.
 * Locks do not belong to a connection: any other can renew and release them.
 */
final class Connection {
    private static final int BUFFER_BYTES = 16 << 10;
    /** Longer than the 10 s of the servers, so that their keep-alives come first. */
    private static final long KEEP_ALIVE_EVERY = 12 * Limits.SECOND;
    /** A little more than two of the server's keep-alives. */
    private static final long SILENCE_LIMIT = 25 * Limits.SECOND;

    final Endpoint endpoint;
    final Features features;
    final String secret;
    /** Sets the request numbers of this connection apart from those of all others. */
    final long salt;
    final long dialledAt;
    /** When a handshake last showed that the server offers no more than features. */
    long featuresCheckedAt;
    /** Whether the server has decided a request, which shows that it led. */
    boolean answered;
    /** Of the latest request; null before the first. */
    Keys lastKeys;
    /** The unanswered probe of a connection that is in doubt, or null. */
    Call probe;
    /** The latest probe that the router has compared with one on another connection. It does not do that for an announcement. */
    Call comparedProbe;

    private final Router router;
    private final Loop loop;
    private final Transport transport;
    private final SelectionKey selection;
    private final Loop.Alarm writer;
    private final Loop.Alarm watchdog;
    private final ByteBuffer in = ByteBuffer.allocate(BUFFER_BYTES);
    private ByteBuffer out = ByteBuffer.allocate(BUFFER_BYTES);

    // The unanswered calls, by the number that their answer will echo. Each is the oldest of a list.
    private final Map<Long, Call> acquires = new HashMap<>();
    private final Map<Long, Call> withdrawals = new HashMap<>();
    private final Map<Long, Call> byToken = new HashMap<>();
    private int unanswered;
    private int wanted;

    /** A server may send keep-alives only while both directions are idle, so a request also ends a silence. */
    private long silentSince;
    private long lastWriteAt;
    private long probeDueAt = Long.MAX_VALUE;
    /** The limit that an announcement has set for the probe. It is kept apart, so that it can be lifted while probeDueAt stays. */
    private long deposedAt = Long.MAX_VALUE;
    private long lingersUntil = Long.MAX_VALUE;
    private boolean retired;
    private boolean ended;

    Connection(Router router, Loop loop, Dial dial) throws IOException {
        this.router = router;
        this.loop = loop;
        endpoint = dial.endpoint;
        features = dial.features;
        secret = dial.secret;
        salt = dial.salt;
        transport = dial.transport;
        dialledAt = dial.beganAt;
        featuresCheckedAt = dialledAt;
        selection = loop.register(transport.channel, this);
        writer = loop.newAlarm(this::write);
        watchdog = loop.newAlarm(this::watch);
        silentSince = loop.clock.now();
        lastWriteAt = silentSince;
        watchdog.set(silentSince + KEEP_ALIVE_EVERY);
    }

    /** Sends a call. A lone caller writes its frame itself. Otherwise the loop does, together with all that are queued by then. */
    void send(Call call) {
        Request request = call.request;
        makeRoom();
        Frames.write(out, request, call.wait, features);
        Call last = callsLike(request.kind).putIfAbsent(request.id, call);
        if (last != null) {
            while (last.next != null) {
                last = last.next;
            }
            last.next = call;
        }
        unanswered++;
        wanted += call.abandoned ? 0 : 1;
        lastKeys = request.keys;
        silentSince = call.sentAt;
        lastWriteAt = call.sentAt;
        if (unanswered > 1 || request.waiter == null || !writeAtOnce()) {
            writer.setNow();
        }
    }

    /** Sends a probe, unless one is under way. The connection ends if that is not answered by the given time. */
    void challenge(Keys keys, long dueAt) {
        if (ended || lingersUntil != Long.MAX_VALUE) {
            return;
        }
        if (probe == null) {
            probe = new Call(Request.probe(keys, 0), this, loop.clock, 0);
            probe.abandoned = true;
            send(probe);
        }
        probeDueAt = Math.min(probeDueAt, dueAt);
        watchdog.setNoLaterThan(probeDueAt);
    }

    /** Challenges a server whose successor seems to have been announced. It gets little time, unless it is spared. */
    void challengeAsDeposed() {
        challenge(lastKeys, Long.MAX_VALUE);
        if (!ended && !isLingering()) {
            deposedAt = Math.min(deposedAt, loop.clock.now() + Limits.ANSWER_TIME_MIN);
            watchdog.setNoLaterThan(deposedAt);
        }
    }

    /** Lifts the time limit of challengeAsDeposed. */
    void spare() {
        deposedAt = Long.MAX_VALUE;
    }

    /** Records that nobody waits for the call's answer any more. */
    void abandon(Call call) {
        call.abandoned = true;
        wanted--;
        lingerIfUnwanted();
    }

    /** Returns how many calls somebody waits for. */
    int wanted() {
        return wanted;
    }

    boolean isLingering() {
        return !ended && lingersUntil != Long.MAX_VALUE;
    }

    void retire() {
        retired = true;
        if (endpoint.connection == this) {
            endpoint.connection = null;
        }
        lingerIfUnwanted();
    }

    private void lingerIfUnwanted() {
        if (retired && wanted == 0 && !ended && !isLingering()) {
            lingersUntil = loop.clock.now() + (unanswered == 0 ? 0 : Limits.LINGER_TIME);
            watchdog.setNoLaterThan(lingersUntil);
            writer.setNow();
        }
    }

    /** Closes the connection, and hands the calls that are still wanted back to the router. Cause is null if the client chose this. */
    void end(Exception cause) {
        if (ended) {
            return;
        }
        ended = true;
        writer.cancel();
        watchdog.cancel();
        closeSocket();
        List<Call> calls = new ArrayList<>();
        for (Map<Long, Call> map : List.of(acquires, withdrawals, byToken)) {
            for (Call first : map.values()) {
                for (Call call = first; call != null; call = call.next) {
                    calls.add(call);
                }
            }
            map.clear();
        }
        calls.removeIf(call -> call.abandoned);
        calls.sort(Comparator.comparingLong(call -> call.sentAt));
        probe = null;
        // A redirect does not say which request it is for, so it rules out an effect only if there was just one.
        boolean noEffect = cause instanceof AuthenticationException || cause instanceof Router.Redirect && unanswered == 1;
        router.connectionEnded(this, cause, calls, noEffect);
    }

    private void closeSocket() {
        loop.wake();
        try (var channel = transport.channel) {
            // After an ordinary close, the system goes on sending. An acquire could then arrive after its repetition on another
            // connection has been granted and released, and would hold the key for nobody.
            if (unanswered > 0) {
                channel.setOption(StandardSocketOptions.SO_LINGER, 0);
            }
        } catch (IOException e) {
            return; // it is closed all the same
        }
    }

    /** Is called by the loop when the socket has something to read, or room to write. */
    void ready() {
        if (!ended && selection.isWritable()) {
            write();
        }
        try {
            boolean more = !ended;
            while (more && transport.read(in) > 0) {
                silentSince = loop.clock.now();
                in.flip();
                for (Reply reply = Frames.read(in); reply != null && !ended; reply = Frames.read(in)) {
                    receive(reply);
                }
                in.compact();
                more = !ended && transport.hasBuffered();
            }
        } catch (IOException | LockException e) {
            end(e);
        }
    }

    private void receive(Reply reply) throws IOException {
        switch (reply.op()) {
            case Reply.MOVED -> throw new Router.Redirect(reply.text());
            case Reply.LEADER -> router.leaderAnnounced(reply.text());
            case Reply.ERROR -> {
                switch (reply.text()) {
                    case "auth_failed" -> throw new AuthenticationException();
                    case "no_leader" -> throw new IOException("the cluster has no leader");
                    case "not_active" -> throw new IOException("the server is shutting down");
                    default -> throw LockException.protocol("the server reported " + reply.text());
                }
            }
            case Reply.RELEASED, Reply.NOT_HELD, Reply.RENEWED -> deliver(reply, byToken);
            case Reply.WITHDRAWN -> deliver(reply, withdrawals);
            default -> deliver(reply, acquires);
        }
    }

    private void deliver(Reply reply, Map<Long, Call> calls) {
        Call call = calls.get(reply.id());
        if (call == null || !reply.answers(call.request.kind)) {
            throw LockException.protocol("the response " + reply.op() + " for " + Quoting.quote(reply.text()) + " matches no request");
        }
        if (call.next == null) {
            calls.remove(reply.id());
        } else {
            calls.put(reply.id(), call.next);
        }
        unanswered--;
        wanted -= call.abandoned ? 0 : 1;
        if (call == probe) {
            probe = null;
            probeDueAt = Long.MAX_VALUE;
            deposedAt = Long.MAX_VALUE;
        }
        router.answered(call, reply);
        lingerIfUnwanted();
    }

    private Map<Long, Call> callsLike(Request.Kind kind) {
        if (kind == Request.Kind.ACQUIRE) {
            return acquires;
        }
        return kind == Request.Kind.WITHDRAW ? withdrawals : byToken;
    }

    private void makeRoom() {
        if (out.remaining() < Frames.REQUEST_BYTES_MAX) {
            out = ByteBuffer.allocate(2 * out.capacity()).put(out.flip());
        }
    }

    /** Reports whether all was written. An error is left to the loop, which meets it again. */
    private boolean writeAtOnce() {
        try {
            return flush();
        } catch (IOException e) {
            return false;
        }
    }

    private boolean flush() throws IOException {
        try {
            return transport.write(out.flip());
        } finally {
            out.compact();
        }
    }

    private void write() {
        try {
            boolean all = flush();
            selection.interestOps(all ? SelectionKey.OP_READ : SelectionKey.OP_READ | SelectionKey.OP_WRITE);
            if (all && isLingering() && features == Features.BASIC) {
                transport.channel.shutdownOutput(); // with such a server, this is the only way out of a queue
            }
        } catch (IOException e) {
            end(e);
        }
    }

    private void watch() {
        long now = loop.clock.now();
        long deadAt = Math.min(Math.min(probeDueAt, deposedAt), silentSince + SILENCE_LIMIT);
        if (now >= lingersUntil) {
            end(null);
        } else if (now >= deadAt) {
            end(Router.silence());
        } else {
            if (now >= lastWriteAt + KEEP_ALIVE_EVERY) {
                makeRoom();
                out.put(Frames.NEWLINE);
                lastWriteAt = now;
                writer.setNow();
            }
            watchdog.set(Math.min(Math.min(deadAt, lingersUntil), lastWriteAt + KEEP_ALIVE_EVERY));
        }
    }
}
