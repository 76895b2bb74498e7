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
import org.springframework.transaction.support.TransactionSynchronization;
import org.springframework.transaction.support.TransactionSynchronizationManager;
import org.springframework.util.ClassUtils;

/** Sends the changes that JPA would send during the commit. It writes nothing else, and fails as the commit would. */
final class JpaFlush {
    /** It is not among the {@link Libraries}, because asking loads the class, and a claim must load nothing of Hibernate. */
    static final boolean HAS_HIBERNATE = ClassUtils.isPresent("org.hibernate.Session", JpaFlush.class.getClassLoader());

    private JpaFlush() {
    }

    static void beforeCommit(TransactionManager manager, TransactionStatus status) {
        if (manager instanceof JpaTransactionManager jpa && !status.isReadOnly()
                && TransactionSynchronizationManager.getResource(jpa.getResourceFactory()) instanceof EntityManagerHolder holder) {
            EntityManager entities = holder.getEntityManager();
            if (HAS_HIBERNATE && entities.getDelegate() instanceof Session session) {
                flushInsteadOfTheCommit(status, entities, session);
            } else {
                flush(status, entities);
            }
        }
    }

    /** A second flush would write an entity again if Hibernate always finds it dirty, as with a converted class that lacks equals(). */
    private static void flushInsteadOfTheCommit(TransactionStatus status, EntityManager entities, Session session) {
        FlushMode mode = session.getHibernateFlushMode();
        if (mode == FlushMode.MANUAL) {
            return;
        }
        flush(status, entities);
        session.setHibernateFlushMode(FlushMode.MANUAL);
        TransactionSynchronizationManager.registerSynchronization(new TransactionSynchronization() {
            @Override
            public void afterCompletion(int outcome) {
                if (session.isOpen()) { // with open-in-view, it serves later transactions
                    session.setHibernateFlushMode(mode);
                }
            }
        });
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
