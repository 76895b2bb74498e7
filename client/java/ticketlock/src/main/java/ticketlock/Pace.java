package ticketlock;

/**
 * How hard the search tries, which depends on who waits. The backlog has the pace of a lease without end.
 *
 * @param left what remains of the lease that ends first, of those that are being renewed in the background
 */
record Pace(boolean callerWaits, long left) {
    private static final long CALLER_PAUSE_MIN = 20 * Limits.MILLISECOND;
    private static final long CALLER_PAUSE_MAX = Limits.SECOND;
    private static final long CALLER_SECOND_DIAL = 2 * Limits.SECOND;
    private static final long PAUSE_MIN = 10 * Limits.MILLISECOND;
    private static final long PAUSE_MAX = 2 * Limits.SECOND;
    private static final long HEAD_START_MIN = 250 * Limits.MILLISECOND;
    private static final long HEAD_START_MAX = 3 * Limits.SECOND;
    private static final long SECOND_DIAL_MAX = 5 * Limits.SECOND;

    /** Returns the longest time from the beginning of one round to the next, when callers have waited for so many. */
    long pause(int callerRounds) {
        long pause = clamp(left / 10, PAUSE_MIN, PAUSE_MAX);
        if (!callerWaits) {
            return pause;
        }
        return callerRounds == 0 ? 0 : Math.min(pause, Math.min(CALLER_PAUSE_MIN << Math.min(callerRounds - 1, 10), CALLER_PAUSE_MAX));
    }

    /** Returns how long the search waits for a dial before it tries the next endpoint too. */
    long headStart() {
        return callerWaits ? HEAD_START_MIN : clamp(left / 3, HEAD_START_MIN, HEAD_START_MAX);
    }

    /** Returns how old a dial must be before its endpoint gets another. */
    long secondDial() {
        return clamp(left / 3, HEAD_START_MIN, callerWaits ? CALLER_SECOND_DIAL : SECOND_DIAL_MAX);
    }

    private static long clamp(long time, long min, long max) {
        return Math.min(Math.max(time, min), max);
    }
}
