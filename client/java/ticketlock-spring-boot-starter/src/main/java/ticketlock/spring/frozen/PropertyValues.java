package ticketlock.spring.frozen;

import java.time.Duration;
import java.time.temporal.ChronoUnit;
import java.time.temporal.Temporal;
import java.util.ArrayList;
import java.util.List;
import java.util.Objects;
import java.util.Set;
import java.util.UUID;
import java.util.stream.IntStream;
import org.hibernate.Hibernate;
import org.hibernate.engine.spi.EntityKey;
import org.hibernate.engine.spi.SessionImplementor;
import org.hibernate.persister.entity.EntityPersister;
import org.hibernate.property.access.spi.PropertyAccess;
import org.hibernate.proxy.HibernateProxy;
import org.hibernate.proxy.LazyInitializer;
import org.hibernate.type.BasicType;
import org.hibernate.type.CollectionType;
import org.hibernate.type.ComponentType;
import org.hibernate.type.Type;
import org.hibernate.type.descriptor.java.JavaType;
import org.hibernate.type.descriptor.java.spi.FormatMapperBasedJavaType;
import org.springframework.util.ClassUtils;

/**
 * Compares and updates the values of properties during one refresh. Two values are the same if their columns are, so a class needs no
 * equals(), and an association is the same whichever session has loaded it. Collections are left to {@link LoadedCollection}.
 */
final class PropertyValues {
    /** PostgreSQL and MariaDB store no finer times. */
    private static final Duration TIME_PRECISION = Duration.of(1, ChronoUnit.MICROS);
    /** Hibernate has it since 6.3. Unlike setPropertyValues, it also serves records. */
    private static final boolean HAS_REPLACE_VALUES = ClassUtils.hasAtLeastOneMethodWithName(ComponentType.class, "replacePropertyValues");

    private final SessionImplementor session;

    PropertyValues(SessionImplementor session) {
        this.session = session;
    }

    boolean same(Type type, Object one, Object other) {
        return one == other || Objects.equals(comparable(type, one), comparable(type, other));
    }

    /** Returns an object whose equals() and hashCode() go by the value's columns. It is null if they all are. */
    Object comparable(Type type, Object value) {
        if (value == null || type instanceof CollectionType) {
            return null;
        }
        if (type.isAssociationType()) {
            EntityKey key = keyOf(value);
            return key != null ? key : System.identityHashCode(value);
        }
        if (type instanceof ComponentType embeddable) {
            Type[] types = embeddable.getSubtypes();
            Object[] values = embeddable.getPropertyValues(value);
            List<Object> parts = new ArrayList<>();
            for (int i = 0; i < types.length; i++) {
                parts.add(comparable(types[i], values[i]));
            }
            return parts.stream().allMatch(Objects::isNull) ? null : List.of(value.getClass(), parts);
        }
        BasicValue basic = new BasicValue(type, value);
        return basic.column() == null ? null : basic;
    }

    /** Is like {@link #comparable}, but does not follow later changes to the value. */
    Object snapshot(Type type, Object value) {
        return comparable(type, type.deepCopy(value, session.getFactory()));
    }

    /** Returns whether the value is one of these entities, or an embeddable that contains one. It loads nothing. */
    static boolean refersTo(Type type, Object value, Set<Object> entities) {
        if (type instanceof ComponentType embeddable) {
            Type[] types = embeddable.getSubtypes();
            Object[] parts = embeddable.getPropertyValues(value);
            return IntStream.range(0, types.length).anyMatch(i -> refersTo(types[i], parts[i], entities));
        }
        return Hibernate.isInitialized(value) && entities.contains(Hibernate.unproxy(value));
    }

    /** Returns null if the entity has no ID yet. */
    EntityKey keyOf(Object entity) {
        LazyInitializer proxy = entity instanceof HibernateProxy lazy ? lazy.getHibernateLazyInitializer() : null;
        EntityPersister persister = proxy == null ? session.getEntityPersister(null, entity)
                : session.getFactory().getMappingMetamodel().getEntityDescriptor(proxy.getEntityName());
        Object id = proxy == null ? persister.getIdentifier(entity, session) : proxy.getInternalIdentifier();
        return id == null ? null : session.generateEntityKey(id, persister);
    }

