package jpa;

import jakarta.persistence.EntityManager;
import java.util.Map;
import org.hibernate.engine.spi.SessionImplementor;
import org.springframework.jdbc.core.JdbcTemplate;
import ticketlock.spring.TransactionFence;

/**
 * What a program's calls of the fence do. The starter's claim is compared with stand-ins, which claim nothing in the database. So a run
 * with one of those loses no locks.
 */
record Fencing(String name, boolean losesLocks, Runnable call) {
    static final Fencing NONE = new Fencing("no fence", false, () -> { });
    static final Fencing ALWAYS_THROWS = new Fencing("a fence that always throws", false, () -> {
        throw new IllegalStateException("this fence always throws");
    });
    /** Must be caught letting a stale holder commit. */
    static final Fencing CLAIMS_NOTHING = new Fencing("a claim that does nothing", true, () -> { });

    static Fencing claiming(TransactionFence fence) {
        return new Fencing("claim()", true, fence::claim);
    }

    /** Under repeatable read, the first read fixes what a transaction sees of its rivals. A claim is such a read, and so is this. */
    static Fencing onlyReading(JdbcTemplate jdbc) {
        return new Fencing("a read instead of the fence", false, () -> jdbc.queryForObject("SELECT count(*) FROM card", Long.class));
    }

    /** Must be caught changing what a program reads and stores. */
    static Fencing refreshingEverything(EntityManager entities) {
        return new Fencing("a fence that refreshes every entity", false, () -> {
            SessionImplementor session = entities.unwrap(SessionImplementor.class);
            for (Map.Entry<Object, ?> loaded : session.getPersistenceContext().reentrantSafeEntityEntries().clone()) {
                if (entities.contains(loaded.getKey())) {
                    entities.refresh(loaded.getKey());
                }
            }
        });
    }

    @Override
    public String toString() {
        return name;
    }
}
