package jpa;

import java.util.ArrayList;
import java.util.List;
import java.util.Optional;

/** One run of a program on new rows, and what came of it. */
final class Run {
    final Application application;
    final Fencing fencing;
    final boolean hasRivals;
    final Ledger ledger;
    /** What the program's read steps have found, in order. */
    final List<String> reads = new ArrayList<>();
    /** How many of the program's outermost steps have begun. */
    int stepsBegun;
    /** Whether the program has ended with its own exception. */
    boolean declined;
    /** Is null if the program has ended normally, or with its own exception. */
    RuntimeException failure;
    /** Why the fence may have caused that. */
    Optional<String> excuse = Optional.empty();
    boolean rivalGaveUp;
    /** How often a lock of the program has been taken away, and granted to a rival. */
    int overtakenHolders;
    Rows rows;

    private Run(Application application, Program program, Fencing fencing, boolean hasRivals) {
        this.application = application;
        this.fencing = fencing;
        this.hasRivals = hasRivals;
        ledger = new Ledger(program.wallets());
    }

    static Run alone(Application application, Program program, Fencing fencing) {
        return new Run(application, program, fencing, false).perform(program);
    }

    static Run besideRivals(Application application, Program program, Fencing fencing) {
        return new Run(application, program, fencing, true).perform(program);
    }

    private Run perform(Program program) {
        application.startOver(program.wallets());
        Actor actor = new Actor(this);
        try {
            application.request(program.openInView(), () -> program.steps().forEach(step -> {
                stepsBegun++;
                actor.perform(List.of(step));
            }));
        } catch (Step.Declined e) {
            declined = true;
        } catch (RuntimeException e) {
            failure = e;
            excuse = actor.referee.excuse();
        }
        rows = Rows.read(application.jdbc);
        rows.withoutVersions().contents().forEach((name, amounts) -> {
            if (!amounts.stream().allMatch(ledger::wasEverCommitted)) {
                ledger.faults.add(name + " is " + amounts + ", with an amount from a transaction that has not reported a commit");
            }
        });
        application.changedSettings().forEach(change -> ledger.faults.add("a connection's setting was not restored: " + change));
        return this;
    }

    /** Beside rivals, these may be updates that the program has lost by writing an outdated entity. */
    List<String> differencesFromLedger() {
        return rows.withoutVersions().differencesFrom(Rows.of(ledger.sums()));
    }

    String outcome() {
        return failure == null ? "ends normally" : "fails in its outermost step " + stepsBegun + " with " + failure.getClass().getName();
    }
}
