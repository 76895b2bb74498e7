package ticketlock.spring;

import java.util.ArrayList;
import java.util.HashSet;
import java.util.LinkedHashMap;
import java.util.List;
import java.util.Map;
import java.util.Optional;
import java.util.Set;
import java.util.function.Supplier;
import org.apache.commons.logging.LogFactory;
import org.springframework.core.Ordered;
import org.springframework.transaction.TransactionManager;
import org.springframework.transaction.support.ResourceTransactionManager;
import org.springframework.transaction.support.TransactionSynchronization;
import org.springframework.transaction.support.TransactionSynchronizationManager;
import ticketlock.Held;
import ticketlock.LockLostException;

/**
 * A transaction of this thread, with the locks that must be valid at its commit and those that are released at its end.
 *
 * <p>Spring lets code add callbacks only to the innermost transaction, although one of another manager around it can still be written to.
 * So {@link TransactionWatcher} makes one of these when a transaction begins. For a manager that is not a bean, it is made on demand.
 */
final class OpenTransaction implements TransactionSynchronization {
    /** The outermost comes first. */
    private static final ThreadLocal<List<OpenTransaction>> OF_THREAD = new ThreadLocal<>();

    /** It is null if the manager is not watched. */
    private final TransactionManager manager;
    /** The connections and entity managers that the thread had when the transaction began, including those of outer ones. */
    private final List<Object> resources = List.copyOf(TransactionSynchronizationManager.getResourceMap().values());
    private final boolean readOnly = TransactionSynchronizationManager.isCurrentTransactionReadOnly();
    private final Set<Held> required = new HashSet<>();
    private final Set<Held> fenced = new HashSet<>();
    private final Map<Held, TransactionalLock> kept = new LinkedHashMap<>();
    /** The locks under which it has used the database, and that were released while it was open. */
    private final Set<Held> releasedEarly = new HashSet<>();
    /** It is null until a lock is acquired within the transaction. */
    private DatabaseUse use;
    /** The locked method whose own transaction this is, or null. */
    private CurrentLock owner;
    private boolean ended;
    /** What the releases have thrown, until it is reported. */
    private RuntimeException failure;

    private OpenTransaction(TransactionManager manager) {
        this.manager = manager;
    }

    /** Returns the transaction that Spring's callbacks now belong to, or null. The manager may be null. */
    static OpenTransaction innermost(TransactionManager manager) {
        if (!TransactionSynchronizationManager.isActualTransactionActive()
                || !TransactionSynchronizationManager.isSynchronizationActive()) {
            return null;
        }
        for (TransactionSynchronization callback : TransactionSynchronizationManager.getSynchronizations()) {
            if (callback instanceof OpenTransaction known) {
                return known.ended ? null : known;
            }
        }
        var transaction = new OpenTransaction(manager);
        TransactionSynchronizationManager.registerSynchronization(transaction);
        List<OpenTransaction> all = new ArrayList<>(all());
        all.add(transaction);
        OF_THREAD.set(all);
        return transaction;
    }

    private static List<OpenTransaction> all() {
        List<OpenTransaction> all = OF_THREAD.get();
        return all == null ? List.of() : all.stream().filter(transaction -> !transaction.ended).toList();
    }

    /** Returns the transactions that this thread can write to now, the outermost first. */
    private static List<OpenTransaction> active() {
        innermost(null);
        return all().stream().filter(OpenTransaction::isActive).toList();
    }

    /** A transaction of another manager suspends the callbacks of this one, but leaves its connection with the thread. */
    private boolean isActive() {
        boolean innermost = TransactionSynchronizationManager.isSynchronizationActive()
                && TransactionSynchronizationManager.getSynchronizations().contains(this);
        return innermost || manager instanceof ResourceTransactionManager known && uses(known.getResourceFactory());
    }

    private boolean uses(Object resourceFactory) {
        Object resource = TransactionSynchronizationManager.getResource(resourceFactory);
        return resources.stream().anyMatch(own -> own == resource);
    }

    /**
     * Keeps a lock until the active transaction of the work's own manager ends. If there is none, the work may have written to any, so the
     * lock is kept until the outermost ends. Returns false if no transaction is active.
     */
    static boolean keep(Held held, TransactionalLock lock, Supplier<TransactionManager> managerOfWork) {
        List<OpenTransaction> active = active();
        if (active.isEmpty()) {
            return false;
        }
        TransactionManager own = active.size() == 1 ? null : managerOfWork.get();
        int keeper = own == null ? 0 : Math.max(active.stream().map(transaction -> transaction.manager).toList().indexOf(own), 0);
        active.get(keeper).kept.put(held, lock);
        active.subList(keeper, active.size()).forEach(transaction -> transaction.required.add(held));
        return true;
    }

    /** Returns the lock whose last unlock of this grant waits for a transaction, or null. */
    static TransactionalLock keptLock(Held held) {
        return all().stream().filter(transaction -> transaction.kept.containsKey(held)).map(transaction -> transaction.kept.get(held))
                .findFirst().orElse(null);
    }

