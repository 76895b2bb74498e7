package ticketlock.spring.frozen;

import java.lang.reflect.Array;
import java.lang.reflect.Field;
import java.lang.reflect.Modifier;
import java.util.ArrayDeque;
import java.util.ArrayList;
import java.util.Arrays;
import java.util.Collection;
import java.util.Deque;
import java.util.HashMap;
import java.util.HashSet;
import java.util.List;
import java.util.Map;
import java.util.Set;
import java.util.stream.Collectors;
import java.util.stream.IntStream;
import java.util.stream.Stream;
import org.hibernate.Hibernate;
import org.hibernate.collection.spi.AbstractPersistentCollection;
import org.hibernate.collection.spi.PersistentCollection;
import org.hibernate.engine.spi.CollectionKey;
import org.hibernate.engine.spi.EntityEntry;
import org.hibernate.engine.spi.EntityKey;
import org.hibernate.engine.spi.PersistenceContext;
import org.hibernate.engine.spi.SessionImplementor;
import org.hibernate.persister.collection.CollectionPersister;
import org.hibernate.persister.entity.EntityPersister;
import org.hibernate.type.CollectionType;
import org.hibernate.type.Type;
import org.springframework.util.ObjectUtils;
import org.springframework.util.ReflectionUtils;

/**
 * A collection property of a {@link LoadedEntity}, whose terms apply here too. The program has a <i>wrapper</i> from Hibernate, which keeps
 * the elements in a plain <i>backing</i> collection, map or array.
 */
final class LoadedCollection {
    private final SessionImplementor session;
    private final PersistenceContext context;
    private final PropertyValues values;
    private final Object owner;
    private final CollectionType type;
    private final CollectionPersister role;
    private final Type elementType;
    /** The type of a map's keys, or null if this is no map. */
    private final Type keyType;
    private final Object propertyValue;
    private final CollectionKey key;
    /** Is null if the collection has never been flushed. */
    private final PersistentCollection<?> wrapper;
    /** Is null unless the collection is loaded and has been read again. */
    private PersistentCollection<?> copy;
    private boolean changed;

    /** An element, with its key if it is in a map. */
    private record Item(Object key, Object element) {
    }

    LoadedCollection(SessionImplementor session, PropertyValues values, Object owner, CollectionType type, Object propertyValue) {
        this.session = session;
        this.values = values;
        this.owner = owner;
        this.type = type;
        this.propertyValue = propertyValue;
        context = session.getPersistenceContextInternal();
        role = session.getFactory().getMappingMetamodel().getCollectionDescriptor(type.getRole());
        elementType = type.getElementType(session.getFactory());
        keyType = Map.class.isAssignableFrom(type.getReturnedClass()) ? keyType(role) : null;
        Object ownerKey = type.getKeyOfOwner(owner, session);
        key = ownerKey == null ? null : new CollectionKey(role, ownerKey);
        PersistentCollection<?> known = key == null ? null : context.getCollection(key);
        boolean flushed = known != null && context.getCollectionEntry(known) != null
                && context.getCollectionEntry(known).getLoadedPersister() != null;
        wrapper = flushed ? known : null;
    }

    @SuppressWarnings({"deprecation", "removal"}) // Hibernate has no other way from a map to the Type of its keys
    private static Type keyType(CollectionPersister role) {
        return role.getIndexType();
    }

    CollectionPersister role() {
        return role;
    }

    Type elementType() {
        return elementType;
    }

    boolean isLoaded() {
        return wrapper != null && wrapper.wasInitialized();
    }

    /** Returns whether the owner writes the collection, which is not so with {@code mappedBy}. */
    boolean isOwned() {
        return !role.isInverse();
    }

    boolean isChanged() {
        return changed;
    }

    boolean isDirty() {
        if (wrapper == null) {
            return propertyValue != null;
        }
        return propertyValue != wrapper.getValue() || (isLoaded() ? !same(loadedItems(), items(wrapper)) : wrapper.hasQueuedOperations());
    }

    boolean refersTo(Set<Object> entities) {
        return isLoaded() && items(wrapper).stream().anyMatch(item -> PropertyValues.refersTo(elementType, item.element(), entities)
                || keyType != null && PropertyValues.refersTo(keyType, item.key(), entities));
    }

    void compareWith(Object copyOfOwner, SessionImplementor reader) {
        Object ownerKey = isLoaded() ? type.getKeyOfOwner(copyOfOwner, reader) : null;
        if (ownerKey != null) {
            copy = reader.getPersistenceContextInternal().getCollection(new CollectionKey(role, ownerKey));
            changed = copy != null && !same(loadedItems(), freshItems());
        }
    }

