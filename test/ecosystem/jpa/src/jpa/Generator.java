package jpa;

import java.util.ArrayList;
import java.util.HashSet;
import java.util.List;
import java.util.Set;
import java.util.SplittableRandom;
import java.util.function.Predicate;
import java.util.stream.Stream;
import jpa.Actor.Moment;
import jpa.Key.Cell;
import jpa.Key.Kind;
import wallets.Part;

/**
 * Draws a program from a seed. It changes a wallet that a rival also uses only after that wallet's fence, or where a version protects the
 * change, or directly before the fence.
 *
 * <p>A program uses few wallets and few of their parts, so that it often meets the rival.
 */
final class Generator {
    /** Only methods with REQUIRES_NEW use this wallet, which would otherwise be rivals of their own callers. */
    private static final Key NUMBERS = new Key(Kind.ACCOUNT, 9);
    private static final int DEEPEST_CALL = 2;

    private final SplittableRandom random;
    private final boolean openInView;
    /** Whether many holders lose their locks to a successor before they reach the fence, which is rare otherwise. */
    private final boolean favoursStaleHolders;
    private final List<Part> parts = new ArrayList<>();
    private final List<Key> initialWallets = new ArrayList<>();
    /** The wallets that the program has not deleted. */
    private final List<Key> wallets = new ArrayList<>();
    /** The wallets that rivals may change. */
    private final Set<Key> contested = new HashSet<>();
    private final Set<Key> variables = new HashSet<>();
    private final Set<Cell> kept = new HashSet<>();
    /** The locks of the methods that the program is in. */
    private final List<Key> calls = new ArrayList<>();
    /** Is null between transactions. */
    private Transaction transaction;
    private long nextAmount = 4;
    private long nextId = NUMBERS.id() + 1;

    private static final class Transaction {
        final Set<Key> locked = new HashSet<>();
        final Set<Key> fenced = new HashSet<>();
        final Set<Key> lost = new HashSet<>();
        final Set<Key> changed = new HashSet<>();
        /** A rival would have to wait for the rows of these. */
        final Set<Key> flushed = new HashSet<>();
    }

    private Generator(long seed, boolean favoursStaleHolders) {
        this.favoursStaleHolders = favoursStaleHolders;
        random = new SplittableRandom(seed);
        openInView = chance(60);
        repeat(1, 2, () -> parts.add(pick(List.of(Part.values()))));
        for (int id = between(2, 3); id > 0; id--) {
            Key key = new Key(pick(List.of(Kind.ACCOUNT, Kind.REFUND)), id);
            wallets.add(key);
            if (id == 1 || chance(65)) {
                contested.add(key);
            }
        }
        if (chance(15)) { // never contested: every flush writes it, and would undo a rival's change with or without the fence
            wallets.add(new Key(Kind.CUSTOMER, 4));
        }
        initialWallets.addAll(wallets);
    }

    static Program program(long seed) {
        return new Generator(seed, false).draw(seed);
    }

    static Program programWithStaleHolders(long seed) {
        return new Generator(seed, true).draw(seed);
    }

    private Program draw(long seed) {
        List<Step> steps = request();
        return new Program(seed, openInView, initialWallets, steps);
    }

    private List<Step> request() {
        List<Step> steps = new ArrayList<>();
        for (int rounds = between(1, 2); rounds > 0; rounds--) {
            if (openInView && chance(50)) {
                List<Step> reads = new ArrayList<>();
                repeat(1, 2, () -> look(reads, pick(wallets)));
                steps.addAll(chance(25) ? List.of(Step.readOnlyTransaction(reads)) : reads);
            }
            if (chance(openInView ? 40 : 85)) {
                callersTransaction(steps, rounds == 1 && chance(8));
            } else {
                rivalAndLockedCall(steps);
            }
        }
        return steps;
    }

    private void callersTransaction(List<Step> steps, boolean declines) {
        List<Step> body = new ArrayList<>();
        if (openInView && chance(20)) {
            rival(steps, pick(wallets));
        }
        transaction = new Transaction();
        repeat(0, 2, () -> look(body, pick(wallets)));
        repeat(0, 1, () -> work(body, pick(wallets)));
        repeat(1, 2, () -> {
            rivalAndLockedCall(body);
            repeat(0, 2, () -> work(body, pick(wallets)));
        });
        if (declines) {
            body.add(Step.decline());
        }
        endTransaction();
        steps.add(Step.transaction(body));
    }

