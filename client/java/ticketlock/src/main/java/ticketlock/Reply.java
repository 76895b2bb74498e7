package ticketlock;

/**
 * One frame from a server.
 *
 * @param id the request number or token by which it names its request
 * @param token the token of a grant
 * @param text the key, address or reason
 * @param obstacle why an acquire was refused, or the state of an inspected key
 * @param holder who was in its way or holds the key, or null
 * @param waiters how many wait for an inspected key
 * @param remainingMillis the rest of the holder's lease, or of the waiting period
 */
record Reply(char op, long id, long token, String text, int obstacle, Holder holder, int waiters, long remainingMillis) {
    static final char ACQUIRED = 'A';
    static final char TIMED_OUT = 'T';
    static final char REFUSED = 'H';
    static final char INSPECTED = 'I';
    static final char BUSY = 'B';
    static final char RELEASED = 'R';
    static final char NOT_HELD = 'N';
    static final char RENEWED = 'K';
    static final char WITHDRAWN = 'W';
    static final char MOVED = 'M';
    static final char LEADER = 'L';
    static final char ERROR = 'E';

    static final int OBSTACLE_HELD = 1;
    static final int OBSTACLE_DONE = 2;
    static final int OBSTACLE_RESERVED = 3;
    static final int OBSTACLE_DENIED = 4;
    static final int OBSTACLE_WAITING_PERIOD = 5;

    /** Returns the place that a grant names after its key, or 0. */
    int place() {
        int space = text.indexOf(' ');
        return space < 0 ? 0 : Integer.parseInt(text, space + 1, text.length(), 10);
    }

    /** Reports whether this is a possible answer to that kind of request. */
    boolean answers(Request.Kind kind) {
        return switch (kind) {
            case ACQUIRE -> op == ACQUIRED || op == TIMED_OUT || op == REFUSED || op == BUSY;
            case RENEW -> op == RENEWED || op == NOT_HELD;
            case RELEASE, RELEASE_LATER, PROBE, PING -> op == RELEASED || op == NOT_HELD;
            case WITHDRAW -> op == WITHDRAWN;
            case INSPECT -> op == INSPECTED;
        };
    }
}
