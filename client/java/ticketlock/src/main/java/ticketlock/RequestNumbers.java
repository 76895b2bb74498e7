package ticketlock;

import java.security.SecureRandom;

/**
 * Makes the numbers of a client's acquires. The loop's mutex guards it.
 *
 * <p>A server takes two acquires with one number for tries of the same one, and lets the later replace the grant of the earlier. Copies of
 * a JVM, such as those that SnapStart or CRaC restore from one snapshot, share all that is kept here. So a number also depends on the
 * server's nonce, which is new for each connection, and on both clocks, because copies also share a connection that was open at the
 * snapshot.
 */
final class RequestNumbers {
    /** An odd step visits all numbers before it repeats one. */
    private final long step;
    private long last;

    RequestNumbers() {
        SecureRandom random = new SecureRandom(); // ThreadLocalRandom is seeded from the time, which processes can share
        step = random.nextLong() | 1;
        last = random.nextLong();
    }

    /** Returns a number for the acquire whose first try this is. */
    long next(Call call) {
        last += step;
        // The rotation keeps a difference in one clock from cancelling that in the other.
        return last ^ call.connection.salt ^ call.sentAt ^ Long.rotateLeft(call.sentAtWall, Integer.SIZE);
    }
}
