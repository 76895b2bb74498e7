package ticketlock;

import java.util.Optional;

/** The key stayed held for the whole wait, or the servers are in their waiting period, in which they grant no lock. */
public final class LockHeldException extends LockException {
    private static final long serialVersionUID = 1L;

    private final Holder holder;

    LockHeldException(String message, Holder holder) {
        super(message, null);
        this.holder = holder;
    }

    static LockHeldException waitingPeriod(long remainingMillis) {
        return new LockHeldException("the servers are in a waiting period, and grant no lock for another "
                + Clock.describe(remainingMillis) + ", so that any earlier lease can end", null);
    }

    /** Returns who was in the way. It is empty if only earlier waiters were, or in a waiting period. */
    public Optional<Holder> holder() {
        return Optional.ofNullable(holder);
    }
}
