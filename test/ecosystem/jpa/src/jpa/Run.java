package jpa;

import java.sql.SQLException;
import java.util.ArrayList;
import java.util.List;
import java.util.Optional;
import java.util.stream.Stream;

/** One run of a program on new rows, and what came of it. */
final class Run {
    private static final String POSTGRESQL_LOCK_TIMEOUT = "55P03";
    private static final int MARIADB_LOCK_TIMEOUT = 1205;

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
    /** Why a perfect fence might have let that happen. */
    Optional<String> excuse = Optional.empty();
    /** Why even a fence that refreshes nothing might have let it happen. */
    Optional<String> excuseOfTheClaim = Optional.empty();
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
        Actor actor = new Actor(this, program.openInView());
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
            excuseOfTheClaim = actor.referee.excuseOfTheClaim();
        }
        rows = Rows.read(application.jdbc);
        for (String difference : rows.withoutVersions().differencesFrom(Rows.of(ledger.sums()))) {
            ledger.faults.add("the database differs from the reported commits: " + difference);
        }
        rows.withoutVersions().contents().forEach((name, amounts) -> {
            if (!amounts.stream().allMatch(ledger::wasEverCommitted)) {
                ledger.addFaultOfTheClaim(name + " is " + amounts + ", with an amount from a transaction that has not reported a commit");
            }
        });
        application.changedSettings().forEach(change -> ledger.addFaultOfTheClaim("a connection's setting was not restored: " + change));
        return this;
    }

    /** The program stands still, so a rival that needs one of its row locks can only give up. The database may lock more than it must. */
    void rivalFailed(RuntimeException e) {
        rivalGaveUp = true;
        boolean waited = Stream.<Throwable>iterate(e, cause -> cause != null, Throwable::getCause).anyMatch(cause ->
                cause instanceof SQLException sql
                        && (POSTGRESQL_LOCK_TIMEOUT.equals(sql.getSQLState()) || sql.getErrorCode() == MARIADB_LOCK_TIMEOUT));
        if (!waited) {
            ledger.faults.add("a rival, which does what the guide does, has failed with " + e);
        }
    }

    boolean isRight() {
        return failure == null && ledger.faults.isEmpty() && !rivalGaveUp;
    }

    String outcome() {
        return failure == null ? "ends normally" : "fails in its outermost step " + stepsBegun + " with " + failure.getClass().getName();
    }
}