    /**
     * Returns the fresh value as one of this session. It never writes into the current value, which others may share, as they do a
     * constant such as {@code Money.ZERO}. It watches that value instead.
     *
     * @param current the value that the owner has now, or null
     */
    Object update(Type type, Object current, Object fresh, Object owner) {
        if (type instanceof CollectionType || current != null && same(type, current, fresh)) {
            return current;
        }
        watch(type, current, owner);
        if (fresh == null) {
            return null;
        }
        if (type.isAssociationType()) {
            EntityKey key = keyOf(fresh);
            Type idType = key.getPersister().getIdentifierType();
            return session.internalLoad(key.getEntityName(), update(idType, null, key.getIdentifier(), owner), true, true);
        }
        Object copy = type.deepCopy(fresh, session.getFactory());
        return type instanceof ComponentType embeddable ? adopt(embeddable, current, copy, owner) : copy;
    }

    /** Makes a new embeddable refer to the entities of this session, and to the collections of the embeddable that it replaces. */
    private Object adopt(ComponentType type, Object replaced, Object copy, Object owner) {
        Type[] types = type.getSubtypes();
        Object[] replacedParts = type.getPropertyValues(replaced);
        Object[] parts = type.getPropertyValues(copy).clone();
        for (int i = 0; i < types.length; i++) {
            parts[i] = update(types[i], types[i].deepCopy(replacedParts[i], session.getFactory()), parts[i], owner);
        }
        Object adopted = copy;
        if (HAS_REPLACE_VALUES) {
            adopted = type.replacePropertyValues(copy, parts, session);
        } else {
            type.setPropertyValues(copy, parts);
        }
        PropertyAccess parent = type.getMappingModelPart().getParentInjectionAttributePropertyAccess();
        if (parent != null) {
            parent.getSetter().set(adopted, owner);
        }
        return adopted;
    }

    /** Makes the flush fail if the program changes a value that its owner no longer has. */
    void watch(Type type, Object value, Object owner) {
        if (value != null && type.isMutable()) {
            Object before = snapshot(type, value);
            String description = "a " + value.getClass().getName() + " of a " + owner.getClass().getName();
            FencedSession.of(session).changes().watchReplaced(owner, description, () -> !Objects.equals(before, comparable(type, value)));
        }
    }

    private final class BasicValue {
        private final Type type;
        private final Object value;

        BasicValue(Type type, Object value) {
            this.type = type;
            this.value = value;
        }

        @SuppressWarnings("unchecked")
        Object column() {
            if (!(type instanceof BasicType<?> basic)) {
                return value;
            }
            Object converted = basic.convertToRelationalValue(value);
            if (converted != null && basic.getJdbcJavaType() instanceof FormatMapperBasedJavaType<?> jsonOrXml) {
                return ((JavaType<Object>) jsonOrXml).unwrap(converted, String.class, session);
            }
            return converted;
        }

        /** The type's own comparison comes first, since a converter that encrypts gives another column each time. */
        @Override
        public boolean equals(Object object) {
            if (!(object instanceof BasicValue other)) {
                return false;
            }
            if (type.isEqual(value, other.value)) {
                return true;
            }
            Object one = column();
            Object another = other.column();
            if (one instanceof Temporal time && another instanceof Temporal otherTime && time.isSupported(ChronoUnit.NANOS)) {
                return Duration.between(time, otherTime).abs().compareTo(TIME_PRECISION) < 0;
            }
            return Objects.deepEquals(one, another);
        }

        /** The hash codes of other classes may differ for equal columns. */
        @Override
        public int hashCode() {
            boolean exact = value instanceof String || value instanceof Long || value instanceof Integer || value instanceof UUID
                    || value instanceof Enum;
            return exact ? value.hashCode() : 0;
        }
    }
}
