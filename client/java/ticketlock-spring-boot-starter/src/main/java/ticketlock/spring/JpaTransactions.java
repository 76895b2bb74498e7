package ticketlock.spring;

import jakarta.persistence.EntityTransaction;
import java.util.function.Consumer;
import javax.sql.DataSource;
import org.springframework.orm.jpa.EntityManagerFactoryInfo;
import org.springframework.orm.jpa.EntityManagerHolder;
import org.springframework.transaction.support.TransactionSynchronizationManager;

/** What the fence needs of this thread's JPA transactions. It is a class of its own, because an application may have no JPA. */
final class JpaTransactions {
    private JpaTransactions() {
    }

    /** Spring tells Hibernate to hold its connection until the session is closed, but an application can choose otherwise. */
    static boolean commitReleasesConnection() {
        for (Object resource : TransactionSynchronizationManager.getResourceMap().values()) {
            if (resource instanceof EntityManagerHolder holder) {
                Object mode = holder.getEntityManager().getEntityManagerFactory().getProperties().get("hibernate.connection.handling_mode");
                if (!String.valueOf(mode).endsWith("_AND_HOLD")) {
                    return true;
                }
            }
        }
        return false;
    }

    static void rollBack(DataSource dataSource) {
        ifActive(dataSource, EntityTransaction::rollback);
    }

    static void setRollbackOnly(DataSource dataSource) {
        ifActive(dataSource, EntityTransaction::setRollbackOnly);
    }

    /** Acts on the transaction of the entity manager that works on this data source, if there is one. */
    private static void ifActive(DataSource dataSource, Consumer<EntityTransaction> action) {
        TransactionSynchronizationManager.getResourceMap().forEach((factory, resource) -> {
            if (factory instanceof EntityManagerFactoryInfo info && info.getDataSource() == dataSource
                    && resource instanceof EntityManagerHolder holder && holder.getEntityManager().getTransaction().isActive()) {
                action.accept(holder.getEntityManager().getTransaction());
            }
        });
    }
}
