package starter;

import static org.assertj.core.api.Assertions.assertThat;
import static org.assertj.core.api.Assertions.assertThatThrownBy;

import example.Counter;
import java.util.concurrent.locks.Lock;
import java.util.function.Consumer;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.condition.EnabledIf;
import org.springframework.dao.DataAccessException;
import org.springframework.jdbc.support.JdbcTransactionManager;
import org.springframework.transaction.IllegalTransactionStateException;
import org.springframework.transaction.TransactionException;
import org.springframework.transaction.support.TransactionSynchronizationManager;
import org.springframework.transaction.support.TransactionTemplate;
import ticketlock.FencedOffException;
import ticketlock.spring.CurrentLock;

/** The late release and the fence. */
class TransactionTest extends WithDatabase {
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
            afterCommit(() -> in.lockedNewTransaction(this::fencedIncrement));
            fencedIncrement();
        });
        assertThat(total()).isEqualTo(2);
        assertThat(isHeld(KEY)).isFalse();
    }

    @Test
    void aFormerHolderIsFencedOff() {
        assertThatThrownBy(() -> in.lockedTransaction(() -> {
            takeAway(CurrentLock.held());
            elsewhere(this::fencedIncrement);
            fence.claim();
        })).isInstanceOf(FencedOffException.class);
        assertThat(TransactionSynchronizationManager.getResourceMap()).isEmpty();
    }

    @Test
    void theFenceCoversEveryLockedMethodOfTheThread() {
        assertThatThrownBy(() -> in.lock(KEY, () -> {
            takeAway(CurrentLock.held());
            elsewhere(this::fencedIncrement);
            in.lock("inner", () -> in.transaction(fence::claim));
        })).isInstanceOf(FencedOffException.class);
    }

    @Test
    void aNewTransactionUnderAnotherLockPassesTheFence() {
        Runnable inner = () -> in.newTransactionUnderAnotherLock(() -> {
            fence.claim();
            counter().increment();
        });
        in.lockedTransaction(() -> {
            fence.claim();
            inner.run();
        });
        assertThat(total()).isOne();
        assertThatThrownBy(() -> in.lockedTransaction(() -> { // without its own fence, the outer transaction keeps nobody out
            takeAway(CurrentLock.held());
            elsewhere(this::fencedIncrement);
            inner.run();
        })).isInstanceOf(FencedOffException.class);
        assertThatThrownBy(() -> in.lockedTransaction(() -> {
            fence.claim();
            in.newTransactionUnderAnotherLock(() -> {
                takeAway(CurrentLock.held());
                elsewhere(() -> in.newTransactionUnderAnotherLock(fence::claim));
                fence.claim();
            });
        })).isInstanceOf(FencedOffException.class);
    }

    @Test
    void readersDoNotFenceEachOtherOff() {
        in.readLock(() -> {
            elsewhere(() -> in.readLock(() -> in.transaction(fence::claim)));
            in.transaction(fence::claim);
        });
    }

    /** Only PostgreSQL aborts a transaction when one of its statements fails. */
    @Test
    @EnabledIf("starter.Database#isPostgreSQL")
    void aCaughtFailureDoesNotLookLikeACommit() {
        assertThatThrownBy(() -> in.lockedTransaction(() -> {
            fence.claim();
            jdbc.update("UPDATE counter SET total = 1 WHERE name = 'c'");
            assertThatThrownBy(() -> jdbc.execute("SELECT 1 / 0")).isInstanceOf(DataAccessException.class);
        })).isInstanceOf(DataAccessException.class);
        assertThat(total()).isZero();
    }

    @Test
    void aRollbackByTheWorkDoesNotLookLikeACommit() {
        assertThatThrownBy(() -> in.lockedTransaction(() -> {
            fence.claim();
            jdbc.execute("ROLLBACK");
        })).isInstanceOf(IllegalTransactionStateException.class);
        assertThat(total()).isZero();
    }

    /** A deadlock has the effect of this ROLLBACK in MySQL and MariaDB. */
    @Test
    void workThatGoesOnAfterARollbackInACallbackCommitsNothing() {
        Runnable work = () -> {
            fence.claim();
            beforeCommit(() -> {
                jdbc.execute("ROLLBACK");
                jdbc.update("UPDATE counter SET total = 100 WHERE name = 'c'");
            });
        };
        var withoutJpa = new TransactionTemplate(new JdbcTransactionManager(jdbc.getDataSource()));
        assertThatThrownBy(() -> in.lock(KEY, () -> withoutJpa.executeWithoutResult(status -> work.run())))
                .isInstanceOf(TransactionException.class);
        assertThat(total()).isZero();
        assertThatThrownBy(() -> in.lockedTransaction(() -> {
            counter().increment(); // Hibernate writes this after all callbacks
            work.run();
        })).isInstanceOf(TransactionException.class);
        assertThat(total()).isZero();
    }

    @Test
    @EnabledIf("starter.Database#isPostgreSQL")
    void aFailureThatACallbackHasCaughtDoesNotLookLikeACommit() {
        Runnable update = () -> {
            fence.claim();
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
            fence.claim();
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
        assertThatThrownBy(() -> in.transaction(fence::claim)).hasMessageContaining("no @TicketLock method");
        assertThatThrownBy(() -> in.lock(KEY, fence::claim)).isInstanceOf(IllegalTransactionStateException.class);
        assertThatThrownBy(() -> in.lockedTransaction(() -> {
            fence.claim();
            in.newTransaction(fence::claim);
        })).isInstanceOf(IllegalTransactionStateException.class);
    }

    @Test
    void aSecondClaimKeepsWhatWasRefreshedAndChanged() {
        inRequest(() -> {
            Counter loaded = counter();
            assertThat(loaded.labels()).isEmpty();
            elsewhere(this::fencedIncrement);
            jdbc.update("INSERT INTO label VALUES (1, 'c')");
            in.lockedTransaction(() -> {
                fence.claim();
                entities.refresh(loaded);
                assertThat(loaded.total()).isEqualTo(1);
                assertThat(loaded.labels()).hasSize(1);
                loaded.increment();
                fence.claim(registry.obtain(KEY)); // the same token, so this neither throws nor undoes the change
                assertThat(counter()).isSameAs(loaded);
            });
        });
        assertThat(total()).isEqualTo(2);
    }

    @Test
    void requestsThatLookBeforeTheyLockLoseNothingIfTheyRefresh() throws Exception {
        concurrently(200, () -> inRequest(() -> {
            counter();
            in.lockedTransaction(() -> {
                fence.claim();
                entities.refresh(counter());
                counter().increment();
            });
        }));
        assertThat(total()).isEqualTo(200);
    }
}
