package ticketlock.spring;

import jakarta.persistence.EntityManager;
import jakarta.persistence.RollbackException;
import org.hibernate.FlushMode;
import org.hibernate.Session;
import org.springframework.dao.DataAccessException;
import org.springframework.orm.jpa.EntityManagerHolder;
import org.springframework.orm.jpa.JpaTransactionManager;
import org.springframework.transaction.TransactionManager;
import org.springframework.transaction.TransactionStatus;
import org.springframework.transaction.TransactionSystemException;
import org.springframework.transaction.support.TransactionSynchronizationManager;
import org.springframework.util.ClassUtils;

/** Sends the changes that JPA would send during the commit. It writes nothing else, and fails as the commit would. */
final class JpaFlush {
    private static final boolean HAS_HIBERNATE = ClassUtils.isPresent("org.hibernate.Session", JpaFlush.class.getClassLoader());

    private JpaFlush() {
    }

    static void beforeCommit(TransactionManager manager, TransactionStatus status) {
        if (manager instanceof JpaTransactionManager jpa && !status.isReadOnly()
                && TransactionSynchronizationManager.getResource(jpa.getResourceFactory()) instanceof EntityManagerHolder holder
                && !flushesOnlyOnRequest(holder.getEntityManager())) {
            flush(status, holder.getEntityManager());
        }
    }

    private static boolean flushesOnlyOnRequest(EntityManager entities) {
        return HAS_HIBERNATE && entities.getDelegate() instanceof Session session && session.getHibernateFlushMode() == FlushMode.MANUAL;
    }

    private static void flush(TransactionStatus status, EntityManager entities) {
        try {
            status.flush();
        } catch (DataAccessException e) {
            throw e;
        } catch (RuntimeException e) { // such as a failed validation, which applications expect inside these two exceptions
            try {
                entities.getTransaction().rollback(); // Spring does not roll back after a TransactionException
            } catch (RuntimeException broken) {
                e.addSuppressed(broken);
            }
            throw new TransactionSystemException("Could not commit JPA transaction", new RollbackException("the flush has failed", e));
        }
    }
}
