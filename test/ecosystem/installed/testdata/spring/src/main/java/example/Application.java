package example;

import java.util.Scanner;
import java.util.function.Consumer;
import org.springframework.boot.SpringApplication;
import org.springframework.boot.autoconfigure.SpringBootApplication;
import org.springframework.transaction.support.TransactionTemplate;
import ticketlock.FencedOffException;

/**
 * Reads orders of the form "COUNTER TIMES POINT". For each, it increments the counter until that many calls have succeeded, and prints
 * "done". The counter's name says in which way. When it first reaches the point, it prints "stalled" and waits for a line.
 */
@SpringBootApplication
public class Application {
    private final Scanner input = new Scanner(System.in);
    private final Increments increments;
    private final TransactionTemplate transaction;
    private String stallAt;

    Application(Increments increments, TransactionTemplate transaction) {
        this.increments = increments;
        this.transaction = transaction;
    }

    public static void main(String[] arguments) {
        try (var context = SpringApplication.run(Application.class, arguments)) {
            context.getBean(Application.class).serve();
        }
    }

    void serve() {
        System.out.println("ready");
        while (input.hasNextLine()) {
            String[] order = input.nextLine().split(" ");
            stallAt = order[2];
            int left = Integer.parseInt(order[1]);
            while (left > 0) {
                try {
                    increment(order[0], point -> reached(order[0], point));
                    left--;
                } catch (RuntimeException e) {
                    System.out.println((e instanceof FencedOffException ? "refused " : "failed ") + order[0] + ": " + e);
                }
            }
            System.out.println("done");
        }
    }

    private void increment(String name, Consumer<String> reached) {
        switch (name) {
            case "fenced" -> increments.fenced(name, reached);
            case "unfenced" -> increments.withPlainLock(name, () -> increments.increment(name, reached));
            case "inside" -> inTransaction(() -> increments.unfenced(name, reached), reached);
            case "early" -> inTransaction(() -> increments.withPlainLock(name, () -> increments.increment(name, reached)), reached);
            default -> throw new AssertionError("there is no counter " + name);
        }
    }

    private void inTransaction(Runnable locked, Consumer<String> reached) {
        transaction.executeWithoutResult(status -> {
            locked.run();
            reached.accept("unlocked");
        });
    }

    private void reached(String name, String point) {
        if (point.equals("committed")) {
            System.out.println("committed " + name);
        } else if (point.equals(stallAt)) {
            stallAt = null;
            System.out.println("stalled");
            input.nextLine();
        }
    }
}
