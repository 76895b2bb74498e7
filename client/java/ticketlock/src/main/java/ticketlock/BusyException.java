package ticketlock;

/** The server has reached its limit on keys or waiters. */
public final class BusyException extends LockException {
    private static final long serialVersionUID = 1L;

    BusyException() {
        super("the server has reached its limit on keys or waiters", null);
    }
}
