package starter;

import static org.assertj.core.api.Assertions.assertThat;
import static org.assertj.core.api.Assertions.assertThatThrownBy;

import example.Application;
import example.Counter;
import example.Counters;
import example.Increments;
import example.Label;
import jakarta.persistence.EntityManager;
import jakarta.persistence.EntityManagerFactory;
import jakarta.persistence.EntityNotFoundException;
import jakarta.persistence.PersistenceContext;
import java.util.Collections;
import java.util.List;
import java.util.concurrent.Callable;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.Executors;
import java.util.concurrent.locks.Lock;
import java.util.function.Consumer;
import org.junit.jupiter.api.BeforeEach;
import org.junit.jupiter.api.Test;
import org.springframework.beans.factory.annotation.Autowired;
import org.springframework.boot.test.context.SpringBootTest;
import org.springframework.context.annotation.Import;
import org.springframework.dao.DataAccessException;
import org.springframework.integration.support.locks.LockRegistry;
import org.springframework.jdbc.core.JdbcTemplate;
import org.springframework.jdbc.support.JdbcTransactionManager;
import org.springframework.orm.jpa.EntityManagerHolder;
import org.springframework.transaction.IllegalTransactionStateException;
import org.springframework.transaction.annotation.Propagation;
import org.springframework.transaction.annotation.Transactional;
import org.springframework.transaction.support.TransactionSynchronization;
import org.springframework.transaction.support.TransactionSynchronizationManager;
import org.springframework.transaction.support.TransactionTemplate;
import ticketlock.FencedOffException;
import ticketlock.Held;
import ticketlock.LockLostException;
import ticketlock.spring.CurrentLock;
import ticketlock.spring.TicketLock;
import ticketlock.spring.TransactionFence;
import ticketlock.spring.TransactionalLock;