    private void endTransaction() {
        transaction = null;
        if (!openInView) {
            forgetVariables();
        }
    }

    private void forgetVariables() {
        variables.clear();
        kept.clear();
    }

    private void rivalAndLockedCall(List<Step> steps) {
        Key key = pickWallet(wallet -> transaction == null || !transaction.lost.contains(wallet)); // nobody can enter a lost lock again
        if (key == null) {
            return;
        }
        Key target = chance(60) ? key : pick(wallets);
        if ((openInView || transaction != null) && chance(70)) {
            look(steps, target);
        }
        boolean changesFirst = variables.contains(key) && chance(12);
        if (changesFirst) {
            change(steps, key.cell(pick(parts)));
        }
        if (chance(85)) {
            rival(steps, target);
        }
        lockedCall(steps, key, changesFirst || chance(92));
        if (transaction != null && wallets.contains(target) && variables.contains(target) && chance(30)) {
            changeIfAllowed(steps, target);
        }
    }

    private void lockedCall(List<Step> steps, Key key, boolean fences) {
        boolean outermost = transaction == null;
        if (outermost) {
            transaction = new Transaction();
        }
        boolean loses = !transaction.locked.contains(key) && chance(fences && !favoursStaleHolders ? 7 : 60);
        boolean losesFirst = loses && (favoursStaleHolders || chance(40));
        transaction.locked.add(key);
        calls.add(key);

        List<Step> body = new ArrayList<>();
        if (losesFirst) {
            transaction.lost.add(key);
            boolean rivalCanWrite = contested.contains(key) && !transaction.flushed.contains(key);
            boolean hasSuccessor = rivalCanWrite && (favoursStaleHolders || chance(50));
            body.add(Step.loseLock(key, Moment.NOW, hasSuccessor ? List.of(Step.rival(rivalsCall(key))) : List.of()));
        }
        if (fences) {
            body.add(Step.fence());
            transaction.fenced.addAll(calls);
        }
        if (loses && !losesFirst) {
            transaction.lost.add(key);
            body.add(Step.loseLock(key, pick(List.of(Moment.values())), List.of()));
        }
        if (!variables.contains(key) || chance(60)) {
            lookUp(body, key);
        }
        if (chance(85)) {
            changeIfAllowed(body, key);
        }
        repeat(0, 2, () -> work(body, wallets.contains(key) && chance(70) ? key : pick(wallets)));
        if (calls.size() < DEEPEST_CALL && chance(15)) {
            rivalAndLockedCall(body);
        }
        if (body.isEmpty()) {
            look(body, key);
        }

        calls.removeLast();
        if (outermost) {
            endTransaction();
        }
        steps.add(Step.locked(key, body));
    }

    private void rival(List<Step> steps, Key key) {
        boolean wouldWait = transaction != null && (transaction.locked.contains(key) || transaction.flushed.contains(key));
        if (contested.contains(key) && !wouldWait) {
            steps.add(Step.rival(rivalsCall(key)));
        }
    }

    private Step rivalsCall(Key key) {
        List<Step> changes = new ArrayList<>();
        if (chance(8)) {
            changes.add(Step.delete(key));
        } else {
            repeat(1, 2, () -> changes.add(randomChange(key.cell(pick(parts)), false)));
        }
        return Step.locked(key, asInTheGuide(key, changes));
    }

    private static List<Step> asInTheGuide(Key key, List<Step> changes) {
        return Stream.concat(Stream.of(Step.fence(), Step.lookUp(key, Lookup.FIND)), changes.stream()).toList();
    }

    /** Adds steps that change nothing. */
    private void look(List<Step> steps, Key key) {
        if (!variables.contains(key) || chance(20)) {
            lookUp(steps, key);
        }
        Cell cell = key.cell(pick(parts));
        if (chance(75)) {
            steps.add(Step.read(cell));
        }
        if (cell.part() != Part.BALANCE && !kept.contains(cell) && chance(40)) {
            steps.add(Step.keep(cell));
            kept.add(cell);
        }
        if (steps.isEmpty()) {
            lookUp(steps, key);
        }
    }

    private void lookUp(List<Step> steps, Key key) {
        if (chance(10)) {
            List<Key> listed = wallets.stream().filter(wallet -> wallet.kind() == key.kind()).toList();
            steps.add(Step.list(listed));
            variables.addAll(listed);
            noteFlush();
            return;
        }
        Lookup lookup = pick(List.of(Lookup.values()));
        if (chance(35) || !lookup.worksFor(key) || lookup == Lookup.FIND_FOR_UPDATE && !mayLockRow(key)) {
            lookup = Lookup.FIND;
        }
        steps.add(Step.lookUp(key, lookup));
        variables.add(key);
        if (lookup.flushes()) {
            noteFlush();
        }
    }

