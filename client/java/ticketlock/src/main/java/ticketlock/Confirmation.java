package ticketlock;

/**
 * Makes up for the time that the wait has taken from the deadline of a fixed lease.
 *
 * <p>The client must count a lease from when it sent the acquire, while the server counts from the grant. A renewal before the caller
 * gets the lock would keep all other waiters waiting for a further round trip. So only a lock that is still held at half its lease gets a
 * renewal, the confirmation, which asks for the rest.
 *
 * @param arrivedAt when the grant arrived, by the monotonic clock
 * @param arrivedAtWall the same by the wall clock, which counts a suspend
 */
record Confirmation(Options options, long arrivedAt, long arrivedAtWall) {
    /**
     * Returns the wait above which a grant with this lease is renewed before its caller gets it. With a time to stop, the work may have
     * only a small part of the lease, and a confirmation must fit in before that ends.
     */
    static long longWait(Options options, long lease) {
        return Math.min(lease / 10, workTime(options, lease) / 4);
    }

    private static long workTime(Options options, long lease) {
        return lease - options.stopBefore(lease);
    }

    /** Returns how long it is until the confirmation is due, which may be negative. */
    long dueIn(long now, long wall) {
        return workTime(options, options.lease) / 2 - age(now, wall);
    }

    /** Returns the lease for a try that is sent at this time. An outage must not lengthen the lease. */
    long rest(long now, long wall) {
        return options.lease - age(now, wall);
    }

    /** Reports whether this renewal, once answered, gives the lock all the time that it would have had without the wait. */
    boolean isCoveredBy(Call renewal) {
        return renewal.lease >= rest(renewal.sentAt, renewal.sentAtWall);
    }

    private long age(long now, long wall) {
        return Math.max(now - arrivedAt, wall - arrivedAtWall);
    }
}
