package ticketlock.spring;

import jakarta.persistence.EntityManager;
import java.util.List;
import java.util.Map;
import org.hibernate.engine.spi.SessionImplementor;
import org.springframework.orm.jpa.EntityManagerHolder;
import org.springframework.transaction.support.TransactionSynchronizationManager;
import org.springframework.util.ClassUtils;

/**
 * Brings the entities that this thread has loaded up to date. A flush would write stale values under a valid token, and clearing the
 * persistence context would detach the caller's entities, whose later changes would then be dropped.
 */
final class LoadedEntities {
    private static final boolean HAS_HIBERNATE = ClassUtils.isPresent("org.hibernate.Session", LoadedEntities.class.getClassLoader());

    private LoadedEntities() {
    }

    static void refresh(Object... named) {
        List<EntityManager> managers = TransactionSynchronizationManager.getResourceMap().values().stream()
                .filter(EntityManagerHolder.class::isInstance).map(holder -> ((EntityManagerHolder) holder).getEntityManager()).toList();
        for (Object entity : named) {
            if (entity == null || managers.stream().noneMatch(manager -> manager.contains(entity))) {
                throw new IllegalArgumentException("the fence can refresh only a managed entity");
            }
        }
        managers.forEach(LoadedEntities::refreshAll);
    }

    private static void refreshAll(EntityManager manager) {
        if (!HAS_HIBERNATE) {
            throw new IllegalStateException("the fence needs Hibernate, because JPA has no way to list the loaded entities");
        }
        SessionImplementor session = manager.unwrap(SessionImplementor.class);
        if (session.isDirty()) {
            throw new IllegalStateException("the fence must come first, but an entity has changes that are not flushed; they may rest on"
                    + " what was read before the lock");
        }
        for (Map.Entry<Object, ?> loaded : session.getPersistenceContext().reentrantSafeEntityEntries().clone()) {
            if (manager.contains(loaded.getKey())) {
                manager.refresh(loaded.getKey());
            }
        }
    }
}
