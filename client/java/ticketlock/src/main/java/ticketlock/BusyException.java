package ticketlock;

/** A quota or the server's limit on keys, waiters or requests is reached. */
public final class BusyException extends LockException {
    private static final long serialVersionUID = 1L;

    BusyException() {
        super("a quota or the server's limit on keys, waiters or requests is reached", null);
    }
}
