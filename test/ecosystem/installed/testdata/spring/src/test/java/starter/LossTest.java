package starter;

import static org.assertj.core.api.Assertions.assertThat;
import static org.assertj.core.api.Assertions.assertThatThrownBy;
import static org.assertj.core.api.Assertions.catchThrowable;

import example.Label;
import java.util.ArrayList;
import java.util.List;
import java.util.concurrent.atomic.AtomicInteger;
import java.util.function.BiConsumer;
import java.util.function.Consumer;
import java.util.stream.Stream;
import org.hibernate.FlushMode;
import org.hibernate.Session;
import org.hibernate.SessionEventListener;
import org.junit.jupiter.api.AfterEach;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.EnumSource;
import org.springframework.transaction.interceptor.TransactionAspectSupport;
import org.springframework.transaction.support.TransactionSynchronization;
import org.springframework.transaction.support.TransactionSynchronizationManager;
import ticketlock.CommittedLockLostException;
import ticketlock.Held;
import ticketlock.LockLostException;
import ticketlock.spring.CurrentLock;
import ticketlock.spring.TransactionalLock;

/** What the caller learns, and what the database keeps, when a lock is lost around a commit. */
class LossTest extends WithDatabase {
    /** The ways to do work in a transaction that is checked before its commit. */
    enum Shape { OWN_TRANSACTION, OWN_NEW_TRANSACTION, CALLERS_TRANSACTION, REGISTRY, UNDER_AN_OUTER_LOCK }

    private void run(Shape shape, Consumer<Held> work) {
        Runnable inMethod = () -> work.accept(CurrentLock.held());
        Runnable call = switch (shape) {
            case OWN_TRANSACTION -> () -> in.lockedTransaction(inMethod);
            case OWN_NEW_TRANSACTION -> () -> in.transaction(() -> in.lockedNewTransaction(inMethod));
            case CALLERS_TRANSACTION -> () -> in.transaction(() -> in.lockedTransaction(inMethod));
            case REGISTRY -> () -> in.transaction(() -> underRegistrysLock(work));
            case UNDER_AN_OUTER_LOCK -> () -> in.lock(KEY, () -> in.lockedTransaction(inMethod));
        };
        call.run();
    }

    private void underRegistrysLock(Consumer<Held> work) {
        TransactionalLock lock = (TransactionalLock) registry.obtain(KEY);
        lock.lock();
        try {
            work.accept(lock.held());
        } finally {
            lock.unlock();
        }
    }

    /** The holder learns of this only when it releases. */
    private static void takeAwayUnnoticed(Held held) {
        SERVER.client().release(held.keys().get(0), held.token());
    }

    private void duringFlush(Runnable action) {
        entities.unwrap(Session.class).addEventListeners(new SessionEventListener() {
            private boolean done;

            @Override
            public void flushStart() {
                if (!done) {
                    done = true;
                    action.run();
                }
            }
        });
    }

    @AfterEach
    void nothingIsLeftOnTheThread() {
        assertThat(TransactionSynchronizationManager.getResourceMap()).isEmpty();
        assertThat(isHeld(KEY)).isFalse();
        in.lockedTransaction(WithDatabase::nothing);
        assertThat(isHeld(KEY)).isFalse();
    }

    @ParameterizedTest
    @EnumSource
    void aLossBeforeTheCommitRollsBack(Shape shape) {
        List<Consumer<Runnable>> moments = List.of(Runnable::run, WithDatabase::beforeCommit, this::duringFlush);
        for (Consumer<Runnable> moment : moments) {
            assertThatThrownBy(() -> run(shape, held -> {
                counter().increment();
                moment.accept(() -> takeAway(held));
            })).isExactlyInstanceOf(LockLostException.class);
            assertThat(total()).isZero();
        }
    }

    @ParameterizedTest
    @EnumSource
    void aLossThatOnlyTheReleaseShowsSaysThatTheTransactionHasCommitted(Shape shape) {
        assertThatThrownBy(() -> run(shape, held -> {
            counter().increment();
            takeAwayUnnoticed(held);
        })).isInstanceOfSatisfying(CommittedLockLostException.class,
                loss -> assertThat(loss.reason()).isEqualTo(LockLostException.Reason.NOT_HELD)).hasMessageContaining("has committed");
        assertThat(total()).isOne();
    }

    @ParameterizedTest
    @EnumSource
    void aFencedTransactionCommitsWithoutAnError(Shape shape) {
        for (Consumer<Held> loss : List.<Consumer<Held>>of(WithServer::takeAway, LossTest::takeAwayUnnoticed)) {
            run(shape, held -> {
                fence.claim(held);
                counter().increment();
                loss.accept(held);
            });
        }
        assertThat(total()).isEqualTo(2);
    }

    @ParameterizedTest
    @EnumSource
    void theWorksOwnFailureIsNotReplaced(Shape shape) {
        assertThatThrownBy(() -> run(shape, held -> {
            takeAwayUnnoticed(held);
            throw new ArithmeticException();
        })).isInstanceOf(ArithmeticException.class).satisfies(
                e -> assertThat(e.getSuppressed()).noneMatch(CommittedLockLostException.class::isInstance));
    }