    /** Reports whether work under this grant is in a transaction that the thread has suspended, as with REQUIRES_NEW. */
    static boolean isSuspendedUnder(Held held) {
        return all().stream().anyMatch(transaction -> transaction.required.contains(held) && !transaction.isActive());
    }

    /** Notes that the transaction on this data source has passed the grant's fence, and so may commit even after a loss. */
    static void recordFence(Object dataSource, Held held) {
        active().stream().filter(transaction -> transaction.uses(dataSource)).findFirst()
                .or(() -> Optional.ofNullable(innermost(null))) // JTA gets its connections only after the transaction has begun
                .ifPresent(transaction -> transaction.fenced.add(held));
    }

    /**
     * Is the client's grant watcher. The client's own locks are released when the program says so, which may be before the commit.
     * Keeping them would make a program wait for itself that acquires the same key twice.
     */
    static Runnable watch(Held held) {
        List<Runnable> checks = active().stream().filter(transaction -> !transaction.readOnly).map(each -> each.watchUse(held)).toList();
        return checks.isEmpty() ? null : () -> checks.forEach(Runnable::run);
    }

    private Runnable watchUse(Held held) {
        if (use == null) {
            use = new DatabaseUse(resources);
        }
        long before = use.count();
        return () -> {
            List<OpenTransaction> open = all(); // the transaction may have ended, or be another thread's
            if (open.contains(this) && open.stream().noneMatch(each -> each.fenced.contains(held)) && use.count() > before) {
                releasedEarly.add(held);
            }
        };
    }

    /** Is for a lock that the starter has released, which has waited for the transaction that it belongs to. */
    static void excuseRelease(Held held) {
        all().forEach(transaction -> transaction.releasedEarly.remove(held));
    }

    /** Spring would not roll back after a TransactionException. */
    void refuseEarlyRelease() {
        if (!releasedEarly.isEmpty()) {
            throw new IllegalStateException("the " + releasedEarly.iterator().next() + " was released before the commit of a"
                    + " transaction that has used the database under it, so the next holder may have read outdated data; take the lock"
                    + " around the transaction, or with @TicketLock, which keeps it until the commit; if the transaction only reads,"
                    + " mark it readOnly");
        }
    }

    /** Makes this the own transaction of a locked method, which releases the lock itself. */
    void belongTo(CurrentLock call) {
        owner = call;
        required.add(call.grant());
    }

    boolean needsValidLocks() {
        return !fenced.containsAll(required);
    }

    /** Throws {@link LockLostException} if a lock has been lost, and the fence does not protect the commit. */
    void checkLocks() {
        for (Held held : required) {
            if (!fenced.contains(held) && held.remaining().isZero()) { // a commit is still safe after the time to stop
                held.check();
            }
        }
    }

    /** The application's own callbacks come later, since they may lock again in a transaction of their own. */
    @Override
    public int getOrder() {
        return Ordered.HIGHEST_PRECEDENCE;
    }

    /** For a watched manager, the check comes later: after the application's callbacks and a flush. */
    @Override
    public void beforeCommit(boolean isReadOnly) {
        if (manager == null) {
            refuseEarlyRelease();
            checkLocks();
        }
    }

    /** Spring skips the remaining callbacks once an afterCommit throws. One that is added this late comes after all others. */
    @Override
    public void beforeCompletion() {
        if (!kept.isEmpty()) {
            TransactionSynchronizationManager.registerSynchronization(new TransactionSynchronization() {
                @Override
                public void afterCommit() {
                    throwFailure();
                }
            });
        }
    }

    private void throwFailure() {
        RuntimeException thrown = failure;
        failure = null;
        if (thrown != null) {
            throw thrown;
        }
    }

    @Override
    public void afterCommit() {
        end(true);
    }

    @Override
    public void afterCompletion(int status) {
        end(status == STATUS_COMMITTED);
        if (failure != null) { // the transaction was rolled back, or the caller gets the exception of another callback
            LogFactory.getLog(TransactionalLock.class).warn("at the end of a transaction: " + failure.getMessage());
        }
    }

    private void end(boolean committed) {
        if (ended) {
            return;
        }
        ended = true;
        if (all().isEmpty()) {
            OF_THREAD.remove();
        }
        if (!readOnly) {
            Commits.recordEnd(committed);
        }
        if (owner != null && needsValidLocks()) {
            owner.forgetFencedCommit();
        }
        kept.forEach(this::release);
    }

    private void release(Held held, TransactionalLock lock) {
        try {
            lock.unlockNow(held);
        } catch (RuntimeException e) {
            if (e instanceof LockLostException && fenced.contains(held)) {
                LogFactory.getLog(TransactionalLock.class).warn("at the end of a fenced transaction: " + e.getMessage());
            } else if (failure == null) {
                failure = e;
            } else {
                failure.addSuppressed(e);
            }
        }
    }
}
