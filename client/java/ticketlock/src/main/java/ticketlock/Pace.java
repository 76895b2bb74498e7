package ticketlock;

/**
 * How hard the search tries, which depends on who waits. The backlog has the pace of a lease without end.
 *
 * <p>A dial that has connected may wait behind the handshakes of a whole fleet, and more dials would slow them all. So renewals
 * wait for it as long as their leases allow.
 *
 * @param left what remains of the lease that ends first, of those that are being renewed in the background
 */
record Pace(boolean callerWaits, boolean onlyRenewals, long left) {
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
    long headStart(boolean awaitsHandshake) {
        if (callerWaits) {
            return Timers.DIAL_HEAD_START;
        }
        return thirdOfLeft(awaitsHandshake && onlyRenewals ? Timers.DIAL_LIMIT : Timers.PATIENT_HEAD_START_MAX);
    }

    /** Returns how old a dial must be before its endpoint gets another. */
    long secondDial(boolean awaitsHandshake) {
        if (callerWaits) {
            return thirdOfLeft(Timers.SECOND_DIAL_TIME);
        }
        return thirdOfLeft(awaitsHandshake && onlyRenewals ? Timers.DIAL_LIMIT : Timers.PATIENT_SECOND_DIAL_MAX);
    }

    private long thirdOfLeft(long max) {
        return clamp(left / 3, Timers.DIAL_HEAD_START, max);
    }

    private static long clamp(long time, long min, long max) {
        return Math.min(Math.max(time, min), max);
    }
}
