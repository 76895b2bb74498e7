package ticketlock.spring.frozen;

import java.util.Collections;
import java.util.Map;
import java.util.Optional;
import java.util.Set;
import java.util.WeakHashMap;
import java.util.concurrent.ConcurrentHashMap;
import org.hibernate.SessionEventListener;
import org.hibernate.engine.spi.EntityEntry;
import org.hibernate.engine.spi.SessionFactoryImplementor;
import org.hibernate.engine.spi.SessionImplementor;
import org.hibernate.event.service.spi.EventListenerRegistry;
import org.hibernate.event.spi.AutoFlushEvent;
import org.hibernate.event.spi.AutoFlushEventListener;
import org.hibernate.event.spi.EventType;
import org.hibernate.event.spi.FlushEvent;
import org.hibernate.event.spi.FlushEventListener;
import org.hibernate.event.spi.LoadEvent;
import org.hibernate.event.spi.LoadEventListener;

/**
 * What the fence remembers about a Hibernate session until that is closed. Most sessions need none: only those with an outdated entity or
 * a replaced object.
 */
record FencedSession(Lookups lookups, ForbiddenChanges changes) {
    private static final Map<SessionImplementor, FencedSession> OPEN = new ConcurrentHashMap<>();
    private static final Set<SessionFactoryImplementor> LISTENED_TO = Collections.newSetFromMap(new WeakHashMap<>());

    static FencedSession of(SessionImplementor session) {
        FencedSession fenced = OPEN.get(session);
        if (fenced == null) {
            listenTo(session.getFactory());
            fenced = new FencedSession(new Lookups(session), new ForbiddenChanges(session));
            session.getEventListenerManager().addListener(new Closing(session));
            OPEN.put(session, fenced);
        }
        return fenced;
    }

    static Optional<FencedSession> ifAny(SessionImplementor session) {
        return Optional.ofNullable(OPEN.get(session));
    }

    /** Ends the special treatment of an entity that has been brought up to date. */
    static void forget(SessionImplementor session, Object entity, EntityEntry entry) {
        FencedSession fenced = OPEN.get(session);
        if (fenced != null) {
            fenced.lookups.forget(entry);
            fenced.changes.forgetGone(entity);
        }
    }

    /** Hibernate has these listeners only for a whole factory. */
    private static synchronized void listenTo(SessionFactoryImplementor factory) {
        if (LISTENED_TO.add(factory)) {
            EventListenerRegistry registry = factory.getEventEngine().getListenerRegistry();
            registry.getEventListenerGroup(EventType.LOAD).prependListener(new Events());
            registry.getEventListenerGroup(EventType.FLUSH).prependListener(new Events());
            registry.getEventListenerGroup(EventType.AUTO_FLUSH).prependListener(new Events());
        }
    }

    private static final class Events implements LoadEventListener, FlushEventListener, AutoFlushEventListener {
        /** The other types of load follow an association. */
        @Override
        public void onLoad(LoadEvent event, LoadType type) {
            FencedSession fenced = OPEN.get(event.getSession());
            if (fenced != null && (type == LoadEventListener.GET || type == LoadEventListener.LOAD)) {
                fenced.lookups.byId(event.getEntityClassName(), event.getEntityId());
            }
        }

        @Override
        public void onFlush(FlushEvent event) {
            FencedSession fenced = OPEN.get(event.getSession());
            if (fenced != null) {
                fenced.changes.requireNone();
            }
        }

        @Override
        public void onAutoFlush(AutoFlushEvent event) {
            onFlush(event);
        }
    }

    private record Closing(SessionImplementor session) implements SessionEventListener {
        @Override
        public void end() {
            OPEN.remove(session);
        }
    }
}
