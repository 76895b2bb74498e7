package ticketlock.spring;

import java.util.concurrent.TimeUnit;
import java.util.concurrent.locks.Condition;
import java.util.concurrent.locks.Lock;
import org.apache.commons.logging.LogFactory;
import org.springframework.core.Ordered;
import org.springframework.transaction.IllegalTransactionStateException;
import org.springframework.transaction.support.TransactionSynchronization;
import org.springframework.transaction.support.TransactionSynchronizationManager;
import ticketlock.Held;
import ticketlock.LockLostException;
import ticketlock.LockRequest;
import ticketlock.LockView;
import ticketlock.ReadWriteLockView;

/**
 * A {@link LockView} whose last unlock inside a Spring transaction takes effect when that transaction ends. Otherwise the next holder
 * could read before this one has committed.
 *
 * <p>Until then, only that transaction may enter again. Another one on the same thread, as with {@code REQUIRES_NEW}, would not see its
 * writes, and gets an {@link IllegalTransactionStateException}. If the lock is lost before the commit, the transaction is rolled back
 * with a {@link LockLostException}.
 *
 * <p>Before the last unlock, any transaction of the thread may enter. Two that change the same row can then lose an update, unless both
 * call the {@link TransactionFence}, which refuses the inner one. A {@link TicketLock} method that itself has {@code REQUIRES_NEW} releases
 * when its own transaction ends.
 */
public final class TransactionalLock implements Lock {
    private final LockView view;
    /** The write lock if this is the read lock, and the other way round. */
    private final LockView sibling;
    private final boolean shared;
    private final boolean joins;

    /** Joins is false if the work under the lock suspends the transaction in which it is locked and unlocked. */
    TransactionalLock(LockRequest request, boolean shared, boolean joins) {
        ReadWriteLockView both = request.asReadWriteLock();
        view = shared ? both.readLock() : both.writeLock();
        sibling = shared ? both.writeLock() : both.readLock();
        this.shared = shared;
        this.joins = joins;
    }

    @Override
    public void lock() {
        refuseAnotherTransaction();
        view.lock();
    }

    @Override
    public void lockInterruptibly() throws InterruptedException {
        refuseAnotherTransaction();
        view.lockInterruptibly();
    }

    @Override
    public boolean tryLock() {
        refuseAnotherTransaction();
        return view.tryLock();
    }

    @Override
    public boolean tryLock(long time, TimeUnit unit) throws InterruptedException {
        refuseAnotherTransaction();
        return view.tryLock(time, unit);
    }

    private void refuseAnotherTransaction() {
        LateRelease late = lateRelease();
        if (late != null && (late.suspended || !joins)) {
            throw new IllegalTransactionStateException("the " + view + " is kept until an outer transaction of this thread has ended, so"
                    + " work outside that transaction, as with REQUIRES_NEW, must not enter it");
        }
    }

    @Override
    public void unlock() {
        Held held = held();
        boolean last = view.holdCount() + sibling.holdCount() == 1;
        if (last && joins && TransactionSynchronizationManager.isActualTransactionActive()
                && TransactionSynchronizationManager.isSynchronizationActive()) {
            new LateRelease(held).register();
        } else {
            view.unlock();
        }
    }

    /**
     * Returns this thread's grant, which has the fencing token.
     *
     * @throws IllegalMonitorStateException if this thread has not entered the lock, or has unlocked it
     */
    public Held held() {
        LateRelease late = lateRelease();
        if (late != null && late.isShared() == shared && view.holdCount() == 1) {
            throw new IllegalMonitorStateException("this thread has already unlocked the " + view);
        }
        return view.held();
    }

    /** Returns the release that waits for a transaction, or null. */
    private LateRelease lateRelease() {
        LockView entered = view.holdCount() > 0 ? view : sibling;
        return entered.holdCount() == 0 ? null : (LateRelease) TransactionSynchronizationManager.getResource(new Key(entered.held()));
    }

    /** Throws {@link UnsupportedOperationException}. */
    @Override
    public Condition newCondition() {
        return view.newCondition();
    }

    @Override
    public String toString() {
        return view.toString();
    }

    /** Finds a grant's late release among the resources of the thread. It stays there while its transaction is suspended. */
    private record Key(Held held) {
    }

    /** Stands for the thread's last entry until the transaction has ended. */
    private final class LateRelease implements TransactionSynchronization {
        private final Held held;
        private boolean suspended;
        private boolean released;

        LateRelease(Held held) {
            this.held = held;
        }

        void register() {
            TransactionSynchronizationManager.registerSynchronization(this);
            TransactionSynchronizationManager.bindResource(new Key(held), this);
        }

        boolean isShared() {
            return shared;
        }

        /** The application's own callbacks come later, since they may lock again in a transaction of their own. */
        @Override
        public int getOrder() {
            return Ordered.HIGHEST_PRECEDENCE;
        }

        @Override
        public void suspend() {
            suspended = true;
        }

        @Override
        public void resume() {
            suspended = false;
        }

        @Override
        public void beforeCommit(boolean readOnly) {
            if (!held.isValid()) { // check() alone would also throw at the time to stop, when a commit is still safe
                held.check();
            }
        }

        @Override
        public void afterCommit() {
            release();
        }

        @Override
        public void afterCompletion(int status) {
            release();
        }

        private void release() {
            if (released) {
                return;
            }
            released = true;
            TransactionSynchronizationManager.unbindResource(new Key(held));
            try {
                view.unlock();
            } catch (LockLostException e) { // the transaction's outcome stands, and a caller that got an error might repeat it
                LogFactory.getLog(TransactionalLock.class).warn("a transaction has ended, but " + e.getMessage());
            }
        }
    }
}
