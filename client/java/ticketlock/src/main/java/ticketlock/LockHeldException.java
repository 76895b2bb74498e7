package ticketlock;

import java.util.Optional;

/** The key stayed held for the whole wait. After a single try that is an ordinary answer, which is not worth a stack trace. */
public final class LockHeldException extends LockException {
    private static final long serialVersionUID = 1L;

    private final Holder holder;

    /** Either the message or the holder is null. */
    LockHeldException(String message, Holder holder, boolean hasStackTrace) {
        super(message, hasStackTrace);
        this.holder = holder;
    }

    @Override
    public String getMessage() {
        return holder == null ? super.getMessage() : holder.toString(); // most callers never ask
    }

    /** Returns who was in the way. It is empty if only earlier waiters were. */
    public Optional<Holder> holder() {
        return Optional.ofNullable(holder);
    }
}
