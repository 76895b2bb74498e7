package ticketlock.spring.frozen;

import java.lang.StackWalker.StackFrame;
import java.lang.reflect.Field;
import java.util.ArrayList;
import java.util.HashMap;
import java.util.List;
import java.util.Map;
import java.util.function.BooleanSupplier;
import java.util.regex.Pattern;
import org.hibernate.engine.spi.EntityEntry;
import org.hibernate.engine.spi.EntityKey;
import org.hibernate.engine.spi.PersistenceContext;
import org.hibernate.engine.spi.SessionImplementor;
import org.hibernate.persister.entity.EntityPersister;
import org.springframework.util.ReflectionUtils;

/**
 * Updates an outdated entity when the program looks it up again, by its ID or with a query. Following an association is no lookup.
 * If the entity has a version, the lookup must come in the period of a fence that has found it outdated, or of a later one.
 *
 * <p>Evicting the entity would be simpler. But the lookup would then return a second instance, and changes to the first would be lost.
 */
final class Lookups {
    // A field and a method of Hibernate's persistence context.
    static final String ENTITY_MAP = "entitiesByKey";
    static final String ROW_READER = "claimEntityHolderIfPossible";

    private static final Pattern QUERY_CLASS = Pattern.compile("^org\\.hibernate\\.(query\\.|procedure\\.|.*Scrollable)");

    private final SessionImplementor session;
    private final PersistenceContext context;
    private final Map<EntityKey, Outdated> awaited = new HashMap<>();

    private record Outdated(Object entity, EntityEntry entry, List<BooleanSupplier> periods) {
        boolean mayBeUpdated() {
            EntityPersister persister = entry.getPersister();
            boolean hasVersion = persister.isVersioned() || persister.optimisticLockStyle().isAllOrDirty();
            return !hasVersion || periods.stream().anyMatch(BooleanSupplier::getAsBoolean);
        }
    }

    Lookups(SessionImplementor session) {
        this.session = session;
        context = session.getPersistenceContextInternal();
    }

    void await(Object entity, EntityEntry entry) {
        Outdated known = awaited.get(entry.getEntityKey());
        if (known == null || known.entry() != entry) { // otherwise it keeps the periods of outer methods
            awaited.put(entry.getEntityKey(), new Outdated(entity, entry, new ArrayList<>()));
        }
        observeQueries();
    }

    void allowDuring(BooleanSupplier period) {
        for (Outdated outdated : awaited.values()) {
            outdated.periods().removeIf(earlier -> !earlier.getAsBoolean());
            outdated.periods().add(period);
        }
    }

    void forget(EntityEntry entry) {
        awaited.remove(entry.getEntityKey());
    }

    void byId(String entityName, Object id) {
        if (awaited.isEmpty() || entityName == null) {
            return;
        }
        EntityPersister persister = session.getFactory().getMappingMetamodel().findEntityDescriptor(entityName);
        // Hibernate reports an unknown entity, or an ID of the wrong type.
        if (persister != null && persister.getIdentifierType().getReturnedClass().isInstance(id)) {
            lookUp(session.generateEntityKey(id, persister), true);
        }
    }

    private void lookUp(EntityKey key, boolean mayDetach) {
        Outdated outdated = awaited.get(key);
        if (outdated == null || !outdated.mayBeUpdated()) {
            return;
        }
        awaited.remove(key);
        // The entity has another entry, or none, if the program has refreshed or detached it since the fence.
        if (context.getEntry(outdated.entity()) == outdated.entry()
                && !new SessionRefresh(session).atLookup(outdated.entity(), outdated.entry(), mayDetach)) {
            awaited.put(key, outdated);
        }
    }

    /**
     * Hibernate has no event for a query that returns an entity which is already loaded. All that happens is that it finds the row's key in
     * the map of the persistence context, so this puts an observed map in its place. If a later Hibernate uses the map in another way, a
     * query returns the outdated entity, and writing that fails as it does without the fence.
     */
    private void observeQueries() {
        Field field = ReflectionUtils.findField(context.getClass(), ENTITY_MAP, HashMap.class);
        ReflectionUtils.makeAccessible(field);
        Map<?, ?> entities = (Map<?, ?>) ReflectionUtils.getField(field, context);
        if (!(entities instanceof ObservedMap)) {
            ReflectionUtils.setField(field, context, new ObservedMap(entities));
        }
    }

    /** Hibernate 6 calls get for a row, and Hibernate 7 putIfAbsent. */
    @SuppressWarnings("serial") // Hibernate serializes the entries, and not the map
    private final class ObservedMap extends HashMap<Object, Object> {
        ObservedMap(Map<?, ?> entities) {
            super(entities);
        }

        @Override
        public Object get(Object key) {
            observe(key);
            return super.get(key);
        }

        @Override
        public Object putIfAbsent(Object key, Object value) {
            observe(key);
            return super.putIfAbsent(key, value);
        }

        private void observe(Object key) {
            if (awaited.containsKey(key) && isLookup()) {
                lookUp((EntityKey) key, false);
            }
        }
    }

    /**
     * Tells by the calls on the stack why Hibernate uses the map. It reads the rows of associations with the same code as those of a query,
     * but from its package of loaders. The loader of findMultiple asks the persistence context for each ID.
     */
    private static boolean isLookup() {
        List<StackFrame> callers = StackWalker.getInstance().walk(frames -> frames
                .dropWhile(frame -> isIn(frame, Lookups.class.getName()))
                .takeWhile(frame -> isIn(frame, "org.hibernate.") || isIn(frame, "java.")).toList());
        if (callers.stream().limit(1).anyMatch(frame -> frame.getMethodName().equals(ROW_READER))) {
            return callers.stream().anyMatch(frame -> QUERY_CLASS.matcher(frame.getClassName()).find())
                    && callers.stream().noneMatch(frame -> isIn(frame, "org.hibernate.loader."));
        }
        return callers.stream().dropWhile(frame -> isIn(frame, "org.hibernate.engine.")).limit(1)
                .anyMatch(frame -> frame.getClassName().contains("MultiIdEntityLoader"));
    }

    private static boolean isIn(StackFrame frame, String prefix) {
        return frame.getClassName().startsWith(prefix);
    }
}
