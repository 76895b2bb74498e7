package ticketlock;

/** No server answered in time. The cause, if there is one, is the last failure. */
public final class UnavailableException extends LockException {
    private static final long serialVersionUID = 1L;

    UnavailableException(Throwable last) {
        super(last == null ? "no server answered" : "no server answered: " + last.getMessage(), last);
    }
}
