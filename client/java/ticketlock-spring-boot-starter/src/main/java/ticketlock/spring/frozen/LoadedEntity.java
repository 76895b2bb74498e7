package ticketlock.spring.frozen;

import java.lang.reflect.Method;
import java.sql.Blob;
import java.sql.Clob;
import java.util.ArrayList;
import java.util.BitSet;
import java.util.List;
import java.util.Set;
import java.util.stream.IntStream;
import java.util.stream.Stream;
import org.hibernate.LockMode;
import org.hibernate.bytecode.enhance.spi.LazyPropertyInitializer;
import org.hibernate.engine.spi.EntityEntry;
import org.hibernate.engine.spi.PersistenceContext;
import org.hibernate.engine.spi.SessionImplementor;
import org.hibernate.engine.spi.Status;
import org.hibernate.persister.collection.CollectionPersister;
import org.hibernate.persister.entity.EntityPersister;
import org.hibernate.type.CollectionType;
import org.hibernate.type.ComponentType;
import org.hibernate.type.Type;
import org.springframework.util.ReflectionUtils;

/**
 * An entity during one refresh. Each property has three values: the <i>loaded</i> one, which the session last read or wrote, the
 * <i>current</i> one in the entity, and the <i>fresh</i> one in the database. The entity is <i>dirty</i> if a current value differs from
 * the loaded one, and <i>changed</i> if a fresh one does.
 */
final class LoadedEntity {
    /** A private method of Hibernate's entry for an entity. */
    static final String PREVIOUS_STATUS = "getPreviousStatus";

    private static final Object UNFETCHED = LazyPropertyInitializer.UNFETCHED_PROPERTY;

    private final SessionImplementor session;
    private final PropertyValues values;
    private final Object instance;
    private final EntityEntry entry;
    private final EntityPersister persister;
    private final Type[] types;
    private final Object[] current;
    private final Object[] loaded;
    private final List<LoadedCollection> collections = new ArrayList<>();
    private final boolean isInsertedByThisTransaction;
    private final BitSet changedProperties = new BitSet();
    /** Is null if the row is gone. */
    private Object[] fresh;
    private Object freshVersion;

    LoadedEntity(SessionImplementor session, PropertyValues values, Object instance, EntityEntry entry) {
        this.session = session;
        this.values = values;
        this.instance = instance;
        this.entry = entry;
        persister = entry.getPersister();
        types = persister.getPropertyTypes();
        current = persister.getValues(instance);
        loaded = entry.getLoadedState() != null ? entry.getLoadedState() : current; // a read-only entity has no loaded state
        isInsertedByThisTransaction = isWrittenByThisTransaction() && wasInserted();
        findCollections(types, current);
    }

    /**
     * Hibernate records a transaction's insertions only for cached types. Otherwise an entry shows just that it was never LOADING, and not
     * which of the session's transactions has inserted it. So the insertion of an earlier one counts too, after an update in this one.
     */
    private boolean wasInserted() {
        if (persister.canWriteToCache()) {
            return context().wasInsertedDuringTransaction(persister, entry.getId());
        }
        Method previousStatus = ReflectionUtils.findMethod(entry.getClass(), PREVIOUS_STATUS);
        ReflectionUtils.makeAccessible(previousStatus);
        return ReflectionUtils.invokeMethod(previousStatus, entry) == null;
    }

    private void findCollections(Type[] propertyTypes, Object[] propertyValues) {
        for (int i = 0; i < propertyTypes.length; i++) {
            if (propertyValues[i] == UNFETCHED) {
                continue;
            }
            if (propertyTypes[i] instanceof CollectionType type) {
                collections.add(new LoadedCollection(session, values, instance, type, propertyValues[i]));
            } else if (propertyTypes[i] instanceof ComponentType type) {
                findCollections(type.getSubtypes(), type.getPropertyValues(propertyValues[i]));
            }
        }
    }

    Object instance() {
        return instance;
    }

    EntityEntry entry() {
        return entry;
    }

    List<CollectionPersister> loadedCollectionRoles() {
        return comparedCollections().filter(LoadedCollection::isLoaded).map(LoadedCollection::role).toList();
    }

    private Stream<LoadedCollection> comparedCollections() {
        return collections.stream().filter(collection -> !isLeftAlone(collection.elementType()));
    }

