package ticketlock.spring.frozen;

import jakarta.persistence.EntityManager;
import jakarta.persistence.TypedQuery;
import java.sql.Connection;
import java.util.ArrayList;
import java.util.Collection;
import java.util.HashMap;
import java.util.LinkedHashMap;
import java.util.List;
import java.util.Map;
import org.hibernate.CacheMode;
import org.hibernate.Filter;
import org.hibernate.FlushMode;
import org.hibernate.Hibernate;
import org.hibernate.Session;
import org.hibernate.SessionBuilder;
import org.hibernate.SessionFactory;
import org.hibernate.engine.spi.EntityKey;
import org.hibernate.engine.spi.SessionImplementor;
import org.hibernate.internal.FilterImpl;
import org.hibernate.persister.collection.CollectionPersister;
import org.hibernate.persister.entity.EntityPersister;
import org.hibernate.type.EntityType;
import org.hibernate.type.Type;
import org.springframework.util.ClassUtils;

/**
 * Reads copies of loaded entities and of their loaded collections, with one query for each entity type and one for each collection
 * property. The copies belong to a second session on the same connection, so they show what the transaction itself has flushed.
 */
final class FreshRows {
    /** Far below every driver's limit on parameters, even for composite IDs, whose long lists would overflow PostgreSQL's stack. */
    private static final int IDS_PER_QUERY = 1000;
    /** Hibernate has it since 6.3. */
    private static final boolean HAS_FETCH_BATCH_SIZE = ClassUtils.hasMethod(Session.class, "setFetchBatchSize", int.class);

    private final SessionImplementor reader;
    private final Map<LoadedEntity, Object> copies = new HashMap<>();

    private FreshRows(SessionImplementor reader) {
        this.reader = reader;
    }

    /** Gives each entity its copy, and then runs the work. The copies are usable until that returns. */
    static void read(SessionImplementor session, List<LoadedEntity> entities, Runnable work) {
        if (entities.isEmpty()) {
            return;
        }
        session.doWork(connection -> {
            try (SessionImplementor reader = openReader(session, connection)) {
                FreshRows rows = new FreshRows(reader);
                // A filter must not make an entity look deleted, but it decides what a collection contains.
                List.copyOf(reader.getLoadQueryInfluencers().getEnabledFilterNames()).forEach(reader::disableFilter);
                rows.readEntities(entities);
                session.getLoadQueryInfluencers().getEnabledFilters().values().forEach(rows::enable);
                rows.readCollections(entities);
                entities.forEach(entity -> entity.compareWith(rows.copies.get(entity), reader));
                work.run();
            }
        });
    }

    private static SessionImplementor openReader(SessionImplementor session, Connection connection) {
        SessionFactory factory = session.getFactory();
        SessionBuilder builder = factory.withOptions().connection(connection).autoJoinTransactions(false).flushMode(FlushMode.MANUAL)
                .clearEventListeners();
        if (session.getTenantIdentifier() != null) {
            builder.tenantIdentifier(session.getTenantIdentifierValue());
        }
        SessionImplementor reader = (SessionImplementor) builder.openSession();
        reader.setCacheMode(CacheMode.IGNORE);
        if (HAS_FETCH_BATCH_SIZE) {
            reader.setFetchBatchSize(IDS_PER_QUERY); // for associations to classes that can have no proxy
        }
        return reader;
    }

    private void enable(Filter filter) {
        Filter copy = reader.enableFilter(filter.getName());
        ((FilterImpl) filter).getParameters().forEach((name, value) -> {
            if (value instanceof Collection<?> list) {
                copy.setParameterList(name, list);
            } else if (value instanceof Object[] list) {
                copy.setParameterList(name, list);
            } else {
                copy.setParameter(name, value);
            }
        });
    }

    private void readEntities(List<LoadedEntity> entities) {
        Map<EntityPersister, List<LoadedEntity>> byType = new LinkedHashMap<>();
        entities.forEach(entity -> byType.computeIfAbsent(entity.entry().getPersister(), type -> new ArrayList<>()).add(entity));
        byType.forEach(this::readEntities);
    }

    private void readEntities(EntityPersister type, List<LoadedEntity> entities) {
        List<String> fetched = neverLazyAssociations(type);
        Map<EntityKey, Object> rows = new HashMap<>();
        for (Object row : query(type, fetched, entities)) {
            rows.put(reader.getPersistenceContextInternal().getEntry(row).getEntityKey(), row);
        }
        entities.forEach(entity -> copies.put(entity, rows.get(entity.entry().getEntityKey())));
        // A database that ignores case or trailing spaces may spell an ID in another way than the program did.
        List<LoadedEntity> missed = entities.stream().filter(entity -> copies.get(entity) == null).toList();
        if (!query(type, fetched, missed).isEmpty()) {
            missed.forEach(entity -> query(type, fetched, List.of(entity)).forEach(row -> copies.put(entity, row)));
        }
    }

    private void readCollections(List<LoadedEntity> entities) {
        Map<CollectionPersister, List<LoadedEntity>> owners = new LinkedHashMap<>();
        for (LoadedEntity entity : entities) {
            for (CollectionPersister role : entity.loadedCollectionRoles()) {
                owners.computeIfAbsent(role, absent -> new ArrayList<>()).add(entity);
            }
        }
        owners.forEach((role, ofRole) -> {
            EntityPersister owner = role.getOwnerEntityPersister();
            query(owner, List.of(role.getRole().substring(owner.getEntityName().length() + 1)), ofRole);
        });
    }

    /** Returns the associations that Hibernate would load with a query for each row, unless they are joined. */
    private static List<String> neverLazyAssociations(EntityPersister type) {
        List<String> names = new ArrayList<>();
        Type[] properties = type.getPropertyTypes();
        for (int i = 0; i < properties.length; i++) {
            if (properties[i] instanceof EntityType association
                    && (association.isOneToOne() || !association.isReferenceToPrimaryKey() || association.isNullable())) {
                names.add(type.getPropertyNames()[i]);
            }
        }
        return names;
    }

    private List<Object> query(EntityPersister type, List<String> fetched, List<LoadedEntity> entities) {
        List<Object> ids = entities.stream().map(entity -> entity.entry().getId()).toList();
        StringBuilder text = new StringBuilder("SELECT e FROM " + type.getEntityName() + " e");
        fetched.forEach(path -> text.append(" LEFT JOIN FETCH e.").append(path));
        text.append(" WHERE id(e) IN :ids");
        EntityManager manager = reader;
        List<Object> rows = new ArrayList<>();
        for (int from = 0; from < ids.size(); from += IDS_PER_QUERY) {
            TypedQuery<Object> query = manager.createQuery(text.toString(), Object.class);
            if (type.getMappedClass() != Map.class) {
                // An empty graph makes eager associations lazy.
                query.setHint("jakarta.persistence.fetchgraph", manager.createEntityGraph(type.getMappedClass()));
            }
            query.setParameter("ids", ids.subList(from, Math.min(from + IDS_PER_QUERY, ids.size())));
            query.getResultList().forEach(row -> rows.add(Hibernate.unproxy(row)));
        }
        return rows;
    }
}
