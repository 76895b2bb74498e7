package jpa;

import jakarta.persistence.EntityManager;
import jakarta.persistence.LockModeType;
import java.util.ArrayList;
import java.util.HashMap;
import java.util.HashSet;
import java.util.List;
import java.util.Locale;
import java.util.Map;
import java.util.Set;
import java.util.concurrent.CompletableFuture;
import java.util.function.Consumer;
import jpa.Key.Cell;
import org.hibernate.Hibernate;
import org.springframework.transaction.support.TransactionSynchronization;
import org.springframework.transaction.support.TransactionSynchronizationManager;
import ticketlock.Held;
import ticketlock.spring.CurrentLock;
import wallets.Amounts;
import wallets.Wallet;

/**
 * Runs steps in one persistence context, and tells its {@link Referee}. The program, each rival and each call with REQUIRES_NEW has an
 * actor of its own. A step does nothing if its variable is null, as after a rival has deleted the wallet.
 */
final class Actor {
    /** When a lock is lost. */
    enum Moment {
        NOW, AT_THE_NEXT_WRITE, DURING_THE_COMMIT;

        @Override
        public String toString() {
            return name().toLowerCase(Locale.ROOT).replace('_', ' ');
        }
    }

    final Referee referee;
    private final Run run;
    private final Application application;
    private final EntityManager entities;
    private final boolean openInView;
    private final Map<Key, Wallet> variables = new HashMap<>();
    /** The variables that hold a lazy reference whose version the program has not seen yet. */
    private final Set<Key> unloaded = new HashSet<>();
    private final Map<Cell, Amounts> kept = new HashMap<>();
    private final List<Key> locks = new ArrayList<>();
    private boolean inTransaction;

    Actor(Run run, boolean openInView) {
        this.run = run;
        this.openInView = openInView;
        application = run.application;
        entities = application.entities;
        referee = new Referee(run.ledger, application.isMariaDB());
    }

    void perform(List<Step> steps) {
        steps.forEach(step -> step.action().accept(this));
    }

    void inTransaction(List<Step> body) {
        call(application.methods::transaction, body);
    }

    void inReadOnlyTransaction(List<Step> body) {
        call(application.methods::readOnlyTransaction, body);
    }

    void inLockedMethod(Key key, List<Step> body) {
        locks.add(key);
        referee.entersLockedMethod();
        call(work -> application.methods.locked(key.toString(), work), body);
        referee.leftLockedMethod();
        locks.remove(locks.size() - 1);
    }

    void inLockedNewTransaction(Key key, List<Step> body) {
        Actor inner = new Actor(run, false);
        inner.locks.add(key);
        inner.call(work -> application.methods.lockedInNewTransaction(key.toString(), work), body);
    }

    private void call(Consumer<Runnable> method, List<Step> body) {
        if (inTransaction) {
            method.accept(() -> perform(body));
            return;
        }
        inTransaction = true;
        referee.began();
        try {
            method.accept(() -> perform(body));
        } catch (RuntimeException e) {
            if (Fencing.saysCommitted(e)) {
                referee.committed(true);
            }
            throw e;
        }
        referee.committed(false);
        inTransaction = false;
        if (!openInView) {
            referee.contextCleared();
        }
    }

    void letRivalRun(Step call) {
        if (run.hasRivals) {
            CompletableFuture.runAsync(() -> new Actor(run, false).actAsRival(call), work -> new Thread(work).start()).join();
        }
    }

    private void actAsRival(Step call) {
        Map<Cell, Long> before = run.ledger.sums();
        try {
            perform(List.of(call));
        } catch (RuntimeException e) {
            run.rivalFailed(e);
            return;
        }
        run.ledger.rivalChangedSums(before);
        variables.forEach((key, wallet) -> { // a rival has one variable
            run.ledger.rivalCommitted(key);
            if (!run.ledger.exists(key)) {
                run.ledger.rivalLeftVersion(key, Long.MAX_VALUE);
            } else if (wallet.version() != referee.knownVersion(key)) {
                run.ledger.rivalLeftVersion(key, wallet.version());
            }
        });
    }

    void fence(List<Key> named) {
        List<Key> present = named.stream().filter(key -> variable(key) != null).toList();
        referee.callsFence(locks);
        run.fencing.fence(present.stream().map(variables::get).toList());
        referee.passedFence(locks);
        present.forEach(key -> referee.namedInFence(key, variables.get(key).version()));
    }