    /** Hibernate 7.4 drops changes inside the embeddables and converted values of an entity loaded for update, also without the fence. */
    private boolean mayLockRow(Key key) {
        return isFenced(key) && !parts.contains(Part.ADDRESS) && !parts.contains(Part.SETTINGS);
    }

    /** Adds any step that can stand in a transaction, or none if the one that it draws does not fit. */
    private void work(List<Step> steps, Key key) {
        int draw = random.nextInt(100);
        if (draw < 28 || !variables.contains(key)) {
            look(steps, key);
        } else if (draw < 66) {
            changeIfAllowed(steps, key);
        } else if (draw < 72) {
            checkVersion(steps, key);
        } else if (draw < 77) {
            steps.add(Step.save(key));
            kept.removeIf(cell -> cell.key().equals(key)); // a merge may replace the wallet's objects with copies
        } else if (draw < 87) {
            delete(steps, key);
        } else if (draw < 90) {
            create(steps);
        } else if (draw < 94) {
            takeNumber(steps);
        } else if (draw < 98) {
            steps.add(Step.flush());
            noteFlush();
        } else {
            steps.add(Step.flushAndClear());
            noteFlush();
            forgetVariables();
        }
    }

    private void changeIfAllowed(List<Step> steps, Key key) {
        Part part = pick(parts);
        if (!contested.contains(key) || isFenced(key) || key.isVersioned() && part.changesVersion()) {
            change(steps, key.cell(part));
        }
    }

    private void change(List<Step> steps, Cell cell) {
        steps.add(randomChange(cell, kept.contains(cell) && chance(70)));
        if (transaction != null) {
            transaction.changed.add(cell.key());
        }
    }

    private Step randomChange(Cell cell, boolean isKept) {
        if (chance(70) && nextAmount < Long.MAX_VALUE / 2) {
            long amount = nextAmount;
            nextAmount *= 2;
            return Step.add(cell, isKept, amount);
        }
        return chance(60) ? Step.remove(cell, isKept, between(1, 2)) : Step.clear(cell, isKept);
    }

    private void checkVersion(List<Step> steps, Key key) {
        if (key.isVersioned()) {
            steps.add(Step.checkVersion(key));
        }
    }

    private void delete(List<Step> steps, Key key) {
        if (wallets.size() == 1 || contested.contains(key) && !isFenced(key) && !key.isVersioned()) {
            return;
        }
        if (!contested.contains(key) && key.kind() != Kind.CUSTOMER && chance(60)) {
            steps.add(Step.deleteWithSql(key));
            noteFlush();
        } else {
            steps.add(Step.delete(key));
        }
        wallets.remove(key);
    }

    private void create(List<Step> steps) {
        Key key = new Key(pick(List.of(Kind.ACCOUNT, Kind.REFUND)), nextId++);
        steps.add(Step.create(key));
        wallets.add(key);
        variables.add(key);
    }

    private void takeNumber(List<Step> steps) {
        if (!initialWallets.contains(NUMBERS)) {
            initialWallets.add(NUMBERS);
        }
        steps.add(Step.lockedInNewTransaction(NUMBERS, asInTheGuide(NUMBERS, List.of(randomChange(NUMBERS.cell(Part.BALANCE), false)))));
    }

    private boolean isFenced(Key key) {
        return transaction != null && transaction.fenced.contains(key);
    }

    private void noteFlush() {
        if (transaction != null) {
            transaction.flushed.addAll(transaction.changed);
        }
    }

    /** Returns null if no wallet fits. */
    private Key pickWallet(Predicate<Key> fits) {
        List<Key> fitting = wallets.stream().filter(fits).toList();
        return fitting.isEmpty() ? null : pick(fitting);
    }

    private <T> T pick(List<T> choices) {
        return choices.get(random.nextInt(choices.size()));
    }

    private boolean chance(int percent) {
        return random.nextInt(100) < percent;
    }

    private int between(int least, int most) {
        return random.nextInt(least, most + 1);
    }

    private void repeat(int least, int most, Runnable draw) {
        for (int count = between(least, most); count > 0; count--) {
            draw.run();
        }
    }
}