    /**
     * The elements of a {@code mappedBy} collection are inserted and deleted by themselves, perhaps before the collection is flushed. So
     * there, a change is the program's own if the collection already shows it.
     */
    boolean hasConflict() {
        if (!changed || !isDirty()) {
            return false;
        }
        if (isOwned()) {
            return true;
        }
        Set<Object> loaded = new HashSet<>(comparable(loadedItems()));
        Set<Object> current = new HashSet<>(comparable(items(wrapper)));
        Set<Object> fresh = new HashSet<>(comparable(freshItems()));
        return fresh.stream().anyMatch(item -> !loaded.contains(item) && !current.contains(item))
                || loaded.stream().anyMatch(item -> current.contains(item) && !fresh.contains(item));
    }

    /** Takes over the fresh elements unless the collection is dirty, in such a way that Hibernate finds nothing to write. */
    void update(Set<Object> changedEntities) {
        if (key != null && role.hasCache() && (changed || !isLoaded())) {
            session.getFactory().getCache().evictCollectionData(role.getRole(), key.getKey());
        }
        if (copy != null && (changed || isInWrongOrder(changedEntities)) && !isDirty()) {
            replaceBacking(freshItemsOfThisSession());
            takeSnapshot();
        }
    }

    /** Registers the wrapper anew, since the direct way differs between the versions of Hibernate 6. */
    private void takeSnapshot() {
        if (wrapper.getStoredSnapshot() != null) {
            context.removeCollectionEntry(wrapper);
            context.removeCollectionByKey(key);
            context.addInitializedCollection(role, wrapper, key.getKey());
        }
    }

    /** The values of an entity decide its place in a set, among the keys of a map, and under {@code @OrderBy}. */
    private boolean isInWrongOrder(Set<Object> changedEntities) {
        if (changedEntities.isEmpty()) {
            return false;
        }
        List<Item> items = items(wrapper);
        if (items.stream().flatMap(item -> Stream.of(item.key(), item.element()))
                .noneMatch(value -> Hibernate.isInitialized(value) && changedEntities.contains(Hibernate.unproxy(value)))) {
            return false;
        }
        return wrapper instanceof Set<?> set && items.stream().anyMatch(item -> !set.contains(item.element()))
                || wrapper instanceof Map<?, ?> map && items.stream().anyMatch(item -> !map.containsKey(item.key()))
                || (role.hasOrdering() || role.hasManyToManyOrdering()) && !comparable(items).equals(comparable(freshItems()));
    }

    /** Keeps each element that is still there, since the program may have kept it too, and watches the others. */
    private List<Item> freshItemsOfThisSession() {
        Map<Object, Deque<Item>> present = new HashMap<>();
        items(wrapper).forEach(item -> present.computeIfAbsent(comparable(item), absent -> new ArrayDeque<>()).add(item));
        List<Item> result = new ArrayList<>();
        for (Item fresh : freshItems()) {
            Deque<Item> equal = present.get(comparable(fresh));
            if (equal != null && !equal.isEmpty()) {
                result.add(equal.remove());
            } else {
                result.add(new Item(keyType == null ? null : values.update(keyType, null, fresh.key(), owner),
                        values.update(elementType, null, fresh.element(), owner)));
            }
        }
        present.values().forEach(gone -> gone.forEach(item -> values.watch(elementType, item.element(), owner)));
        return result;
    }

    /**
     * Gives the wrapper the backing of the copy, filled with these items. Changing its own backing would break a loop over the collection
     * that calls a fenced method. Hibernate can give a wrapper its backing only once, so this copies the fields.
     */
    @SuppressWarnings("unchecked")
    private void replaceBacking(List<Item> items) {
        Object old = backing(wrapper);
        List<Item> before = itemsOf(old);
        FencedSession.of(session).changes().watchReplaced(owner, "an iterator, view or array of " + role.getRole(),
                () -> !identical(before, itemsOf(old)));
        Object backing = backing(copy);
        contentFields(wrapper).forEach(field -> ReflectionUtils.setField(field, wrapper, ReflectionUtils.getField(field, copy)));
        if (backing instanceof Map<?, ?> map) {
            map.clear();
            items.forEach(item -> ((Map<Object, Object>) map).put(item.key(), item.element()));
        } else if (backing instanceof Collection<?> collection) {
            collection.clear();
            items.forEach(item -> ((Collection<Object>) collection).add(item.element()));
        } else {
            IntStream.range(0, items.size()).forEach(i -> Array.set(backing, i, items.get(i).element()));
            context.removeCollectionHolder(old);
            context.addCollectionHolder(wrapper);
            putIntoOwner(backing);
        }
    }

    /** For an array, the program has the backing itself. */
    private void putIntoOwner(Object array) {
        EntityEntry entry = context.getEntry(owner);
        EntityPersister persister = entry.getPersister();
        int property = Arrays.asList(persister.getPropertyTypes()).indexOf(type);
        if (property < 0) {
            throw new IllegalStateException("the fence cannot refresh " + role.getRole() + ", an array in an embeddable; make it a List");
        }
        persister.setValue(owner, property, array);
        if (entry.getLoadedState() != null) {
            entry.getLoadedState()[property] = array;
        }
    }

