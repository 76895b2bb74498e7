package jpa;

import java.util.ArrayList;
import java.util.List;
import java.util.Map;
import java.util.TreeMap;

/** Runs programs with one fence, and compares that with its promises and with other runs of the same program. */
final class Comparison {
    /** How often each kind of run has occurred, which shows whether the programs test anything. */
    final Map<String, Integer> tally = new TreeMap<>();
    private final Application application;
    private final Fencing fencing;

    /** The promises that a run has broken, and its exception, if any. */
    record Verdict(List<String> faults, RuntimeException failure) {
        boolean isBad() {
            return !faults.isEmpty();
        }
    }

    Comparison(Application application, Fencing fencing) {
        this.application = application;
        this.fencing = fencing;
    }

    /** Alone, a program reads the same, ends in the same way and leaves the same rows as without the fence. */
    Verdict alone(Program program) {
        Run fenced = Run.alone(application, program, fencing);
        Run plain = Run.alone(application, program, Fencing.NONE);
        List<String> faults = new ArrayList<>(fenced.ledger.faults);
        // Hibernate by itself gets a few programs wrong. For example, it keeps a line that is added, inserted by a merge and removed again
        // before the flush.
        List<String> wrongRows = new ArrayList<>(fenced.differencesFromLedger());
        if (wrongRows.removeAll(plain.differencesFromLedger())) {
            count("alone, and wrong without the fence too");
        }
        wrongRows.forEach(difference -> faults.add("the database differs from the reported commits: " + difference));
        if (fenced.excuse.isPresent()) {
            count("alone, stopped by a lost lock");
        } else {
            count("alone, compared with no fence");
            faults.addAll(differences(fenced, plain));
        }
        return new Verdict(faults, fenced.failure);
    }

    /**
     * The claim promises no fresh entities, and the programs do not refresh theirs. So beside rivals too, a program does what it
     * does without the fence, unless its lock has been lost or its claim is refused. A stale holder must never commit.
     */
    Verdict besideRivals(Program program) {
        Run fenced = Run.besideRivals(application, program, fencing);
        List<String> faults = new ArrayList<>(fenced.ledger.faults);
        if (fenced.excuse.isPresent()) {
            count("beside rivals, stopped by a lost lock or an old snapshot");
        } else if (fenced.declined && fenced.overtakenHolders > 0) {
            // A run without the fence loses no lock, so its rows would lack what the successor has committed.
            count("beside rivals, overtaken and then rolled back by the program");
        } else {
            count("beside rivals, compared with no fence");
            faults.addAll(differences(fenced, Run.besideRivals(application, program, Fencing.onlyReading(application.jdbc))));
        }
        countRivals(fenced);
        return new Verdict(faults, fenced.failure);
    }

    private static List<String> differences(Run fenced, Run plain) {
        if (!fenced.outcome().equals(plain.outcome())) {
            return List.of("the program " + fenced.outcome() + ", but without the fence it " + plain.outcome());
        }
        List<String> differences = new ArrayList<>();
        fenced.rows.differencesFrom(plain.rows).forEach(difference -> differences.add("only with the fence, " + difference));
        if (!fenced.reads.equals(plain.reads)) {
            differences.add("the program reads " + fenced.reads + ", but without the fence " + plain.reads);
        }
        return differences;
    }

    private void count(String kindOfRun) {
        tally.merge(kindOfRun, 1, Integer::sum);
    }

    private void countRivals(Run run) {
        tally.merge("holders that a successor has overtaken", run.overtakenHolders, Integer::sum);
        tally.merge("commits of rivals", run.ledger.now(), Integer::sum);
        tally.merge("runs in which a rival gave up", run.rivalGaveUp ? 1 : 0, Integer::sum);
    }
}
