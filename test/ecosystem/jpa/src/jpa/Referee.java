package jpa;

import java.util.ArrayDeque;
import java.util.ArrayList;
import java.util.Deque;
import java.util.HashMap;
import java.util.HashSet;
import java.util.List;
import java.util.Map;
import java.util.Optional;
import java.util.Set;
import java.util.stream.Stream;
import jpa.Key.Cell;
import wallets.Part;

/**
 * Watches what one {@link Actor} does and sees, and says when its transaction must not commit, and when it may fail. It knows
 * the promises of TransactionFence, and nothing of how the fence keeps them.
 */
final class Referee {
    private static final int NEVER = Integer.MAX_VALUE;
    private static final String COMMITTED_ALTHOUGH = "a transaction has committed, although ";

    private final Ledger ledger;
    /** Is true for repeatable read, where a transaction sees the database as it was at its first read. */
    private final boolean hasSnapshots;
    private final Map<Key, Sighting> lastSightings = new HashMap<>();
    /** When each wallet was first loaded, or last fenced. */
    private final Map<Key, Integer> knownSince = new HashMap<>();
    /** When a lock last passed the fence for the first time in its transaction. */
    private int lastFence;
    private Refresh refresh = new Refresh(0, Set.of());
    /** What {@link #refresh} was when each of the running locked methods began, the innermost first. */
    private final Deque<Refresh> refreshesOfCallers = new ArrayDeque<>();
    /** Between transactions, this is the next one, which will write what has been changed in the meantime. */
    private Transaction transaction = new Transaction();

    /**
     * What a lookup may expect of the latest fence whose locked method has not returned: when that compared the wallets with their rows,
     * and which keys were fenced then.
     */
    private record Refresh(int time, Set<Key> fenced) {
    }

    /** The version that the program got when it looked a wallet up or named it, and the time of the {@link Refresh} in force then. */
    private record Sighting(long version, int lastFence) {
    }

    /** The amounts that a transaction adds to a cell and removes from it. None is in both. */
    private record Change(long added, long removed) {
        static final Change NONE = new Change(0, 0);

        Change then(Change next) {
            return new Change((added | next.added) & ~next.removed, removed | next.removed & ~added);
        }
    }

    /** Its times are those of {@link Ledger#now}. */
    private static final class Transaction {
        int began = NEVER;
        int firstRead = NEVER;
        final Map<Cell, Change> changes = new HashMap<>();
        final Set<Key> created = new HashSet<>();
        final Set<Key> deleted = new HashSet<>();
        final Set<Key> versionChecked = new HashSet<>();
        /** For each wallet that the program has tried to change, what it knew at the first attempt. */
        final Map<Key, Sighting> basis = new HashMap<>();
        /** The same, only for the attempts that a version protects. */
        final Map<Key, Sighting> versionedBasis = new HashMap<>();
        final Set<Key> used = new HashSet<>();
        final Set<Key> fenced = new HashSet<>();
        /** When each lost lock was lost. */
        final Map<Key, Integer> lost = new HashMap<>();
        final Set<Key> lostDuringCommit = new HashSet<>();
        /** These are faults only if the transaction commits. */
        final List<String> staleReads = new ArrayList<>();
        /** The same for lookups of a wallet with an optimistic lock. The fence leaves it to that lock to stop the commit. */
        final List<String> staleReadsUnderOptimisticLock = new ArrayList<>();
        final List<String> excuses = new ArrayList<>();
        /** Why the claim itself may have been refused. */
        final List<String> refusals = new ArrayList<>();
    }

    Referee(Ledger ledger, boolean hasSnapshots) {
        this.ledger = ledger;
        this.hasSnapshots = hasSnapshots;
    }

    void began() {
        transaction.began = ledger.now();
    }

    void readDatabase() {
        if (transaction.began != NEVER) {
            transaction.firstRead = Math.min(transaction.firstRead, ledger.now());
        }
    }

    /** Hibernate drops the optimistic lock of a detached entity, with or without a fence. docs/SPRING.md lists that limit. */
    void contextCleared() {
        knownSince.clear();
        Set<Key> unlocked = Set.copyOf(transaction.versionChecked);
        transaction.versionChecked.clear();
        unlocked.stream().filter(key -> !reliesOnVersion(key)).forEach(transaction.versionedBasis::remove);
        transaction.staleReadsUnderOptimisticLock.clear();
    }

