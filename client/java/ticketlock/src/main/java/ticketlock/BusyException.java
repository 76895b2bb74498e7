package ticketlock;

/** A quota or the server's limit on keys, waiters, requests or watches is reached. */
public final class BusyException extends LockException {
    private static final long serialVersionUID = 1L;

    BusyException() {
        this("a quota or the server's limit on keys, waiters or requests is reached");
    }

    BusyException(String message) {
        super(message, null);
    }
}
