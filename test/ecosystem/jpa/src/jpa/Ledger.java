package jpa;

import java.util.ArrayList;
import java.util.HashMap;
import java.util.List;
import java.util.Map;
import jpa.Key.Cell;
import wallets.Part;

/** What the database must hold, to judge by the commits that were reported in one run of a program, and what the rivals have done. */
final class Ledger {
    private static final long INITIAL_SUM = 1 + 2;

    /** The promises that the run has broken. */
    final List<String> faults = new ArrayList<>();
    private final Map<Cell, Long> sums = new HashMap<>();
    private final Map<Key, Integer> lastRivalCommit = new HashMap<>();
    private int rivalCommits;
    /** The sum of all amounts that the wallets began with, or that a reported commit has added. */
    private long everCommitted = INITIAL_SUM;

    Ledger(List<Key> wallets) {
        wallets.forEach(key -> create(sums, key));
    }

    static void create(Map<Cell, Long> sums, Key key) {
        for (Part part : Part.values()) {
            sums.put(key.cell(part), INITIAL_SUM);
        }
    }

    /** Returns a copy. A deleted wallet has no cells. */
    Map<Cell, Long> sums() {
        return new HashMap<>(sums);
    }

    void commit(Map<Cell, Long> newSums) {
        sums.clear();
        sums.putAll(newSums);
    }

    void committedAmounts(long sum) {
        everCommitted |= sum;
    }

    boolean wasEverCommitted(long amount) {
        return (everCommitted & amount) != 0;
    }

    /** Time is measured in the commits of rivals. */
    int now() {
        return rivalCommits;
    }

    void rivalCommitted(Key key) {
        rivalCommits++;
        lastRivalCommit.put(key, rivalCommits);
    }

    boolean rivalCommittedSince(Key key, int time) {
        return lastRivalCommit.getOrDefault(key, 0) > time;
    }
}
