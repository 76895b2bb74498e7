package ticketlock;

import java.util.Optional;

/**
 * Says who held a key at one moment during a call of {@link Client#inspect}. It has no token.
 *
 * @param key the key for the name
 * @param holders how many hold it
 * @param waiters how many wait in its queue
 * @param holder one of the holders, or nothing if there is none
 */
public record Inspection(String key, int holders, int waiters, Optional<Holder> holder) {
    @Override
    public String toString() {
        return holder.map(Holder::toString).orElse(Quoting.quote(key) + " has no holder")
                + (waiters > 0 ? "; " + waiters + " waiting" : "");
    }
}
