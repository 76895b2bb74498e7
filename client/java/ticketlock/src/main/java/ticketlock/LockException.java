package ticketlock;

/** The base of this package's exceptions. It is thrown by itself only if the other end does not follow the protocol. */
public class LockException extends RuntimeException {
    private static final long serialVersionUID = 1L;

    LockException(String message, Throwable cause) {
        super(message, cause);
    }

    LockException(String message, boolean hasStackTrace) {
        super(message, null, true, hasStackTrace);
    }

    static LockException protocol(String what) {
        return new LockException("protocol error: " + what, null);
    }
}
