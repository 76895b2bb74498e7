package ticketlock.spring.frozen;

import jakarta.persistence.EntityManager;
import jakarta.persistence.EntityNotFoundException;
import jakarta.persistence.OptimisticLockException;
import java.util.ArrayList;
import java.util.Collections;
import java.util.IdentityHashMap;
import java.util.List;
import java.util.Map;
import java.util.Set;
import java.util.function.BooleanSupplier;
import java.util.function.Predicate;
import org.hibernate.Hibernate;
import org.hibernate.engine.spi.EntityEntry;
import org.hibernate.engine.spi.SessionImplementor;
import org.hibernate.engine.spi.Status;
import org.hibernate.proxy.HibernateProxy;

/**
 * Decides what the fence does with the entities of one Hibernate session. It compares each with its row, and never flushes.
 *
 * <ol>
 * <li>An entity whose row is unchanged is left alone, with or without unflushed changes.
 * <li>An entity whose version has changed, or whose row is gone, is <i>outdated</i>. It is left alone too, so that writing it fails as it
 *     does without the fence. It is updated only if the program names it in the call, or looks it up again: see {@link Lookups}.
 *     A collection that the version does not protect follows the other two rules by itself.
 * <li>Any other changed entity is updated in place. If it has unflushed changes, the fence throws.
 * </ol>
 *
 * <p>The associations of an entity that this transaction has inserted are not compared. No rival can have changed them, so a difference
 * is the program's own, as when it sets only one side.
 *
 * <p>Hibernate's own refresh does not serve: it takes a query for each entity, cascades to others, and replaces the collections that
 * the program may have kept.
 */
final class SessionRefresh {
    private final SessionImplementor session;

    SessionRefresh(SessionImplementor session) {
        this.session = session;
    }

    static SessionRefresh of(EntityManager manager) {
        return new SessionRefresh(manager.unwrap(SessionImplementor.class));
    }

    /** Unlike EntityManager.contains, this accepts any object. */
    boolean manages(Object entity) {
        if (entity instanceof HibernateProxy proxy) {
            return proxy.getHibernateLazyInitializer().getSession() == session;
        }
        return entity != null && session.getPersistenceContextInternal().isEntryFor(entity);
    }

    void atFence(Object[] named) {
        Set<Object> wanted = Collections.newSetFromMap(new IdentityHashMap<>());
        for (Object entity : named) {
            if (manages(entity)) {
                wanted.add(Hibernate.unproxy(entity));
            }
        }
        PropertyValues values = new PropertyValues(session);
        List<LoadedEntity> entities = loadedEntities(values);
        FreshRows.read(session, entities, () -> refresh(entities, entity -> wanted.contains(entity.instance())));
    }

    void refreshAtLookupsDuring(BooleanSupplier period) {
        FencedSession.ifAny(session).ifPresent(fenced -> fenced.lookups().allowDuring(period));
    }

    /**
     * Updates an outdated entity that the program is looking up. One with unflushed changes or an optimistic lock stays outdated, so that
     * its commit fails.
     *
     * @param mayDetach whether to detach the entity if its row is gone
     * @return whether the entity has been updated or detached
     */
    boolean atLookup(Object instance, EntityEntry entry, boolean mayDetach) {
        LoadedEntity entity = new LoadedEntity(session, new PropertyValues(session), instance, entry);
        if (entity.isDirty() || entity.hasOptimisticLock()) {
            return false;
        }
        FreshRows.read(session, List.of(entity), () -> {
            if (!entity.isGone()) {
                refresh(List.of(entity), named -> true);
            }
        });
        if (mayDetach && entity.isGoneAndUnused()) {
            detachWithReferrers(instance);
            return true;
        }
        return !entity.isGone();
    }

