package ticketlock;

/**
 * How hard the search tries, which depends on who waits. The backlog has the pace of a lease without end.
 *
 * @param left what remains of the lease that ends first, of those that are being renewed in the background
 */
record Pace(boolean callerWaits, long left) {
    /** Returns the longest time from the beginning of one round to the next, when callers have waited for so many. */
    long pause(int callerRounds) {
        long pause = clamp(left / 10, Timers.PAUSE_MIN, Timers.PATIENT_PAUSE_MAX);
        if (!callerWaits) {
            return pause;
        }
        if (callerRounds == 0) {
            return 0;
        }
        return Math.min(pause, Math.min(Timers.BACKOFF_MIN << Math.min(callerRounds - 1, 10), Timers.BACKOFF_MAX));
    }

    /** Returns how long the search waits for a dial before it tries the next endpoint too. */
    long headStart() {
        return callerWaits ? Timers.DIAL_HEAD_START : clamp(left / 3, Timers.DIAL_HEAD_START, Timers.PATIENT_HEAD_START_MAX);
    }

    /** Returns how old a dial must be before its endpoint gets another. */
    long secondDial() {
        return clamp(left / 3, Timers.DIAL_HEAD_START, callerWaits ? Timers.SECOND_DIAL_TIME : Timers.PATIENT_SECOND_DIAL_MAX);
    }

    private static long clamp(long time, long min, long max) {
        return Math.min(Math.max(time, min), max);
    }
}
