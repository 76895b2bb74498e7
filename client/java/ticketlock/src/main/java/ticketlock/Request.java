package ticketlock;

import java.util.ArrayList;
import java.util.List;
import java.util.function.Consumer;

/** One thing to ask of the leader, however many tries that takes. The loop's mutex guards it until it is done. */
final class Request {
    enum Kind { ACQUIRE, RENEW, RELEASE, RELEASE_LATER, WITHDRAW, PROBE }

    static final long NO_NUMBER = 0;
    /** This never holds a lock: tokens start far above it. */
    private static final long NO_TOKEN = 1;

    final Kind kind;
    final Keys keys;
    /** The request number of an acquire or a withdrawal, and otherwise the token. An acquire has NO_NUMBER until it is sent. */
    long id;
    long lease;
    long delay;
    /** When to stop trying. */
    long deadline;

    // Only for an acquire.
    int limit = 1;
    byte[] note;
    long wait;
    long waitEndsAt;
    boolean releasesLater;
    /** How many tries were sent that a later one replaces. */
    int tries;

    /** Is told of the result under the mutex, if no thread waits for it. */
    Consumer<Request> then;
    Thread waiter;

    Loop.Alarm alarm;
    long submittedAt;
    /** The latest try, or null between tries. */
    Call call;
    /** Whether an earlier try may have taken effect. */
    boolean repeated;
    /** The secrets with which servers have refused this request. */
    final List<String> refusedSecrets = new ArrayList<>();

    // The result: either answer and call, or failure.
    Reply answer;
    LockException failure;
    volatile boolean done;

    Request(Kind kind, Keys keys, long id, long deadline) {
        this.kind = kind;
        this.keys = keys;
        this.id = id;
        this.deadline = deadline;
    }

    /** Returns a request that has no effect, and that only a leader answers. */
    static Request probe(Keys keys, long now) {
        return new Request(Kind.PROBE, keys, NO_TOKEN, now + Limits.RETRY_TIME);
    }

    static Request renewal(Keys keys, long token, long lease, long deadline) {
        Request request = new Request(Kind.RENEW, keys, token, deadline);
        request.lease = lease;
        return request;
    }

    /** Reports whether this frees a key, so that a client that is closing still sends it. */
    boolean cleansUp() {
        return kind == Kind.RELEASE || kind == Kind.RELEASE_LATER || kind == Kind.WITHDRAW;
    }

    /** Reports whether the next try needs a new number. Servers list that of a basic try, and an extended one must be private. */
    boolean needsNumber(Features features) {
        return kind == Kind.ACQUIRE && tries == 0 && (id == NO_NUMBER || features != Features.BASIC);
    }

    /** Returns the wait of the next try. It rounds up, so that the server never gives up first and a wait never becomes a single try. */
    long nextWait(Features features, long now) {
        if (wait == 0 || wait == Limits.FOREVER && features != Features.BASIC) {
            return wait;
        }
        return Limits.roundUp(Math.max(Math.min(waitEndsAt - now, features.waitMax), 1), features.unit);
    }

    /** Returns how long an answer may take beyond the wait. The renewal of a short lease gets less, to leave time for a second try. */
    long answerTime() {
        return kind == Kind.RENEW ? Math.min(Limits.ANSWER_TIME, Math.max(lease / 3, Limits.ANSWER_TIME_MIN)) : Limits.ANSWER_TIME;
    }

    /** Returns the reply of a request that is done, or throws its failure with the caller's stack. */
    Reply result() {
        if (failure != null) {
            failure.fillInStackTrace();
            throw failure;
        }
        return answer;
    }
}
