package ticketlock;

/**
 * Measures how long the dials have computed for TLS before the client's first connection. A JVM loads and interprets that code at its
 * first handshake, which takes longer than the leader timeout if it has only a small share of a processor. The servers are not to blame
 * for that time, so the calls get it on top of their deadlines.
 *
 * <p>It stops at the first connection, so it never moves a deadline on which a lock depends. Any thread may use it.
 */
final class SetUpTime {
    private final Clock clock;
    // The monitor guards these.
    /** How many dials are computing. The time in which several do counts once. */
    private int computing;
    private long computingSince;
    private long sum;
    private boolean isOver;

    SetUpTime(Clock clock) {
        this.clock = clock;
    }

    /** The caller must not wait for a server until it has called pause. */
    synchronized void resume() {
        if (computing == 0) {
            computingSince = clock.now();
        }
        computing++;
    }

    synchronized void pause() {
        sum = total();
        computing--;
        computingSince = clock.now();
    }

    synchronized void stop() {
        sum = total();
        isOver = true;
    }

    /** Returns the time so far. It has a limit, so that calls still end if a trust manager hangs. */
    synchronized long total() {
        long running = computing > 0 && !isOver ? clock.now() - computingSince : 0;
        return Math.min(sum + running, Limits.SET_UP_TIME_MAX);
    }
}
