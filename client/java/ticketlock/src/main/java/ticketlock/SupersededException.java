package ticketlock;

/**
 * A later acquire with the same holder ID has taken over this call's position, or a release by that ID has ended its wait. Do not repeat
 * the call: two that did so would supersede each other for ever.
 */
public final class SupersededException extends LockException {
    private static final long serialVersionUID = 1L;

    SupersededException(Keys keys) {
        super("the wait for " + keys + " was superseded by a later acquire or a release with the same holder ID", null);
    }
}
