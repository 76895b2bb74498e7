package ticketlock;

/**
 * The holder ID holds or waits for something other than what an acquire asks for, or a renewal or release has found several locks with
 * it. Nothing has changed, and repeating the call does not help.
 */
public final class HolderConflictException extends LockException {
    private static final long serialVersionUID = 1L;

    HolderConflictException(String message) {
        super(message, null);
    }
}
