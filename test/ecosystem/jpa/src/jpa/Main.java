package jpa;

import java.util.List;
import java.util.function.BiFunction;
import java.util.stream.LongStream;
import java.util.stream.Stream;
import jpa.Comparison.Verdict;

/**
 * Runs the checks, prints what they find, and exits with 1 after a fault. The database is that of SPRING_DATASOURCE_URL.
 *
 * <pre>java jpa.Main FIRST_SEED PROGRAMS</pre>
 */
public final class Main {
    private static final int PRINTED_PROGRAMS = 5;
    private static final int PRINTED_FRAMES = 8;
    /** A wrong fence must be caught by one of so many programs. Their seeds are always the same. */
    private static final int PROGRAMS_FOR_A_WRONG_FENCE = 100;

    private final Application application;
    private int faults;

    private Main(Application application) {
        this.application = application;
    }

    public static void main(String[] arguments) {
        int faults;
        try (Application application = new Application()) {
            Main main = new Main(application);
            long firstSeed = Long.parseLong(arguments[0]);
            int count = Integer.parseInt(arguments[1]);
            Fencing claim = Fencing.claiming(application.fence);
            main.checkPrograms(claim, firstSeed, count);
            main.checkStaleHolders(claim, firstSeed, count);
            main.checkPayments(claim);
            main.checkThatWrongFencesAreCaught();
            faults = main.faults;
        }
        System.out.println(faults + " faults");
        System.exit(faults == 0 ? 0 : 1);
    }

    private void checkPrograms(Fencing fencing, long firstSeed, int count) {
        Comparison comparison = new Comparison(application, fencing);
        for (long seed = firstSeed; seed < firstSeed + count; seed++) {
            Program program = Generator.program(seed);
            report(program, "with " + fencing + ", alone, without the steps of rivals", comparison.alone(program));
            report(program, "with " + fencing + ", beside rivals", comparison.besideRivals(program));
        }
        System.out.println(count + " programs from seed " + firstSeed + ", with " + fencing + ": " + comparison.tally);
    }

    private void checkStaleHolders(Fencing fencing, long firstSeed, int count) {
        Comparison comparison = new Comparison(application, fencing);
        for (long seed = firstSeed; seed < firstSeed + count; seed++) {
            Program program = Generator.programWithStaleHolders(seed);
            report(program, "with " + fencing + ", and many stale holders", comparison.besideRivals(program));
        }
        System.out.println(count + " programs with many stale holders, with " + fencing + ": " + comparison.tally);
    }

    private void report(Program program, String how, Verdict verdict) {
        if (!verdict.isBad()) {
            return;
        }
        fail("seed " + program.seed() + ", " + how + ": " + String.join("\n    ", verdict.faults()));
        if (faults <= PRINTED_PROGRAMS) {
            System.out.print(program.toString().indent(8));
            for (Throwable cause = verdict.failure(); cause != null; cause = cause.getCause()) {
                System.out.println("    " + cause);
                Stream.of(cause.getStackTrace()).limit(PRINTED_FRAMES).forEach(frame -> System.out.println("        at " + frame));
            }
        }
    }

    private void checkPayments(Fencing fencing) {
        for (boolean inOneTransaction : new boolean[] {false, true}) {
            Payments payments = new Payments(application, fencing, inOneTransaction);
            try {
                List<Long> statements = payments.statements();
                System.out.println(payments + ": " + statements + " statements");
                Payments.fault(statements).ifPresent(fault -> fail(payments + ": " + fault));
            } catch (RuntimeException e) {
                fail(payments + ": " + e);
            }
        }
    }

    /** Shows that the checks can fail. */
    private void checkThatWrongFencesAreCaught() {
        System.out.println("Wrong fences, which must be caught:");
        Fencing refreshing = Fencing.refreshingEverything(application.entities);
        wantCaught(Fencing.ALWAYS_THROWS, "but without the fence it ends normally", Comparison::alone);
        wantCaught(Fencing.CLAIMS_NOTHING, "although a newer holder had claimed", Comparison::besideRivals);
        wantCaught(refreshing, "the database differs from the reported commits", Comparison::alone);
        wantCaught(refreshing, "only with the fence", Comparison::besideRivals);
    }

    private void wantCaught(Fencing wrong, String fault, BiFunction<Comparison, Program, Verdict> check) {
        Comparison comparison = new Comparison(application, wrong);
        LongStream.rangeClosed(1, PROGRAMS_FOR_A_WRONG_FENCE)
                .filter(seed -> check.apply(comparison, Generator.programWithStaleHolders(seed)).faults().stream()
                        .anyMatch(found -> found.contains(fault)))
                .findFirst()
                .ifPresentOrElse(seed -> System.out.println("with " + wrong + ", seed " + seed + " finds \"" + fault + "\""),
                        () -> fail("with " + wrong + ", no program finds \"" + fault + "\""));
    }

    private void fail(String fault) {
        faults++;
        System.out.println("FAULT: " + fault);
    }
}
