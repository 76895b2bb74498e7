package ticketlock;

import java.security.SecureRandom;
import java.util.concurrent.atomic.AtomicLong;

/**
 * Makes the numbers of acquires. Two processes must never use the same one, or one would take over the other's grant. ThreadLocalRandom
 * is seeded from the time, which processes that start together can share.
 */
final class RequestNumbers {
    /** An odd step visits all numbers before it repeats one. */
    private static final long STEP;
    private static final AtomicLong LAST;

    static {
        SecureRandom random = new SecureRandom();
        STEP = random.nextLong() | 1;
        LAST = new AtomicLong(random.nextLong());
    }

    private RequestNumbers() {
    }

    static long next() {
        return LAST.addAndGet(STEP);
    }
}