    @Test
    void theErrorComesAfterAllCallbacksAndReleases() {
        List<String> ran = new ArrayList<>();
        assertThatThrownBy(() -> in.transaction(() -> {
            afterCommit(() -> ran.add("earlier"));
            in.lock(KEY, () -> takeAwayUnnoticed(CurrentLock.held()));
            in.lock("kept", WithDatabase::nothing);
            in.lock("also lost", () -> takeAwayUnnoticed(CurrentLock.held()));
            afterCommit(() -> ran.add("later, held: " + isHeld("kept")));
            beforeCommit(() -> afterCommit(() -> ran.add("last")));
        })).isInstanceOf(CommittedLockLostException.class).satisfies(e -> assertThat(e.getSuppressed()).hasSize(1));
        assertThat(ran).containsExactly("earlier", "later, held: false", "last");
    }

    @Test
    void aLockAroundTransactionsSaysWhetherTheLatestHasCommitted() {
        Consumer<Held> commit = held -> {
            takeAway(held);
            in.transaction(() -> counter().increment());
        };
        assertThatThrownBy(() -> underRegistrysLock(commit)).isInstanceOf(CommittedLockLostException.class);
        assertThatThrownBy(() -> in.lock(KEY, () -> commit.accept(CurrentLock.held()))).isInstanceOf(CommittedLockLostException.class);
        assertThat(total()).isEqualTo(2);
        assertThatThrownBy(() -> underRegistrysLock(commit.andThen(held -> in.transaction(() -> {
            throw new ArithmeticException();
        })))).isExactlyInstanceOf(LockLostException.class);
        assertThatThrownBy(() -> underRegistrysLock(held -> {
            counter(); // a read-only transaction
            takeAway(held);
        })).isExactlyInstanceOf(LockLostException.class);
    }

    @Test
    void onlyTheFenceOfTheSameLockAndTransactionExcusesALoss() {
        assertThatThrownBy(() -> in.transaction(() -> {
            in.lock("fenced", fence::claim);
            in.lock(KEY, () -> takeAway(CurrentLock.held()));
        })).isExactlyInstanceOf(LockLostException.class);
        assertThatThrownBy(() -> in.lockedTransaction(() -> {
            in.newTransactionUnderAnotherLock(fence::claim);
            takeAwayUnnoticed(CurrentLock.held());
        })).isInstanceOf(CommittedLockLostException.class);
    }

    @Test
    void aSeparateTransactionMayStillRecordTheLoss() {
        assertThatThrownBy(() -> in.lockedTransaction(() -> {
            takeAway(CurrentLock.held());
            in.newTransaction(() -> counter().increment());
        })).isInstanceOf(LockLostException.class);
        assertThat(total()).isOne();
    }

    @Test
    void theTransactionOfACallbackDoesNotChangeWhatTheCallerIsTold() {
        Runnable rollBack = () -> TransactionAspectSupport.currentTransactionStatus().setRollbackOnly();
        BiConsumer<Runnable, Runnable> lose = (work, callback) -> in.lockedTransaction(() -> {
            takeAwayUnnoticed(CurrentLock.held());
            work.run();
            TransactionSynchronizationManager.registerSynchronization(new TransactionSynchronization() {
                @Override
                public void afterCompletion(int status) {
                    in.newTransaction(callback);
                }
            });
        });
        assertThatThrownBy(() -> lose.accept(WithDatabase::nothing, rollBack)).isInstanceOf(CommittedLockLostException.class);
        assertThatThrownBy(() -> lose.accept(rollBack, WithDatabase::nothing)).isExactlyInstanceOf(LockLostException.class);
    }

    @Test
    void eachCommitOfARequestFlushesOnce() {
        AtomicInteger flushes = new AtomicInteger();
        inRequest(() -> {
            entities.unwrap(Session.class).addEventListeners(new SessionEventListener() {
                @Override
                public void flushStart() {
                    flushes.incrementAndGet();
                }
            });
            in.lockedTransaction(() -> counter().increment());
            in.transaction(() -> counter().increment());
        });
        assertThat(flushes).hasValue(2);
        assertThat(total()).isEqualTo(2);
    }

    /** Returns the types of the exception and its causes, and what the database has kept. */
    private String outcome(Runnable call) {
        resetCounter();
        jdbc.update("INSERT INTO label VALUES (0, NULL)");
        return Stream.iterate(catchThrowable(call::run), e -> e != null, Throwable::getCause).map(Throwable::getClass).toList() + " "
                + total();
    }

    @Test
    void theFlushBeforeTheCheckDoesWhatTheCommitWould() {
        List<Runnable> oddities = List.of(
                () -> entities.persist(new Label()), // its ID is taken
                () -> duringFlush(() -> {
                    throw new ArithmeticException();
                }),
                () -> entities.unwrap(Session.class).setHibernateFlushMode(FlushMode.MANUAL),
                () -> catchThrowable(() -> in.transaction(() -> {
                    entities.persist(new Label());
                    entities.flush();
                })));
        for (Runnable oddity : oddities) {
            Runnable work = () -> {
                counter().increment();
                oddity.run();
            };
            String withoutLock = outcome(() -> in.transaction(work));
            assertThat(outcome(() -> in.lockedTransaction(work))).isEqualTo(withoutLock);
            assertThat(outcome(() -> in.transaction(() -> in.lock(KEY, work)))).isEqualTo(withoutLock);
        }
    }
}
