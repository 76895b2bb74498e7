package ticketlock.spring;

import java.util.function.BooleanSupplier;
import ticketlock.Held;
import ticketlock.LockLostException;

/**
 * Says for how long after a call of {@link TransactionFence#fence()} a lookup refreshes a versioned entity: until the locked method
 * returns, or the program unlocks. Later code knows nothing of the fence, and relies on the version that it has read.
 */
final class LookupPeriod {
    private LookupPeriod() {
    }

    /** Returns a test of whether the period that begins now still lasts. */
    static BooleanSupplier under(Held held, BooleanSupplier transactionIsOpen) {
        CurrentLock call = CurrentLock.innermostWith(held);
        if (call != null) {
            return call::isRunning;
        }
        return () -> isStillLocked(held, transactionIsOpen);
    }

    private static boolean isStillLocked(Held held, BooleanSupplier transactionIsOpen) {
        if (TransactionalLock.isKeptOnlyForTransaction(held)) {
            return false;
        }
        try {
            held.check();
            return true;
        } catch (LockLostException e) {
            // A fenced transaction may go on after a loss. A lost grant does not show whether the program has released it since.
            return e.reason() != LockLostException.Reason.RELEASED && transactionIsOpen.getAsBoolean();
        }
    }
}