    /**
     * Detaches a gone entity, with the gone entities that lead to it, and takes them out of the others. A flush that reached a detached
     * entity from a managed one would fail, or would insert it again by a cascade.
     */
    private void detachWithReferrers(Object instance) {
        List<LoadedEntity> entities = loadedEntities(new PropertyValues(session));
        FreshRows.read(session, entities, () -> {
            List<LoadedEntity> gone = entities.stream().filter(LoadedEntity::isGoneAndUnused).toList();
            Set<Object> toDetach = Collections.newSetFromMap(new IdentityHashMap<>());
            List<Object> referrers = List.of(instance);
            while (toDetach.addAll(referrers)) {
                referrers = gone.stream().filter(entity -> entity.refersTo(toDetach)).map(LoadedEntity::instance).toList();
            }
            entities.stream().filter(entity -> !entity.isGone() && !entity.isRemoved())
                    .forEach(entity -> entity.updateReferencesTo(toDetach));
            entities.stream().filter(entity -> toDetach.contains(entity.instance())).forEach(LoadedEntity::detach);
        });
    }

    private List<LoadedEntity> loadedEntities(PropertyValues values) {
        List<LoadedEntity> entities = new ArrayList<>();
        for (Map.Entry<Object, EntityEntry> loaded : session.getPersistenceContextInternal().reentrantSafeEntityEntries()) {
            EntityEntry entry = loaded.getValue();
            Status status = entry.getStatus();
            if ((status == Status.MANAGED || status == Status.READ_ONLY || status == Status.DELETED) && entry.isExistsInDatabase()
                    && Hibernate.isInitialized(loaded.getKey())) {
                HibernateCheck.requireUsable();
                entities.add(new LoadedEntity(session, values, loaded.getKey(), entry));
            }
        }
        return entities;
    }

    private void refresh(List<LoadedEntity> entities, Predicate<LoadedEntity> isNamed) {
        List<LoadedEntity> toUpdate = new ArrayList<>();
        List<LoadedEntity> outdated = new ArrayList<>();
        Set<Object> changed = Collections.newSetFromMap(new IdentityHashMap<>());
        // Every refusal comes before the first update.
        for (LoadedEntity entity : entities) {
            boolean staysOutdated = entity.isOutdated() && !isNamed.test(entity);
            if (entity.isOutdated() && !staysOutdated) {
                requireRefreshable(entity);
            }
            if (staysOutdated ? entity.hasConflictOutsideVersion() : entity.hasConflict()) {
                throw new IllegalStateException(entity + " has changed in the database, and also has changes that are not flushed and may"
                        + " rest on what was read before the lock; call the fence before you change it");
            }
            if (entity.isChanged()) {
                changed.add(entity.instance());
            }
            if (!entity.isRemoved()) {
                (staysOutdated ? outdated : toUpdate).add(entity);
            }
        }
        outdated.forEach(entity -> FencedSession.of(session).lookups().await(entity.instance(), entity.entry()));
        outdated.stream().filter(LoadedEntity::isGone).forEach(LoadedEntity::refuseWrites);
        toUpdate.forEach(entity -> FencedSession.forget(session, entity.instance(), entity.entry()));

        // The collections come second, since the place of an element in a set depends on its values.
        toUpdate.forEach(LoadedEntity::updateProperties);
        toUpdate.forEach(entity -> entity.updateCollections(changed));
        outdated.forEach(entity -> entity.updateCollectionsOutsideVersion(changed));
        toUpdate.stream().filter(entity -> changed.contains(entity.instance())).forEach(LoadedEntity::runPostLoadCallbacks);
    }

    private static void requireRefreshable(LoadedEntity outdated) {
        if (outdated.isGone()) {
            throw new EntityNotFoundException("the fence cannot refresh " + outdated + ", because its row has been deleted");
        }
        if (outdated.isDirty()) {
            throw new OptimisticLockException("the fence cannot refresh " + outdated + ", because its changes are not flushed and rest on"
                    + " an earlier version", null, outdated.instance());
        }
    }
}
