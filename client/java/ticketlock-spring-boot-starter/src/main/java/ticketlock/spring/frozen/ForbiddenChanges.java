package ticketlock.spring.frozen;

import jakarta.persistence.OptimisticLockException;
import java.util.ArrayList;
import java.util.Collection;
import java.util.IdentityHashMap;
import java.util.List;
import java.util.Map;
import java.util.function.BooleanSupplier;
import org.hibernate.engine.spi.PersistenceContext;
import org.hibernate.engine.spi.SessionImplementor;

/**
 * Fails a session's flush if the program has changed an object that a refresh could not update in place. Hibernate would drop a change to
 * a replaced value or to a detached entity, and would write an entity whose row is only hidden.
 */
final class ForbiddenChanges {
    private final SessionImplementor session;
    private final List<Watch> replaced = new ArrayList<>();
    private final Map<Object, Watch> gone = new IdentityHashMap<>();

    /** @param owner the watch ends when this entity is no longer managed, or never if it is null */
    private record Watch(Object owner, String description, BooleanSupplier isChanged) {
    }

    ForbiddenChanges(SessionImplementor session) {
        this.session = session;
    }

    void watchReplaced(Object owner, String description, BooleanSupplier isChanged) {
        replaced.add(new Watch(owner, description, isChanged));
    }

    void watchGone(Object entity, String description, BooleanSupplier isChanged) {
        gone.put(entity, new Watch(entity, description, isChanged));
    }

    void watchDetached(Object entity, String description, BooleanSupplier isChanged) {
        gone.put(entity, new Watch(null, description, isChanged));
    }

    void forgetGone(Object entity) {
        gone.remove(entity);
    }

    void requireNone() {
        Watch entity = firstChanged(gone.values());
        if (entity != null) {
            fail(new OptimisticLockException("a change cannot be stored, because the row of " + entity.description()
                    + " has been deleted"));
        }
        Watch value = firstChanged(replaced);
        if (value != null) {
            fail(new IllegalStateException("a change cannot be stored, because it was made to " + value.description() + ", which the fence"
                    + " has replaced because the database had another value; get it from its entity after the fence"));
        }
    }

    /** The change to a detached entity is reported only once, since no rollback ends its watch. */
    private Watch firstChanged(Collection<Watch> watches) {
        PersistenceContext context = session.getPersistenceContextInternal();
        watches.removeIf(watch -> watch.owner() != null && !context.isEntryFor(watch.owner()));
        List<Watch> changed = watches.stream().filter(watch -> watch.isChanged().getAsBoolean()).toList();
        watches.removeIf(watch -> watch.owner() == null && changed.contains(watch));
        return changed.isEmpty() ? null : changed.get(0);
    }

    /** Hibernate does not doom the transaction if the flush is that of a query. */
    private void fail(RuntimeException failure) {
        session.markForRollbackOnly();
        throw failure;
    }
}
