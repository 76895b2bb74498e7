package ticketlock;

import java.io.Serializable;
import java.time.Duration;

/**
 * Describes one holder of a key that could not be acquired, or that was inspected.
 *
 * @param key the key that was in the way; for a set, not always the first
 * @param holders how many hold that key
 * @param note the holder's note, which may be empty
 * @param address the address of its connection, which may be empty
 * @param heldFor the time since its grant
 * @param remaining the rest of its lease, which it may renew unless it is done
 * @param done whether its work is over, and it has released the lock with a delay
 */
public record Holder(String key, int holders, String note, String address, Duration heldFor, Duration remaining, boolean done)
        implements Serializable {

    @Override
    public String toString() {
        return Quoting.quote(key) + " has been held for " + Clock.describe(heldFor.toMillis())
                + (note.isEmpty() ? "" : " by " + Quoting.quote(note))
                + (address.isEmpty() ? "" : " from " + address)
                + (holders > 1 ? " (one of " + holders + " holders)" : "")
                + (done ? "; that holder is done, and its lock ends in " + Clock.describe(remaining.toMillis()) : "");
    }
}