    void loseLock(Key key, Moment moment, List<Step> successor) {
        if (!run.fencing.losesLocks()) {
            return;
        }
        Held held = CurrentLock.held();
        Runnable lose = () -> {
            application.takeAway(held);
            referee.lost(key, moment == Moment.DURING_THE_COMMIT);
        };
        if (moment == Moment.NOW) {
            lose.run();
            perform(successor);
            if (run.hasRivals && !successor.isEmpty()) {
                run.overtakenHolders++;
            }
            return;
        }
        if (moment == Moment.AT_THE_NEXT_WRITE) {
            application.driver.beforeNextWrite(lose);
        }
        TransactionSynchronizationManager.registerSynchronization(new TransactionSynchronization() {
            @Override
            public void beforeCompletion() {
                application.driver.forgetNextWrite();
                if (moment == Moment.DURING_THE_COMMIT) {
                    lose.run();
                }
            }
        });
    }

    void lookUp(Key key, Lookup lookup) {
        long before = application.driver.statements();
        assign(key, lookup.get(entities, key));
        if (lookup != Lookup.FIND_FOR_UPDATE) { // a locking read takes no snapshot
            noteReads(before);
        }
    }

    void list(List<Key> keys) {
        Class<? extends Wallet> type = keys.get(0).type();
        List<? extends Wallet> found = entities.createQuery("SELECT w FROM " + type.getSimpleName() + " w WHERE w.id IN :ids", type)
                .setParameter("ids", keys.stream().map(Key::id).toList()).getResultList();
        referee.readDatabase();
        keys.forEach(key -> assign(key, found.stream().filter(wallet -> wallet.id() == key.id()).findAny().orElse(null)));
    }

    private void assign(Key key, Wallet wallet) {
        variables.put(key, wallet);
        unloaded.remove(key);
        if (!Hibernate.isInitialized(wallet)) {
            unloaded.add(key);
        } else if (wallet != null) {
            referee.lookedUp(key, wallet.version());
        }
    }

    private Wallet variable(Key key) {
        Wallet wallet = variables.get(key);
        referee.used(key);
        if (unloaded.remove(key)) {
            referee.lookedUp(key, wallet.version());
        }
        return wallet;
    }

    private void use(Key key, Consumer<Wallet> action) {
        Wallet wallet = variable(key);
        if (wallet != null) {
            action.accept(wallet);
        }
    }

    void read(Cell cell) {
        long before = application.driver.statements();
        use(cell.key(), wallet -> {
            long sum = wallet.amounts(cell.part()).sum();
            referee.read(cell, sum);
            run.reads.add(cell + " = " + Rows.amounts(sum));
        });
        noteReads(before);
    }

    private void noteReads(long statementsBefore) {
        if (application.driver.statements() > statementsBefore) {
            referee.readDatabase();
        }
    }

    void keep(Cell cell) {
        use(cell.key(), wallet -> kept.put(cell, wallet.amounts(cell.part())));
    }

    void add(Cell cell, boolean isKept, long amount) {
        use(cell.key(), wallet -> {
            referee.changed(cell, amount, 0);
            toChange(wallet, cell, isKept).add(amount);
        });
    }

    void remove(Cell cell, boolean isKept, long sum) {
        use(cell.key(), wallet -> {
            Amounts amounts = toChange(wallet, cell, isKept);
            referee.changed(cell, 0, amounts.sum() & sum);
            amounts.remove(sum);
        });
    }

    private Amounts toChange(Wallet wallet, Cell cell, boolean isKept) {
        if (!isKept) {
            return wallet.amounts(cell.part());
        }
        referee.changesKeptObject(cell);
        return kept.get(cell);
    }

    void checkVersion(Key key) {
        use(key, wallet -> {
            referee.checkedVersion(key);
            entities.lock(wallet, LockModeType.OPTIMISTIC_FORCE_INCREMENT);
        });
    }

    void save(Key key) {
        use(key, entities::merge);
    }

    void create(Key key) {
        Wallet wallet = key.newWallet();
        entities.persist(wallet);
        referee.created(key);
        assign(key, wallet);
    }

    void delete(Key key) {
        use(key, wallet -> {
            referee.deleted(key);
            entities.remove(wallet);
        });
    }

    void deleteWithSql(Key key) {
        use(key, wallet -> {
            flush();
            referee.deleted(key);
            Rows.deletionOf(key).forEach(sql -> entities.createNativeQuery(sql).executeUpdate());
        });
    }

    void flush() {
        entities.flush();
    }

    void flushAndClear() {
        flush();
        entities.clear();
        referee.contextCleared();
    }
}
