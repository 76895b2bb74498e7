package jpa;

import java.util.ArrayList;
import java.util.List;
import java.util.Map;
import java.util.TreeMap;
import java.util.stream.Stream;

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
        List<String> faults = objections(program, fenced);
        count("alone", fenced);
        if (fenced.excuse.isPresent()) { // it has lost a lock
            return new Verdict(faults, fenced.failure);
        }
        faults.addAll(differences(fenced, Run.alone(application, program, Fencing.NONE)));
        return new Verdict(faults, fenced.failure);
    }

    /**
     * A fence that only claims promises no fresh entities, and the programs do not refresh theirs. So beside rivals too, a program does
     * what it does without the fence, unless its lock has been lost or its claim is refused. A stale holder must never commit.
     */
    Verdict besideRivalsWithoutRefresh(Program program) {
        Run fenced = Run.besideRivals(application, program, fencing);
        List<String> faults = new ArrayList<>(fenced.ledger.faultsOfTheClaim);
        if (fenced.excuseOfTheClaim.isPresent()) {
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

    /**
     * Beside rivals, the {@link Referee} must not object. A program may fail only if the referee has an excuse, or if the program
     * is right neither without the fence nor with the refresh of release 1.3.0.
     */
    Verdict besideRivals(Program program) {
        Run fenced = Run.besideRivals(application, program, fencing);
        List<String> faults = objections(program, fenced);
        count("beside rivals", fenced);
        if (fenced.failure != null && fenced.excuse.isEmpty()) {
            Stream.of(Fencing.NONE, Fencing.refreshingEverything(application.entities))
                    .filter(other -> Run.besideRivals(application, program.firstSteps(fenced.stepsBegun), other).isRight()).findFirst()
                    .ifPresent(other -> faults.add("the program " + fenced.outcome() + ", but that step is right with " + other));
        }
        return new Verdict(faults, fenced.failure);
    }

    /**
     * Hibernate by itself gets a few programs wrong. For example, it keeps a line that is added, inserted by a merge and removed again
     * before the flush. So an objection does not count if the referee has the very same one with neither fence nor rival.
     */
    private List<String> objections(Program program, Run fenced) {
        List<String> objections = new ArrayList<>(fenced.ledger.faults);
        if (!objections.isEmpty() && objections.removeAll(Run.alone(application, program, Fencing.NONE).ledger.faults)) {
            tally.merge("runs of a program that is wrong with neither fence nor rival", 1, Integer::sum);
        }
        return objections;
    }

    private void count(String kindOfRun) {
        tally.merge(kindOfRun, 1, Integer::sum);
    }

    private void count(String how, Run run) {
        String end = run.failure == null ? "ended normally" : run.excuse.isPresent() ? "failed with an excuse" : "failed otherwise";
        count(how + ", " + end);
        countRivals(run);
    }

    private void countRivals(Run run) {
        tally.merge("holders that a successor has overtaken", run.overtakenHolders, Integer::sum);
        tally.merge("commits of rivals", run.ledger.now(), Integer::sum);
        tally.merge("runs in which a rival gave up", run.rivalGaveUp ? 1 : 0, Integer::sum);
    }
}
