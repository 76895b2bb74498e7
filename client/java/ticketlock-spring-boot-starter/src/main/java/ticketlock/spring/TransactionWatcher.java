package ticketlock.spring;

import java.util.ArrayList;
import org.springframework.beans.factory.config.BeanPostProcessor;
import org.springframework.core.PriorityOrdered;
import org.springframework.transaction.TransactionExecution;
import org.springframework.transaction.TransactionExecutionListener;
import org.springframework.transaction.TransactionStatus;
import org.springframework.transaction.support.AbstractPlatformTransactionManager;

/** Listens to each transaction manager, to learn when a transaction begins and to check its locks at the last moment before the commit. */
final class TransactionWatcher implements BeanPostProcessor, PriorityOrdered {
    /** Being a PriorityOrdered, this also sees a manager that another post-processor depends on. */
    @Override
    public int getOrder() {
        return LOWEST_PRECEDENCE;
    }

    @Override
    public Object postProcessBeforeInitialization(Object bean, String name) {
        if (bean instanceof AbstractPlatformTransactionManager manager) {
            var listeners = new ArrayList<>(manager.getTransactionExecutionListeners()); // the application's list may be immutable
            listeners.add(new Listener(manager));
            manager.setTransactionExecutionListeners(listeners);
        }
        return bean;
    }

    private record Listener(AbstractPlatformTransactionManager manager) implements TransactionExecutionListener {
        @Override
        public void afterBegin(TransactionExecution execution, Throwable failure) {
            OpenTransaction transaction = failure == null ? transactionOf(execution) : null;
            CurrentLock call = CurrentLock.ofMethod(execution.getTransactionName());
            if (transaction != null && call != null && !execution.isReadOnly()) {
                transaction.belongTo(call);
            }
        }

        @Override
        public void beforeCommit(TransactionExecution execution) {
            OpenTransaction transaction = transactionOf(execution);
            if (transaction == null || execution.isRollbackOnly()) {
                return;
            }
            transaction.refuseEarlyRelease();
            if (!transaction.needsValidLocks()) {
                return;
            }
            if (Libraries.HAS_JPA && execution instanceof TransactionStatus status) {
                JpaFlush.beforeCommit(manager, status); // it may wait for a row for longer than the lock lasts
            }
            transaction.checkLocks();
        }

        @Override
        public void afterCommit(TransactionExecution execution, Throwable failure) {
            recordEnd(execution, failure == null);
        }

        @Override
        public void afterRollback(TransactionExecution execution, Throwable failure) {
            recordEnd(execution, false);
        }

        /** The transaction's callbacks may have run transactions of their own, whose outcome is not that of the work. */
        private static void recordEnd(TransactionExecution execution, boolean committed) {
            if (execution.isNewTransaction() && !execution.isReadOnly()) {
                Commits.recordEnd(committed);
            }
        }

        /** Returns null for a savepoint, and if the manager has turned Spring's callbacks off. */
        private OpenTransaction transactionOf(TransactionExecution execution) {
            return execution.isNewTransaction() ? OpenTransaction.innermost(manager) : null;
        }
    }
}
