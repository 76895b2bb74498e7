package ticketlock;

/** The secret has no right to lock one of the keys. */
public final class DeniedException extends LockException {
    private static final long serialVersionUID = 1L;

    DeniedException(Keys keys) {
        super("the secret has no right to lock " + keys, null);
    }
}
