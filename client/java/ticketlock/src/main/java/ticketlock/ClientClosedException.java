package ticketlock;

/** The client was closed before or during the call. */
public final class ClientClosedException extends LockException {
    private static final long serialVersionUID = 1L;

    ClientClosedException() {
        super("the client is closed", null);
    }
}