    void used(Key key) {
        transaction.used.add(key);
    }

    void entersLockedMethod() {
        refreshesOfCallers.push(refresh);
    }

    void leftLockedMethod() {
        refresh = refreshesOfCallers.pop();
    }

    void lookedUp(Key key, long version) {
        boolean hasOptimisticLock = transaction.versionChecked.contains(key);
        sawVersion(key, version, hasOptimisticLock ? transaction.staleReadsUnderOptimisticLock : transaction.staleReads);
    }

    /** The fence must refresh a wallet that is named in its call, even one with an optimistic lock. */
    void namedInFence(Key key, long version) {
        sawVersion(key, version, transaction.staleReads);
    }

    private void sawVersion(Key key, long version, List<String> staleReads) {
        lastSightings.put(key, new Sighting(version, refresh.time));
        knownSince.putIfAbsent(key, ledger.now());
        boolean isDeleted = !expectedSums().containsKey(key.cell(Part.BALANCE));
        Set<Key> promisedFresh = key.isVersioned() ? refresh.fenced : transaction.fenced;
        if (promisedFresh.contains(key) && (isDeleted || ledger.isOutdated(key, version))) {
            staleReads.add("after its fence, the program got an outdated " + key);
        }
    }

    long knownVersion(Key key) {
        return lastSightings.get(key).version;
    }

    void read(Cell cell, long sum) {
        Key key = cell.key();
        boolean isProtected = transaction.fenced.contains(key) && !ledger.isOutdated(key, knownVersion(key));
        Long expected = expectedSums().get(cell);
        if ((isProtected || !ledger.rivalCommittedSince(key, 0)) && expected != null && expected != sum) {
            transaction.staleReads.add("the program read " + Rows.amounts(sum) + " in " + cell + ", which held "
                    + Rows.amounts(expected));
        }
    }

    void changed(Cell cell, long added, long removed) {
        transaction.changes.merge(cell, new Change(added, removed), Change::then);
        noteBasis(cell.key(), cell.part().changesVersion());
    }

    /** A refresh replaces embeddables and converted objects. Release 1.3.0 dropped a change to an old one, which was right by chance. */
    void changesKeptObject(Cell cell) {
        boolean isReplaced = cell.part() == Part.ADDRESS || cell.part() == Part.SETTINGS;
        if (isReplaced && ledger.wasChangedByRival(cell)) {
            transaction.excuses.add("the program changed a kept object, " + cell + ", after a rival had changed that value");
        }
    }

    void checkedVersion(Key key) {
        transaction.versionChecked.add(key);
        noteBasis(key, true);
    }

    void created(Key key) {
        transaction.created.add(key);
    }

    void deleted(Key key) {
        transaction.deleted.add(key);
        noteBasis(key, true);
    }

    private void noteBasis(Key key, boolean changesVersion) {
        transaction.basis.putIfAbsent(key, lastSightings.get(key));
        if (changesVersion) {
            transaction.versionedBasis.putIfAbsent(key, lastSightings.get(key));
        }
    }

    void lost(Key key, boolean duringCommit) {
        if (duringCommit) {
            transaction.lostDuringCommit.add(key);
        } else {
            transaction.lost.put(key, ledger.now());
        }
    }

    void callsFence(List<Key> locks) {
        for (Key key : transaction.basis.keySet()) {
            if (!transaction.fenced.contains(key) && ledger.rivalCommittedSince(key, knownSince.getOrDefault(key, NEVER))) {
                transaction.excuses.add("the program and a rival had both changed " + key + " before the fence");
            }
        }
        for (Key key : locks) {
            reasonToRefuse(key).ifPresent(transaction.refusals::add);
            if (hasSnapshots && ledger.rivalCommittedSince(key, transaction.began)) {
                transaction.refusals.add("the snapshot may have been older than the commit of the last holder of " + key);
            }
        }
        transaction.used.addAll(locks);
    }

    void passedFence(List<Key> locks) {
        for (Key key : locks) {
            reasonToRefuse(key).ifPresent(reason -> ledger.addFaultOfTheClaim("the fence did not throw, although " + reason));
            if (transaction.fenced.add(key)) {
                lastFence = ledger.now();
            }
            knownSince.replace(key, ledger.now());
        }
        refresh = new Refresh(lastFence, Set.copyOf(transaction.fenced));
    }

