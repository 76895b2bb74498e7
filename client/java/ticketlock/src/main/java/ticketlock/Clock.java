package ticketlock;

import java.math.BigDecimal;

/**
 * The two clocks of a client, in nanoseconds. Tests replace them.
 *
 * <p>Java has no monotonic clock that goes on while the machine is suspended, as leases do. So a lock has a deadline on each.
 */
class Clock {
    private final long origin = System.nanoTime();

    /** Returns the monotonic time, which is never negative. */
    long now() {
        return System.nanoTime() - origin;
    }

    long wall() {
        return System.currentTimeMillis() * Limits.MILLISECOND;
    }

    static String describe(long millis) {
        return BigDecimal.valueOf(millis, 3).stripTrailingZeros().toPlainString() + " s";
    }
}
