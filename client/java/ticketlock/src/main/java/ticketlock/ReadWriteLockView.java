package ticketlock;

import java.util.concurrent.locks.ReadWriteLock;

/**
 * The read lock and the write lock of one name. Get it from {@link LockRequest#asReadWriteLock}.
 *
 * <p>A writer may take the read lock too. It then keeps its exclusive grant, and so keeps other readers out, until it has left both. A
 * thread that holds only the read lock gets an {@link IllegalStateException} from the write lock, since it would wait for itself.
 */
public final class ReadWriteLockView implements ReadWriteLock {
    private final LockView readLock;
    private final LockView writeLock;

    ReadWriteLockView(Router router, Options options) {
        readLock = new LockView(router, options, true);
        writeLock = new LockView(router, options, false);
    }

    @Override
    public LockView readLock() {
        return readLock;
    }

    /** Returns the same lock as {@link LockRequest#asLock}. */
    @Override
    public LockView writeLock() {
        return writeLock;
    }
}
