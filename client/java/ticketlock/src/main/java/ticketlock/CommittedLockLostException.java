package ticketlock;

/**
 * A transaction has been committed under a lock, and releasing the lock has then shown that it was lost. The work is done, so do not
 * repeat it. It may have overlapped with that of the next holder, which only the fence prevents. The Spring Boot starter throws this.
 */
public final class CommittedLockLostException extends LockLostException {
    private static final long serialVersionUID = 1L;

    /** Makes the exception for a loss that the release has reported. It has the same reason and the same cause. */
    public CommittedLockLostException(LockLostException loss) {
        super("the transaction has committed, so do not repeat it, but " + loss.getMessage(), loss);
    }
}
