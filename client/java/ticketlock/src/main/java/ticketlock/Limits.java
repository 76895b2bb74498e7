package ticketlock;

import java.time.Duration;

/** The client's time limits, in nanoseconds. Those that all clients share are in {@link Timers}. */
final class Limits {
    static final long MILLISECOND = 1_000_000;
    static final long SECOND = 1000 * MILLISECOND;
    /** The wait of an acquire that only an interrupt ends. It is small enough to be added to any time. */
    static final long FOREVER = Duration.ofDays(100 * 365).toNanos();

    static final long LEASE_MIN = 50 * MILLISECOND;
    static final long LEASE_MAX = 0xFFFF_FFFFL * MILLISECOND;

    /** How long the answers may take that are under way when the client is closed. */
    static final long LINGER_TIME = 2 * SECOND;
    /** How often the client asks for a thread again while the process can start none. */
    static final long THREAD_RETRY_EVERY = 100 * MILLISECOND;

    /** The most that loading TLS can add to the deadline of a call. */
    static final long SET_UP_TIME_MAX = 60 * SECOND;

    /** How long the client waits for a warning to be written. */
    static final long LOG_FLUSH_TIME = 200 * MILLISECOND;

    /** Each of two clocks may drift by one part in this many. */
    private static final long DRIFT = 1000;

    private Limits() {
    }

    /** Returns the part of a lease that the drift of two clocks cannot take away. */
    static long guaranteedPart(long lease) {
        return lease - (2 * lease + DRIFT) / (DRIFT + 1);
    }

    static long roundUp(long time, long unit) {
        return (time + unit - 1) / unit * unit;
    }

    /** Checks that an argument is from min to LEASE_MAX, and rounds it up to a millisecond. */
    static long checked(String name, Duration value, long min) {
        if (value.compareTo(Duration.ofNanos(min)) < 0 || value.compareTo(Duration.ofNanos(LEASE_MAX)) > 0) {
            throw new IllegalArgumentException(name + " must be from " + min / MILLISECOND + " ms to 49 days, but is " + value);
        }
        return roundUp(value.toNanos(), MILLISECOND);
    }
}