/** The late release and the fence, with PostgreSQL. */
@SpringBootTest(classes = Application.class)
@Import(TransactionTest.Scopes.class)
class TransactionTest extends WithServer {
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
    }

    @BeforeEach
    void resetCounter() {
        jdbc.execute("DELETE FROM label; DELETE FROM counter WHERE name = 'c'; INSERT INTO counter VALUES ('c', 0)");
    }

    private long total() {
        return jdbc.queryForObject("SELECT total FROM counter WHERE name = 'c'", Long.class);
    }

    private Counter counter() {
        return counters.findById("c").orElseThrow();
    }

    private void fencedIncrement() {
        increments.fenced("c", point -> { });
    }

    private static void nothing() {
    }

    private static void elsewhere(Runnable work) {
        CompletableFuture.runAsync(work).join();
    }

    /** Does what spring.jpa.open-in-view does for a request. */
    private void inRequest(Runnable work) {
        try (EntityManager manager = factory.createEntityManager()) {
            TransactionSynchronizationManager.bindResource(factory, new EntityManagerHolder(manager));
            work.run();
        } finally {
            TransactionSynchronizationManager.unbindResource(factory);
        }
    }

    @Test
    void theLastUnlockTakesEffectAtTheCommitOrRollback() {
        Lock lock = registry.obtain(KEY);
        in.transaction(() -> {
            lock.lock();
            lock.unlock();
            assertThatThrownBy(lock::unlock).isInstanceOf(IllegalMonitorStateException.class);
            in.lock(KEY, () -> in.readLock(TransactionTest::nothing));
            assertThat(isHeld(KEY)).isTrue();
        });
        assertThat(isHeld(KEY)).isFalse();

        assertThatThrownBy(() -> in.transaction(() -> {
            in.readLock(TransactionTest::nothing);
            assertThat(isHeld(KEY)).isTrue();
            throw new ArithmeticException();
        })).isInstanceOf(ArithmeticException.class);
        assertThat(isHeld(KEY)).isFalse();
        assertThat(TransactionSynchronizationManager.getResourceMap()).isEmpty();
    }

    @Test
    void aLockThatIsEnteredAgainOutlastsTheTransaction() {
        Lock lock = registry.obtain(KEY);
        in.transaction(() -> {
            in.lock(KEY, TransactionTest::nothing);
            lock.lock();
        });
        assertThat(isHeld(KEY)).isTrue();
        lock.unlock();
        assertThat(isHeld(KEY)).isFalse();
    }

    @Test
    void anotherTransactionOfTheThreadMustNotEnter() {
        in.transaction(() -> {
            in.lock(KEY, () -> counter().increment());
            assertThatThrownBy(() -> in.newTransaction(registry.obtain(KEY)::tryLock)).isInstanceOf(IllegalTransactionStateException.class);
            assertThatThrownBy(() -> in.newTransaction(() -> in.readLock(TransactionTest::nothing)))
                    .isInstanceOf(IllegalTransactionStateException.class);
            assertThatThrownBy(() -> in.lockedNewTransaction(TransactionTest::nothing))
                    .isInstanceOf(IllegalTransactionStateException.class);
            in.lock(KEY, () -> counter().increment());
        });
        assertThat(total()).isEqualTo(2);
        assertThat(isHeld(KEY)).isFalse();
    }

    @Test
    void aMethodWithATransactionOfItsOwnReleasesWhenThatEnds() {
        in.transaction(() -> {
            in.lockedNewTransaction(() -> counter().increment());
            assertThat(isHeld(KEY)).isFalse();
            in.lockedNewTransaction(() -> counter().increment());
        });
        assertThat(total()).isEqualTo(2);
    }

    @Test
    void aCallbackAfterTheCommitMayLockAndFenceAgain() {
        in.transaction(() -> {
            TransactionSynchronizationManager.registerSynchronization(new TransactionSynchronization() {
                @Override
                public void afterCommit() {
                    in.lockedNewTransaction(TransactionTest.this::fencedIncrement);
                }
            });
            fencedIncrement();
        });
        assertThat(total()).isEqualTo(2);
        assertThat(isHeld(KEY)).isFalse();
    }

    @Test
    void aLossBeforeTheCommitRollsBack() {
        assertThatThrownBy(() -> in.transaction(() -> {
            TransactionalLock lock = (TransactionalLock) registry.obtain(KEY);
            lock.lock();
            Held held = lock.held();
            counter().increment();
            lock.unlock();
            takeAway(held);
        })).isInstanceOf(LockLostException.class);
        assertThat(total()).isZero();
        fencedIncrement();
    }

    @Test
    void aFormerHolderIsFencedOff() {
        assertThatThrownBy(() -> in.lockedTransaction(() -> {
            takeAway(CurrentLock.held());
            elsewhere(this::fencedIncrement);
            fence.fence();
        })).isInstanceOf(FencedOffException.class);
        assertThat(TransactionSynchronizationManager.getResourceMap()).isEmpty();
    }

    @Test
    void theFenceCoversEveryLockedMethodOfTheThread() {
        assertThatThrownBy(() -> in.lock(KEY, () -> {
            takeAway(CurrentLock.held());
            elsewhere(this::fencedIncrement);
            in.lock("inner", () -> in.transaction(fence::fence));
        })).isInstanceOf(FencedOffException.class);
    }

    @Test
    void readersDoNotFenceEachOtherOff() {
        in.readLock(() -> {
            elsewhere(() -> in.readLock(() -> in.transaction(fence::fence)));
            in.transaction(fence::fence);
        });
    }

    @Test
    void aLossIsNoFailureOnceAFencedTransactionIsCommitted() {
        in.lockedTransaction(() -> {
            fence.fence();
            counter().increment();
            takeAway(CurrentLock.held());
        });
        assertThat(total()).isEqualTo(1);
    }

    @Test
    void aCaughtFailureDoesNotLookLikeACommit() {
        assertThatThrownBy(() -> in.lockedTransaction(() -> {
            fence.fence();
            jdbc.update("UPDATE counter SET total = 1 WHERE name = 'c'");
            assertThatThrownBy(() -> jdbc.execute("SELECT 1 / 0")).isInstanceOf(DataAccessException.class);
        })).isInstanceOf(DataAccessException.class);
        assertThatThrownBy(() -> in.lockedTransaction(() -> {
            fence.fence();
            jdbc.execute("ROLLBACK");
        })).isInstanceOf(IllegalTransactionStateException.class);
        assertThat(total()).isZero();
    }

    private static void beforeCommit(Runnable callback) {
        TransactionSynchronizationManager.registerSynchronization(new TransactionSynchronization() {
            @Override
            public void beforeCommit(boolean readOnly) {
                callback.run();
            }
        });
    }

    @Test
    void aFailureThatACallbackHasCaughtDoesNotLookLikeACommit() {
        Runnable update = () -> {
            fence.fence();
            jdbc.update("UPDATE counter SET total = 1 WHERE name = 'c'");
        };
        Runnable fail = () -> assertThatThrownBy(() -> jdbc.execute("SELECT 1 / 0")).isInstanceOf(DataAccessException.class);
        assertThatThrownBy(() -> in.lockedTransaction(() -> {
            update.run();
            beforeCommit(fail);
        })).isInstanceOf(DataAccessException.class);
        assertThatThrownBy(() -> in.transaction(() -> beforeCommit(() -> in.lock(KEY, () -> {
            update.run();
            fail.run();
        })))).isInstanceOf(DataAccessException.class);
        assertThat(total()).isZero();
        assertThat(isHeld(KEY)).isFalse();
        assertThat(TransactionSynchronizationManager.getResourceMap()).isEmpty();
    }

    /** Spring has savepoints only with JDBC's transaction manager. */
    @Test
    void aClaimThatASavepointHasUndoneIsRepeatedBeforeTheCommit() {
        var transactions = new TransactionTemplate(new JdbcTransactionManager(jdbc.getDataSource()));
        Consumer<Runnable> write = meanwhile -> in.lock(KEY, () -> transactions.executeWithoutResult(status -> {
            Object savepoint = status.createSavepoint();
            fence.fence();
            status.rollbackToSavepoint(savepoint);
            meanwhile.run();
            jdbc.update("UPDATE counter SET total = 100 WHERE name = 'c'");
        }));
        write.accept(TransactionTest::nothing);
        assertThatThrownBy(() -> write.accept(() -> {
            takeAway(CurrentLock.held());
            elsewhere(this::fencedIncrement);
        })).isInstanceOf(FencedOffException.class);
        assertThat(total()).isEqualTo(101);
    }

    @Test
    void theFenceNeedsALockAndOneTransaction() {
        assertThatThrownBy(() -> in.transaction(fence::fence)).hasMessageContaining("no @TicketLock method");
        assertThatThrownBy(() -> in.lock(KEY, fence::fence)).isInstanceOf(IllegalTransactionStateException.class);
        assertThatThrownBy(() -> in.lockedTransaction(() -> {
            fence.fence();
            in.newTransaction(fence::fence);
        })).isInstanceOf(IllegalTransactionStateException.class);
    }

    @Test
    void anEntityThatWasLoadedBeforeTheLockIsRefreshedInPlace() {
        inRequest(() -> {
            Counter loaded = counter();
            assertThat(loaded.labels()).isEmpty();
            elsewhere(this::fencedIncrement);
            jdbc.update("INSERT INTO label VALUES (1, 'c')");
            in.lockedTransaction(() -> {
                fence.fence();
                assertThat(loaded.total()).isEqualTo(1);
                assertThat(loaded.labels()).hasSize(1);
                loaded.increment();
                fence.fence(registry.obtain(KEY)); // the same token, so this neither throws nor undoes the change
                assertThat(counter()).isSameAs(loaded);
            });
        });
        assertThat(total()).isEqualTo(2);
    }

    @Test
    void anEntityThatWasChangedOrDeletedMeanwhileIsAnError() {
        inRequest(() -> {
            counter().increment();
            assertThatThrownBy(this::fencedIncrement).hasMessageContaining("not flushed");
        });
        assertThat(total()).isZero();
        inRequest(() -> {
            counter();
            jdbc.update("DELETE FROM counter WHERE name = 'c'");
            assertThatThrownBy(this::fencedIncrement).isInstanceOf(EntityNotFoundException.class);
        });
    }

    @Test
    void aChangedCollectionAndAPendingInsertOrDeleteAreUnflushedChanges() {
        jdbc.update("INSERT INTO label VALUES (1, 'c')");
        List<Runnable> changes = List.of(() -> counter().labels().remove(0), () -> entities.persist(new Label()),
                () -> entities.remove(entities.find(Label.class, 1L)));
        for (Runnable change : changes) {
            assertThatThrownBy(() -> in.transaction(() -> {
                change.run();
                fencedIncrement();
            })).hasMessageContaining("not flushed");
        }
    }

    @Test
    void requestsThatLookBeforeTheyLockLoseNothing() throws Exception {
        Callable<Object> request = Executors.callable(() -> inRequest(() -> {
            counter();
            fencedIncrement();
        }));
        var threads = Executors.newFixedThreadPool(4);
        for (var result : threads.invokeAll(Collections.nCopies(200, request))) {
            result.get();
        }
        threads.shutdown();
        assertThat(total()).isEqualTo(200);
    }
}
