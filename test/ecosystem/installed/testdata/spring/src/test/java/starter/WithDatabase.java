package starter;

import example.Application;
import example.Counter;
import example.Counters;
import example.Increments;
import jakarta.persistence.EntityManager;
import jakarta.persistence.EntityManagerFactory;
import jakarta.persistence.PersistenceContext;
import java.time.Duration;
import java.time.Instant;
import java.util.Collections;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.ExecutionException;
import java.util.concurrent.Executors;
import net.javacrumbs.shedlock.core.DefaultLockingTaskExecutor;
import net.javacrumbs.shedlock.core.LockConfiguration;
import net.javacrumbs.shedlock.core.LockProvider;
import org.junit.jupiter.api.BeforeEach;
import org.springframework.beans.factory.annotation.Autowired;
import org.springframework.boot.test.context.SpringBootTest;
import org.springframework.context.annotation.Import;
import org.springframework.integration.support.locks.LockRegistry;
import org.springframework.jdbc.core.JdbcTemplate;
import org.springframework.orm.jpa.EntityManagerHolder;
import org.springframework.transaction.annotation.Isolation;
import org.springframework.transaction.annotation.Propagation;
import org.springframework.transaction.annotation.Transactional;
import org.springframework.transaction.support.TransactionSynchronization;
import org.springframework.transaction.support.TransactionSynchronizationManager;
import ticketlock.spring.TicketLock;
import ticketlock.spring.TransactionFence;

/** The base of the tests that run in the example application. Its lease is so long that no renewal reveals a loss. */
@SpringBootTest(classes = Application.class, properties = "ticketlock.lease=1h")
@Import(WithDatabase.Scopes.class)
abstract class WithDatabase extends WithServer {
    static final String KEY = "counter/c";

    @Autowired
    Scopes in;
    @Autowired
    Increments increments;
    @Autowired
    Counters counters;
    @Autowired
    TransactionFence fence;
    @Autowired
    LockRegistry registry;
    @Autowired
    LockProvider provider;
    @Autowired
    JdbcTemplate jdbc;
    @Autowired
    EntityManagerFactory factory;
    @PersistenceContext
    EntityManager entities;

    static class Scopes {
        @Transactional
        public void transaction(Runnable work) {
            work.run();
        }

        @Transactional(isolation = Isolation.READ_COMMITTED)
        public void readCommittedTransaction(Runnable work) {
            work.run();
        }

        @Transactional(propagation = Propagation.REQUIRES_NEW)
        public void newTransaction(Runnable work) {
            work.run();
        }

        @TicketLock(key = "#key")
        public void lock(String key, Runnable work) {
            work.run();
        }

        @TicketLock(key = "'counter/c'", shared = true)
        public void readLock(Runnable work) {
            work.run();
        }

        @TicketLock(key = "'counter/c'")
        @Transactional
        public void lockedTransaction(Runnable work) {
            work.run();
        }

        @TicketLock(key = "'counter/c'")
        @Transactional(propagation = Propagation.REQUIRES_NEW)
        public void lockedNewTransaction(Runnable work) {
            work.run();
        }

        @TicketLock(key = "'number'")
        @Transactional(propagation = Propagation.REQUIRES_NEW)
        public void newTransactionUnderAnotherLock(Runnable work) {
            work.run();
        }
    }

    @BeforeEach
    void resetCounter() {
        jdbc.batchUpdate("DELETE FROM label", "DELETE FROM counter WHERE name = 'c'", "INSERT INTO counter VALUES ('c', 0)");
    }

    long total() {
        return jdbc.queryForObject("SELECT total FROM counter WHERE name = 'c'", Long.class);
    }

    Counter counter() {
        return counters.findById("c").orElseThrow();
    }

    void fencedIncrement() {
        increments.fenced("c", point -> { });
    }

    void job(String name, Runnable work) {
        new DefaultLockingTaskExecutor(provider).executeWithLock(work,
                new LockConfiguration(Instant.now(), name, Duration.ofHours(1), Duration.ZERO));
    }

    static void nothing() {
    }

    static void elsewhere(Runnable work) {
        CompletableFuture.runAsync(work).join();
    }

    /** Runs the work so many times, on four threads. */
    static void concurrently(int times, Runnable work) throws InterruptedException, ExecutionException {
        var threads = Executors.newFixedThreadPool(4);
        try {
            for (var result : threads.invokeAll(Collections.nCopies(times, Executors.callable(work)))) {
                result.get();
            }
        } finally {
            threads.shutdown();
        }
    }

    /** Does what spring.jpa.open-in-view does for a request. */
    void inRequest(Runnable work) {
        try (EntityManager manager = factory.createEntityManager()) {
            TransactionSynchronizationManager.bindResource(factory, new EntityManagerHolder(manager));
            work.run();
        } finally {
            TransactionSynchronizationManager.unbindResource(factory);
        }
    }

    static void beforeCommit(Runnable callback) {
        TransactionSynchronizationManager.registerSynchronization(new TransactionSynchronization() {
            @Override
            public void beforeCommit(boolean readOnly) {
                callback.run();
            }
        });
    }

    static void afterCommit(Runnable callback) {
        TransactionSynchronizationManager.registerSynchronization(new TransactionSynchronization() {
            @Override
            public void afterCommit() {
                callback.run();
            }
        });
    }
}
