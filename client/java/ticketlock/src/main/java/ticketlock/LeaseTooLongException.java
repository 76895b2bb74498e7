package ticketlock;

import java.math.BigDecimal;
import java.time.Duration;

/**
 * A lease, the delay of a release or the time of {@link LockRequest#atLeast} is above the server's {@code --max-lease}. The request has
 * had no effect.
 */
public final class LeaseTooLongException extends LockException {
    private static final long serialVersionUID = 1L;

    private final Duration maxLease;

    private LeaseTooLongException(String what, long asked, long limit) {
        super(what + " " + seconds(asked) + " is longer than the server's limit of " + seconds(limit) + " (--max-lease)", null);
        maxLease = Duration.ofNanos(limit);
    }

    /**
     * Returns the exception for a try that has asked for more than its server allows, or null. A server refuses that as "busy" or "not
     * held". The client does not refuse it by itself, because members may have different limits, and only the leader's counts.
     */
    static LeaseTooLongException of(Call refused) {
        Request request = refused.request;
        long limit = refused.connection.maxLease;
        if (request.kind == Request.Kind.RELEASE_LATER) {
            return ofDelay(request.nextDelay(refused.sentAt), limit);
        } else if (refused.lease > limit) {
            String what = refused.lease == Options.DEFAULT_LEASE ? "the default lease of" : "the lease of";
            return new LeaseTooLongException(what, refused.lease, limit);
        }
        return request.atLeast > limit ? new LeaseTooLongException("keeping the key for at least", request.atLeast, limit) : null;
    }

    /** Returns null if the delay is within the limit. */
    static LeaseTooLongException ofDelay(long delay, long limit) {
        return delay > limit ? new LeaseTooLongException("the delay of", delay, limit) : null;
    }

    /** Throws the exception unless it is null. */
    static void throwIfAny(LeaseTooLongException tooLong) {
        if (tooLong != null) {
            throw tooLong;
        }
    }

    /** Returns the server's limit. */
    public Duration maxLease() {
        return maxLease;
    }

    private static String seconds(long time) {
        return BigDecimal.valueOf(time / Limits.MILLISECOND, 3).stripTrailingZeros().toPlainString() + " s";
    }
}
