package ticketlock.spring;

import java.util.ArrayList;
import java.util.List;
import java.util.function.BooleanSupplier;
import org.hibernate.engine.spi.PersistenceContext;

/**
 * The mutable objects of a session that a refresh could not update in place. The program may have kept one. Hibernate would not store a
 * change to it, so the flush fails instead.
 */
final class ReplacedObjects {
    private final PersistenceContext context;
    private final List<Watch> watches = new ArrayList<>();

    /** @param owner is null if the object is a detached entity */
    private record Watch(Object owner, String description, BooleanSupplier isChanged) {
    }

    ReplacedObjects(PersistenceContext context) {
        this.context = context;
    }

    /** Watches a former part of an entity, for as long as that entity is managed. */
    void watch(Object owner, String description, BooleanSupplier isChanged) {
        watches.add(new Watch(owner, description + ", which the fence has replaced because the database had another value;"
                + " get it from its entity after the fence", isChanged));
    }

    void watchDetached(String description, BooleanSupplier isChanged) {
        watches.add(new Watch(null, description + ", whose row has been deleted", isChanged));
    }

    /** Reports a change once, since the session may serve further transactions. */
    void requireUnchanged() {
        watches.removeIf(watch -> watch.owner() != null && !context.isEntryFor(watch.owner()));
        List<Watch> changed = watches.stream().filter(watch -> watch.isChanged().getAsBoolean()).toList();
        if (!changed.isEmpty()) {
            watches.removeAll(changed);
            throw new IllegalStateException("a change cannot be stored, because it was made to " + changed.get(0).description());
        }
    }
}
