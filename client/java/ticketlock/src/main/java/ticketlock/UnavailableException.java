package ticketlock;

/** No server answered in time. The message has the last failure of each. The cause, if there is one, is the latest of those. */
public final class UnavailableException extends LockException {
    private static final long serialVersionUID = 1L;

    UnavailableException(Throwable last) {
        this("no server answered: " + last.getMessage(), last);
    }

    UnavailableException(String message, Throwable cause) {
        super(message, cause);
    }
}
