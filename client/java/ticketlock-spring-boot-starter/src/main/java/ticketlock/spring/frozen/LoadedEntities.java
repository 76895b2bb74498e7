package ticketlock.spring.frozen;

import jakarta.persistence.EntityManager;
import java.util.List;
import java.util.function.BooleanSupplier;
import org.springframework.orm.jpa.EntityManagerHolder;
import org.springframework.transaction.support.TransactionSynchronizationManager;
import org.springframework.util.ClassUtils;

/**
 * Brings the entities that this thread has loaded up to date. A flush would write stale values under a valid token, and clearing the
 * persistence context would detach the caller's entities, whose later changes would then be dropped.
 *
 * <p>{@code SessionRefresh} has the rules. This class names no type of Hibernate, so that it can report when that is missing. It is
 * public only because the fence is in another package, and applications must not call it.
 */
public final class LoadedEntities {
    private static final boolean HAS_HIBERNATE = ClassUtils.isPresent("org.hibernate.Session", LoadedEntities.class.getClassLoader());

    private LoadedEntities() {
    }

    /** Refreshes the entities of each EntityManager of this thread, and the named ones even if their versions have changed. */
    public static void refresh(Object... named) {
        try {
            refreshSessions(named);
        } catch (LinkageError e) {
            HibernateCheck.requireUsable(); // its message says what to do
            throw e;
        }
    }

    private static void refreshSessions(Object[] named) {
        List<SessionRefresh> sessions = sessionsOfThread();
        for (Object entity : named) {
            if (sessions.stream().noneMatch(session -> session.manages(entity))) {
                throw new IllegalArgumentException("the fence can refresh only a managed entity, and not "
                        + (entity == null ? "null" : "this " + entity.getClass().getName())
                        + "; if it is a detached entity, look it up again after the fence");
            }
        }
        sessions.forEach(session -> session.atFence(named));
    }

    /** Lets a lookup refresh the versioned entities that are outdated now, for as long as the period reports that it lasts. */
    public static void refreshAtLookupsDuring(BooleanSupplier period) {
        sessionsOfThread().forEach(session -> session.refreshAtLookupsDuring(period));
    }

    private static List<SessionRefresh> sessionsOfThread() {
        List<EntityManager> managers = TransactionSynchronizationManager.getResourceMap().values().stream()
                .filter(EntityManagerHolder.class::isInstance).map(holder -> ((EntityManagerHolder) holder).getEntityManager()).toList();
        if (managers.isEmpty()) {
            return List.of();
        }
        if (!HAS_HIBERNATE) {
            throw new IllegalStateException("fence() needs Hibernate, because JPA has no way to list the loaded entities; call claim()"
                    + " instead, as docs/SPRING.md describes");
        }
        HibernateCheck.warnOnceIfUnusable();
        return managers.stream().map(manager -> SessionRefresh.of(manager)).toList();
    }
}