    private boolean isLeftAlone(Type type) {
        return isInsertedByThisTransaction && leadsToEntity(type);
    }

    private static boolean leadsToEntity(Type type) {
        if (type instanceof ComponentType embeddable) {
            return Stream.of(embeddable.getSubtypes()).anyMatch(LoadedEntity::leadsToEntity);
        }
        return type.isAssociationType() && !(type instanceof CollectionType);
    }

    /** @param copy is null if there is no row */
    void compareWith(Object copy, SessionImplementor reader) {
        EntityEntry ofCopy = copy == null ? null : reader.getPersistenceContextInternal().getEntry(copy);
        if (ofCopy == null || ofCopy.getPersister() != persister) {
            return;
        }
        // The loaded state is the row itself, whereas a @PostLoad method may have changed the copy.
        fresh = ofCopy.getLoadedState() != null ? ofCopy.getLoadedState().clone() : persister.getValues(copy);
        freshVersion = ofCopy.getVersion();
        for (int i = 0; i < types.length; i++) {
            if (loaded[i] == UNFETCHED || types[i] instanceof CollectionType || isLeftAlone(types[i])) {
                continue;
            }
            if (fresh[i] == UNFETCHED) {
                fresh[i] = ((LazyPropertyInitializer) persister).initializeLazyProperty(persister.getPropertyNames()[i], copy, reader);
            }
            changedProperties.set(i, !values.same(types[i], loaded[i], fresh[i]));
        }
        comparedCollections().forEach(collection -> collection.compareWith(copy, reader));
    }

    boolean isGone() {
        return fresh == null;
    }

    /** Returns whether the row is gone, and detaching the entity would drop no change and skip no check. */
    boolean isGoneAndUnused() {
        return isGone() && !isDirty() && collections.stream().noneMatch(LoadedCollection::isDirty) && !hasOptimisticLock();
    }

    boolean refersTo(Set<Object> entities) {
        return IntStream.range(0, types.length)
                .anyMatch(i -> current[i] != UNFETCHED && PropertyValues.refersTo(types[i], current[i], entities))
                || collections.stream().anyMatch(collection -> collection.refersTo(entities));
    }

    boolean isRemoved() {
        return entry.getStatus() == Status.DELETED;
    }

    /** Returns whether the entity has a new version or no row. With {@code @OptimisticLocking}, the columns serve as the version. */
    boolean isOutdated() {
        if (isGone()) {
            return true;
        }
        if (persister.isVersioned()) {
            return !values.same(persister.getVersionType(), entry.getVersion(), freshVersion);
        }
        return persister.optimisticLockStyle().isAllOrDirty() && isRowChanged();
    }

    boolean isChanged() {
        return !changedProperties.isEmpty() || collections.stream().anyMatch(LoadedCollection::isChanged);
    }

    /**
     * Leaves out what the entity never writes, such as a formula, since that also follows the program's changes to other entities. A large
     * object is a new locator each time it is read, so it only seems changed.
     */
    private boolean isRowChanged() {
        return changedProperties.stream().anyMatch(i -> isWritable(i) && !(fresh[i] instanceof Blob || fresh[i] instanceof Clob));
    }

    boolean isDirty() {
        for (int i = 0; i < types.length; i++) {
            if (isWritable(i) && isDirty(i)) {
                return true;
            }
        }
        return isRemoved() || collections.stream().anyMatch(collection -> collection.isOwned() && collection.isDirty());
    }

    private boolean isDirty(int property) {
        return current[property] != loaded[property]
                && (loaded[property] == UNFETCHED || !values.same(types[property], loaded[property], current[property]));
    }

    private boolean isWritable(int property) {
        return persister.getPropertyUpdateability()[property];
    }

    /**
     * Returns whether an unflushed change may rest on a value that somebody else has changed. Nobody can have changed a row since this
     * transaction wrote it, so there a difference is the work of the database, which rounds numbers and runs triggers.
     */
    boolean hasConflict() {
        boolean changedByOthers = !isWrittenByThisTransaction() && isRowChanged()
                || collections.stream().anyMatch(collection -> collection.isOwned() && collection.isChanged());
        return changedByOthers && isDirty() || collections.stream().anyMatch(LoadedCollection::hasConflict);
    }