    private Optional<String> reasonToRefuse(Key key) {
        if (ledger.rivalCommittedSince(key, transaction.lost.getOrDefault(key, NEVER))) {
            return Optional.of("a newer holder had claimed " + key);
        }
        if (hasSnapshots && ledger.rivalCommittedSince(key, transaction.firstRead)) {
            return Optional.of("the snapshot was older than the commit of the last holder of " + key);
        }
        return Optional.empty();
    }

    /** The transaction has returned, or has thrown the exception which says that it has committed. */
    void committed(boolean lossWasReported) {
        List<String> objections = new ArrayList<>(transaction.staleReads);
        objections.addAll(transaction.staleReadsUnderOptimisticLock);
        transaction.versionedBasis.forEach((key, seen) -> {
            if (ledger.isOutdated(key, seen.version) && reliesOnVersion(key)) {
                objections.add("it rests on version " + seen.version + " of " + key + ", which a rival had changed");
            }
        });
        Map<Cell, Long> sums = expectedSums();
        transaction.changes.forEach((cell, change) -> {
            if (change.added != 0 && !sums.containsKey(cell) && !transaction.deleted.contains(cell.key())) {
                objections.add("it added to " + cell + ", which a rival had deleted");
            }
        });
        objections.forEach(objection -> ledger.faults.add(COMMITTED_ALTHOUGH + objection));
        for (Key key : unfenced(transaction.lost.keySet())) {
            ledger.addFaultOfTheClaim(COMMITTED_ALTHOUGH + "the lock " + key + " had been lost, and was not fenced");
        }
        if (!lossWasReported) {
            for (Key key : unfenced(transaction.lostDuringCommit)) {
                ledger.addFaultOfTheClaim(COMMITTED_ALTHOUGH + "the loss of the lock " + key + " was not reported");
            }
        }
        transaction.changes.values().forEach(change -> ledger.committedAmounts(change.added));
        ledger.commit(sums);
        if (!lossWasReported) { // otherwise the program ends here, and the exception needs an excuse
            transaction = new Transaction();
        }
    }

    private boolean reliesOnVersion(Key key) {
        boolean isChanged = Stream.of(Part.values()).filter(Part::changesVersion)
                .anyMatch(part -> !transaction.changes.getOrDefault(key.cell(part), Change.NONE).equals(Change.NONE));
        return isChanged || transaction.deleted.contains(key) || transaction.versionChecked.contains(key);
    }

    private List<Key> unfenced(Set<Key> keys) {
        return keys.stream().filter(key -> !transaction.fenced.contains(key)).toList();
    }

    /** Returns why the current transaction may fail because of its locks, whatever its entities hold, if there is a reason. */
    Optional<String> excuseOfTheClaim() {
        if (!unfenced(transaction.lost.keySet()).isEmpty() || !unfenced(transaction.lostDuringCommit).isEmpty()) {
            return Optional.of("a lock was lost, and not fenced");
        }
        return transaction.refusals.stream().findFirst();
    }

    /** Returns why the current transaction may fail even with a perfect fence, if there is a reason. */
    Optional<String> excuse() {
        List<String> excuses = new ArrayList<>(transaction.excuses);
        excuseOfTheClaim().ifPresent(excuses::add);
        transaction.basis.forEach((key, seen) -> {
            if (ledger.isOutdated(key, seen.version) && ledger.rivalCommittedSince(key, seen.lastFence)) {
                excuses.add("after a rival had changed " + key + ", the program changed it without a fence and a new lookup");
            }
        });
        for (Key key : transaction.used) {
            if (!ledger.exists(key) && ledger.rivalCommittedSince(key, 0)) {
                excuses.add("the program used " + key + ", which a rival had deleted");
            }
            if (hasSnapshots && ledger.rivalCommittedSince(key, transaction.began)) {
                excuses.add("the program used " + key + ", whose last change may be missing from the snapshot");
            }
        }
        return excuses.stream().findFirst();
    }

    /** Returns what the database would hold if the transaction committed now. */
    private Map<Cell, Long> expectedSums() {
        Map<Cell, Long> sums = ledger.sums();
        transaction.created.forEach(key -> Ledger.create(sums, key));
        transaction.changes.forEach((cell, change) -> sums.computeIfPresent(cell, (same, sum) -> sum & ~change.removed | change.added));
        sums.keySet().removeIf(cell -> transaction.deleted.contains(cell.key()));
        return sums;
    }
}
