package ticketlock;

import java.sql.SQLException;

/**
 * The database has refused a stale token, because a newer holder has claimed the key. The transaction can no longer commit. To try again,
 * acquire the lock again and read again.
 */
public final class FencedOffException extends LockException {
    private static final long serialVersionUID = 1L;

    /** Makes the exception for a fence that has called the database itself, and got this refusal. */
    public FencedOffException(Held held, SQLException refusal) {
        this(String.valueOf(held), refusal);
    }

    FencedOffException(String lock, SQLException refusal) {
        super("the " + lock + " is fenced off: a newer holder has claimed it in the database", refusal);
    }
}