    boolean hasConflictOutsideVersion() {
        return collectionsOutsideVersion().anyMatch(LoadedCollection::hasConflict);
    }

    /** Hibernate checks no version when only such a collection changes, as with {@code mappedBy}. */
    private Stream<LoadedCollection> collectionsOutsideVersion() {
        return collections.stream().filter(collection -> !persister.isVersioned() || !collection.role().isVersioned());
    }

    /** Such a lock asks the commit to check the version that was read. A lookup must not update or detach the entity before that. */
    boolean hasOptimisticLock() {
        return entry.getLockMode() == LockMode.OPTIMISTIC || entry.getLockMode() == LockMode.OPTIMISTIC_FORCE_INCREMENT;
    }

    private boolean isWrittenByThisTransaction() {
        return entry.getLockMode() == LockMode.WRITE;
    }

    /** Takes over each changed property that is not dirty, in such a way that Hibernate finds nothing to write. */
    void updateProperties() {
        if (changedProperties.isEmpty()) {
            return;
        }
        for (int property : changedProperties.stream().filter(i -> !isDirty(i)).toArray()) {
            updateProperty(property);
        }
        if (persister.isVersioned()) {
            entry.postInsert(freshVersion); // despite its name, this only sets the version
        }
        if (persister.hasNaturalIdentifier()) {
            Object naturalId = persister.getNaturalIdMapping().extractNaturalIdFromEntity(instance);
            context().getNaturalIdResolutions().cacheResolutionFromLoad(entry.getId(), naturalId, persister);
        }
        if (persister.canWriteToCache()) {
            session.getFactory().getCache().evictEntityData(persister.getEntityName(), entry.getId());
        }
    }

    private void updateProperty(int property) {
        Object value = values.update(types[property], current[property], fresh[property], instance);
        persister.setValue(instance, property, value);
        loaded[property] = types[property].deepCopy(value, session.getFactory());
    }

    /** Updates only what leads to these entities. The version stays, so an outdated entity still cannot be written. */
    void updateReferencesTo(Set<Object> entities) {
        if (!persister.optimisticLockStyle().isAllOrDirty()) { // there, the loaded values are the version
            changedProperties.stream().filter(i -> !isDirty(i) && PropertyValues.refersTo(types[i], current[i], entities))
                    .forEach(this::updateProperty);
        }
        collections.stream().filter(collection -> collection.refersTo(entities)).forEach(collection -> collection.update(Set.of()));
    }

    void updateCollections(Set<Object> changedEntities) {
        collections.forEach(collection -> collection.update(changedEntities));
    }

    void updateCollectionsOutsideVersion(Set<Object> changedEntities) {
        collectionsOutsideVersion().forEach(collection -> collection.update(changedEntities));
    }

    /** They may derive transient fields from the persistent ones. */
    void runPostLoadCallbacks() {
        session.getFactory().getEventEngine().getCallbackRegistry().postLoad(instance);
    }

    /** Makes a write of a gone entity fail. Hibernate would not notice if the row is only hidden, as after a soft delete. */
    void refuseWrites() {
        if (!isWrittenByThisTransaction()) {
            FencedSession.of(session).changes().watchGone(instance, toString(), () -> context().getEntry(instance) == entry && !isRemoved()
                    && new LoadedEntity(session, values, instance, entry).isDirty());
        }
    }

    private PersistenceContext context() {
        return session.getPersistenceContextInternal();
    }

    /** Unlike EntityManager.detach, this does not cascade to other entities, whose changes would be dropped. */
    void detach() {
        List<Object> before = detachedState();
        FencedSession.of(session).changes().watchDetached(instance, toString(), () -> !detachedState().equals(before));
        collections.forEach(LoadedCollection::detach);
        context().removeEntity(entry.getEntityKey());
        context().removeProxy(entry.getEntityKey());
        context().removeEntry(instance);
    }

    private List<Object> detachedState() {
        List<Object> state = new ArrayList<>();
        Object[] now = persister.getValues(instance);
        for (int i = 0; i < types.length; i++) {
            state.add(now[i] == UNFETCHED ? UNFETCHED : values.snapshot(types[i], now[i]));
        }
        collections.forEach(collection -> state.add(collection.snapshot()));
        return state;
    }

    @Override
    public String toString() {
        return persister.getEntityName() + " with the ID " + entry.getId();
    }
}
