package jpa;

import java.util.ArrayList;
import java.util.HashMap;
import java.util.HashSet;
import java.util.List;
import java.util.Map;
import java.util.Optional;
import java.util.Set;
import jpa.Key.Cell;

/**
 * Watches what one {@link Actor} does, and says when its transaction must not commit, and when it may fail. It knows
 * the promises of TransactionFence, and nothing of how the fence keeps them.
 */
final class Referee {
    private static final int NEVER = Integer.MAX_VALUE;
    private static final String COMMITTED_ALTHOUGH = "a transaction has committed, although ";

    private final Ledger ledger;
    /** Is true for repeatable read, where a transaction sees the database as it was at its first read. */
    private final boolean hasSnapshots;
    /** Between transactions, this is the next one, which will write what has been changed in the meantime. */
    private Transaction transaction = new Transaction();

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
        final Set<Key> fenced = new HashSet<>();
        /** When each lost lock was lost. */
        final Map<Key, Integer> lost = new HashMap<>();
        final Set<Key> lostDuringCommit = new HashSet<>();
        /** Why the claim may have been refused. */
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

    void changed(Cell cell, long added, long removed) {
        transaction.changes.merge(cell, new Change(added, removed), Change::then);
    }

    void created(Key key) {
        transaction.created.add(key);
    }

    void deleted(Key key) {
        transaction.deleted.add(key);
    }

    void lost(Key key, boolean duringCommit) {
        if (duringCommit) {
            transaction.lostDuringCommit.add(key);
        } else {
            transaction.lost.put(key, ledger.now());
        }
    }

    void callsFence(List<Key> locks) {
        for (Key key : locks) {
            reasonToRefuse(key).ifPresent(transaction.refusals::add);
            if (hasSnapshots && ledger.rivalCommittedSince(key, transaction.began)) {
                transaction.refusals.add("the snapshot may have been older than the commit of the last holder of " + key);
            }
        }
    }

    void passedFence(List<Key> locks) {
        for (Key key : locks) {
            reasonToRefuse(key).ifPresent(reason -> ledger.faults.add("the fence did not throw, although " + reason));
        }
        transaction.fenced.addAll(locks);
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
        for (Key key : unfenced(transaction.lost.keySet())) {
            ledger.faults.add(COMMITTED_ALTHOUGH + "the lock " + key + " had been lost, and was not fenced");
        }
        if (!lossWasReported) {
            for (Key key : unfenced(transaction.lostDuringCommit)) {
                ledger.faults.add(COMMITTED_ALTHOUGH + "the loss of the lock " + key + " was not reported");
            }
        }
        transaction.changes.values().forEach(change -> ledger.committedAmounts(change.added));
        ledger.commit(expectedSums());
        if (!lossWasReported) { // otherwise the program ends here, and the exception needs an excuse
            transaction = new Transaction();
        }
    }

    private List<Key> unfenced(Set<Key> keys) {
        return keys.stream().filter(key -> !transaction.fenced.contains(key)).toList();
    }

    /** Returns why the current transaction may fail because of its locks, whatever its entities hold, if there is a reason. */
    Optional<String> excuse() {
        if (!unfenced(transaction.lost.keySet()).isEmpty() || !unfenced(transaction.lostDuringCommit).isEmpty()) {
            return Optional.of("a lock was lost, and not fenced");
        }
        return transaction.refusals.stream().findFirst();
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
