package ticketlock;

import java.util.Optional;

/**
 * Says what a {@link Watch} knows of a key. It can be out of date when you read it, so it is no permission to work.
 *
 * @param holder the newest of the holders, or nothing if none is known
 * @param holders how many hold the key
 * @param done whether the work of that holder is over, and it has released the lock with a delay
 * @param waitingPeriod whether the servers may have forgotten locks, so that a holder which they do not know may be at work
 * @param contactLost why the state is unknown, in which case the other components are empty. It is an {@link UnavailableException}, or a
 *     {@link BusyException} if the server has no room for the watch
 */
public record KeyState(Optional<KeyState.Holder> holder, int holders, boolean done, boolean waitingPeriod,
        Optional<LockException> contactLost) {

    /**
     * Describes the newest holder of a watched key.
     *
     * @param token its fencing token
     * @param note its {@linkplain LockRequest#note note}, which may be empty
     * @param address the address of its connection, which may be empty
     */
    public record Holder(long token, String note, String address) {
        @Override
        public String toString() {
            return "token " + Long.toUnsignedString(token) + (note.isEmpty() ? "" : " of " + Quoting.quote(note))
                    + (address.isEmpty() ? "" : " from " + address);
        }
    }

    /** Reports whether the key is known to have no holder. That is not so in a waiting period, or while contact is lost. */
    public boolean isFree() {
        return holder.isEmpty() && !waitingPeriod && contactLost.isEmpty();
    }

    @Override
    public String toString() {
        if (contactLost.isPresent()) {
            return "contact lost: " + contactLost.get().getMessage();
        }
        return holder.map(newest -> "held under " + newest).orElse(waitingPeriod ? "no known holder" : "free")
                + (holders > 1 ? " (the newest of " + holders + " holders)" : "")
                + (done ? ", which is done" : "")
                + (waitingPeriod ? ", in a waiting period" : "");
    }
}
