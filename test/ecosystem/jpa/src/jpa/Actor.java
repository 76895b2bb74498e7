package jpa;

import jakarta.persistence.EntityManager;
import jakarta.persistence.LockModeType;
import java.util.ArrayList;
import java.util.HashMap;
import java.util.List;
import java.util.Locale;
import java.util.Map;
import java.util.concurrent.CompletableFuture;
import java.util.function.Consumer;
import jpa.Key.Cell;
import org.springframework.transaction.support.TransactionSynchronization;
import org.springframework.transaction.support.TransactionSynchronizationManager;
import ticketlock.CommittedLockLostException;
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
    private final Map<Key, Wallet> variables = new HashMap<>();
    private final Map<Cell, Amounts> kept = new HashMap<>();
    private final List<Key> locks = new ArrayList<>();
    private boolean inTransaction;

    Actor(Run run) {
        this.run = run;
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
        call(work -> application.methods.locked(key.toString(), work), body);
        locks.removeLast();
    }

    void inLockedNewTransaction(Key key, List<Step> body) {
        Actor inner = new Actor(run);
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
        } catch (CommittedLockLostException e) {
            referee.committed(true);
            throw e;
        }
        referee.committed(false);
        inTransaction = false;
    }

    void letRivalRun(Step call) {
        if (run.hasRivals) {
            CompletableFuture.runAsync(() -> new Actor(run).actAsRival(call), work -> new Thread(work).start()).join();
        }
    }

    /** The program stands still, so a rival that needs one of its row locks can only give up. */
    private void actAsRival(Step call) {
        try {
            perform(List.of(call));
        } catch (RuntimeException e) {
            run.rivalGaveUp = true;
            return;
        }
        variables.keySet().forEach(run.ledger::rivalCommitted); // a rival has one variable
    }

    void fence() {
        referee.callsFence(locks);
        run.fencing.call().run();
        referee.passedFence(locks);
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
        variables.put(key, lookup.get(entities, key));
        if (lookup != Lookup.FIND_FOR_UPDATE) { // a locking read takes no snapshot
            noteReads(before);
        }
    }

    void list(List<Key> keys) {
        Class<? extends Wallet> type = keys.get(0).type();
        List<? extends Wallet> found = entities.createQuery("SELECT w FROM " + type.getSimpleName() + " w WHERE w.id IN :ids", type)
                .setParameter("ids", keys.stream().map(Key::id).toList()).getResultList();
        referee.readDatabase();
        keys.forEach(key -> variables.put(key, found.stream().filter(wallet -> wallet.id() == key.id()).findAny().orElse(null)));
    }

    private void use(Key key, Consumer<Wallet> action) {
        Wallet wallet = variables.get(key);
        if (wallet != null) {
            action.accept(wallet);
        }
    }

    void read(Cell cell) {
        long before = application.driver.statements();
        use(cell.key(), wallet -> run.reads.add(cell + " = " + Rows.amounts(wallet.amounts(cell.part()).sum())));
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
        return isKept ? kept.get(cell) : wallet.amounts(cell.part());
    }

    void checkVersion(Key key) {
        use(key, wallet -> entities.lock(wallet, LockModeType.OPTIMISTIC_FORCE_INCREMENT));
    }

    void save(Key key) {
        use(key, entities::merge);
    }

    void create(Key key) {
        Wallet wallet = key.newWallet();
        entities.persist(wallet);
        referee.created(key);
        variables.put(key, wallet);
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
    }
}
