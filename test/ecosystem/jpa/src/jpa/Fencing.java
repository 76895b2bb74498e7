package jpa;

import jakarta.persistence.EntityManager;
import java.lang.reflect.Method;
import java.util.List;
import java.util.Map;
import java.util.function.Consumer;
import org.hibernate.engine.spi.SessionImplementor;
import org.springframework.jdbc.core.JdbcTemplate;
import org.springframework.util.ClassUtils;
import org.springframework.util.ReflectionUtils;
import ticketlock.spring.TransactionFence;
import wallets.Wallet;

/**
 * What a program's calls of the fence do. The starter's calls are compared with stand-ins, which claim nothing in the database. So a run
 * with one of those loses no locks.
 */
record Fencing(String name, boolean losesLocks, Consumer<List<Wallet>> call) {
    static final Fencing NONE = new Fencing("no fence", false, named -> { });
    static final Fencing ALWAYS_THROWS = new Fencing("a fence that always throws", false, named -> {
        throw new IllegalStateException("this fence always throws");
    });
    /** Must be caught letting a stale holder commit. */
    static final Fencing CLAIMS_NOTHING = new Fencing("a claim that does nothing", true, named -> { });

    /** Uses reflection, because this class is also compiled with release 1.3.0. */
    static Fencing claiming(TransactionFence fence) {
        Method claim = ClassUtils.getMethod(TransactionFence.class, "claim", new Class<?>[0]);
        return new Fencing("claim()", true, named -> ReflectionUtils.invokeMethod(claim, fence));
    }

    /** Under repeatable read, the first read fixes what a transaction sees of its rivals. A claim is such a read, and so is this. */
    static Fencing onlyReading(JdbcTemplate jdbc) {
        return new Fencing("a read instead of the fence", false, named -> jdbc.queryForObject("SELECT count(*) FROM card", Long.class));
    }

    /** Release 1.3.0 is run too. It has no call that names entities, and needs none, since it refreshes them all. */
    static Fencing refreshing(TransactionFence fence) {
        Method naming = ReflectionUtils.findMethod(TransactionFence.class, "fenceAndRefresh", Object[].class);
        return new Fencing("fence()", true, named -> {
            if (named.isEmpty() || naming == null) {
                fence.fence();
            } else {
                ReflectionUtils.invokeMethod(naming, fence, (Object) named.toArray());
            }
        });
    }

    /** Treats the loaded entities as release 1.3.0 did. A program that was right with that must still commit. */
    static Fencing refreshingEverything(EntityManager entities) {
        return new Fencing("a fence that refreshes every entity", false, named -> {
            SessionImplementor session = entities.unwrap(SessionImplementor.class);
            if (session.isDirty()) {
                throw new IllegalStateException("an entity has changes that are not flushed");
            }
            for (Map.Entry<Object, ?> loaded : session.getPersistenceContext().reentrantSafeEntityEntries().clone()) {
                if (entities.contains(loaded.getKey())) {
                    entities.refresh(loaded.getKey());
                }
            }
        });
    }

    void fence(List<Wallet> named) {
        call.accept(named);
    }

    /** Compares names, because release 1.3.0 lacks the class. */
    static boolean saysCommitted(RuntimeException e) {
        return e.getClass().getName().equals("ticketlock.CommittedLockLostException");
    }

    @Override
    public String toString() {
        return name;
    }
}
