package ticketlock;

/** One try of a request: one frame on one connection. */
final class Call {
    final Request request;
    final Connection connection;
    // Both clocks are read before the frame can leave, because a lease counts from then.
    final long sentAt;
    final long sentAtWall;
    final long wait;
    /** How many connections had broken before this one could. */
    final long breaks;

    /** Whether the request has been given up, or has moved to another connection. */
    boolean abandoned;
    /** The next unanswered call whose answer will look the same. */
    Call next;

    Call(Request request, Connection connection, Clock clock, long breaks) {
        this.request = request;
        this.connection = connection;
        this.breaks = breaks;
        sentAtWall = clock.wall();
        sentAt = clock.now();
        wait = request.nextWait(connection.features, sentAt);
    }
}