    void detach() {
        if (wrapper != null) {
            wrapper.unsetSession(session);
            context.getBatchFetchQueue().removeBatchLoadableCollection(context.removeCollectionEntry(wrapper));
            context.removeCollectionByKey(key);
        }
    }

    /** Returns a value that equals an earlier one if the program has not changed the collection in between. */
    Object snapshot() {
        if (!isLoaded()) {
            return wrapper != null && wrapper.hasQueuedOperations();
        }
        return items(wrapper).stream().map(item -> new Item(item.key(), values.snapshot(elementType, item.element()))).toList();
    }

    /** If the program adds to a mappedBy collection before it is loaded, Hibernate's snapshot has that element although no row does. */
    private List<Item> loadedItems() {
        Object stored = wrapper.getStoredSnapshot();
        List<Item> items = stored == null ? items(wrapper) : itemsOf(stored); // an immutable collection has no snapshot
        return isOwned() || !wrapper.isDirty() ? items : items.stream().filter(item -> hasRow(item.element())).toList();
    }

    private boolean hasRow(Object element) {
        if (!Hibernate.isInitialized(element)) {
            return true;
        }
        EntityEntry entry = context.getEntry(Hibernate.unproxy(element));
        return entry != null && entry.isExistsInDatabase();
    }

    /** Leaves out an entity that the program has removed but not flushed. In the collection, a cascade would persist it again. */
    private List<Item> freshItems() {
        Hibernate.initialize(copy);
        List<Item> items = items(copy);
        if (isOwned() || role.hasIndex() && keyType == null) {
            return items;
        }
        Set<Object> loaded = new HashSet<>(comparable(loadedItems()));
        return items.stream().filter(item -> loaded.contains(comparable(item)) || !isRemoved(values.keyOf(item.element()))).toList();
    }

    private boolean isRemoved(EntityKey entityKey) {
        Object entity = context.getEntity(entityKey);
        return entity == null ? context.containsDeletedUnloadedEntityKey(entityKey)
                : context.getEntry(entity).getStatus().isDeletedOrGone();
    }

    private List<Item> items(PersistentCollection<?> collection) {
        return itemsOf(collection.getValue());
    }

    /** The stored snapshot of a set, or of a bag with IDs, is a map whose values are the elements. */
    private List<Item> itemsOf(Object container) {
        if (container instanceof Map<?, ?> map) {
            return map.entrySet().stream().map(entry -> new Item(keyType == null ? null : entry.getKey(), entry.getValue())).toList();
        }
        Collection<?> elements = container instanceof Collection<?> given ? given : Arrays.asList(ObjectUtils.toObjectArray(container));
        return elements.stream().map(element -> new Item(null, element)).toList();
    }

    private boolean same(List<Item> some, List<Item> others) {
        List<Object> first = comparable(some);
        List<Object> second = comparable(others);
        boolean isList = role.hasIndex() && keyType == null;
        return first.equals(second) || !isList && counts(first).equals(counts(second));
    }

    private static Map<Object, Long> counts(List<Object> items) {
        return items.stream().collect(Collectors.groupingBy(item -> item, Collectors.counting()));
    }

    private List<Object> comparable(List<Item> items) {
        return items.stream().map(this::comparable).toList();
    }

    private Object comparable(Item item) {
        return new Item(keyType == null ? null : values.comparable(keyType, item.key()), values.comparable(elementType, item.element()));
    }

    /** An array of a primitive type boxes its elements anew each time, so numbers are compared by value. */
    private static boolean identical(List<Item> some, List<Item> others) {
        return some.size() == others.size() && IntStream.range(0, some.size()).allMatch(i -> {
            Object element = some.get(i).element();
            return some.get(i).key() == others.get(i).key()
                    && (element == others.get(i).element() || element instanceof Number && element.equals(others.get(i).element()));
        });
    }

    private static Object backing(PersistentCollection<?> collection) {
        return contentFields(collection).stream().map(field -> ReflectionUtils.getField(field, collection))
                .filter(value -> value != null && collection.isWrapper(value)).findFirst()
                .orElseThrow(() -> new IllegalStateException("the fence cannot refresh a " + collection.getClass().getName()));
    }

    private static List<Field> contentFields(PersistentCollection<?> collection) {
        List<Field> fields = new ArrayList<>();
        ReflectionUtils.doWithFields(collection.getClass(), fields::add,
                field -> field.getDeclaringClass() != AbstractPersistentCollection.class && !Modifier.isStatic(field.getModifiers()));
        fields.forEach(ReflectionUtils::makeAccessible);
        return fields;
    }
}
