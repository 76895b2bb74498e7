package ticketlock;

import java.time.Duration;
import java.util.List;

/**
 * Says what a holder ID held when {@link LockRequest#acquireAs} or {@link Client#renewAs(String, String, Duration)} returned. It is only a
 * value: nothing renews the lock, and nothing tells you when it ends.
 */
public final class Receipt {
    private final long token;
    private final Keys keys;
    private final int place;
    private final int limit;
    private final Duration remaining;
    private final boolean enteredAgain;

    Receipt(Reply reply, Keys keys, int limit, Duration remaining, boolean enteredAgain) {
        token = reply.token();
        place = reply.receiptPlace();
        this.keys = keys;
        this.limit = limit;
        this.remaining = remaining;
        this.enteredAgain = enteredAgain;
    }

    /** Returns the fencing token. Each acquire gets a new one, and the one before then no longer renews or releases the lock. */
    public long token() {
        return token;
    }

    /** Returns all {@linkplain Client#keyFor keys} of the lock, in byte order. */
    public List<String> keys() {
        return keys.names();
    }

    /** Returns the caller's own name for each of {@link #keys}. A key that the caller has not named is its own name. */
    public List<String> names() {
        return keys.givenNames();
    }

    /** Returns the place in a semaphore, which no other holder of the key has. It is -1 unless the lock has one key and a limit above 1. */
    public int place() {
        return place;
    }

    /**
     * Returns how long the lock was guaranteed to last when the call returned, unless somebody releases it. It does not count down. It can
     * be more than the lease of that call, because no call shortens a lease.
     */
    public Duration remaining() {
        return remaining;
    }

    /** Reports whether another call with this ID has got or renewed the lock too. It is false in the receipt of a renewal. */
    public boolean enteredAgain() {
        return enteredAgain;
    }

    /** Returns the limit that the fence goes by, or 0 for a shared lock. */
    int limit() {
        return limit;
    }

    @Override
    public String toString() {
        return "lock on " + keys + " with token " + token;
    }
}
