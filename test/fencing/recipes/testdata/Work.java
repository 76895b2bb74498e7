import static java.util.concurrent.CompletableFuture.delayedExecutor;
import static java.util.concurrent.TimeUnit.SECONDS;

import java.net.URI;
import java.sql.Connection;
import java.sql.DriverManager;
import java.sql.SQLException;
import java.util.List;
import java.util.Scanner;
import java.util.concurrent.CompletableFuture;
import ticketlock.Client;
import ticketlock.Fence;
import ticketlock.FencedOffException;
import ticketlock.Held;

/** Runs Fence.fenced as work_test.go describes. */
final class Work {
    public static void main(String[] arguments) throws InterruptedException, SQLException {
        URI url = URI.create(System.getenv("DATABASE_URL"));
        String[] user = url.getUserInfo().split(":", 2);
        String address = "jdbc:postgresql://" + url.getHost() + ":" + url.getPort() + url.getPath() + "?" + url.getQuery();
        try (Connection database = DriverManager.getConnection(address, user[0], user[1]);
                Client client = Client.fromEnvironment();
                Held held = client.lock("account/alice", "account/bob").acquire()) {
            for (Scanner input = new Scanner(System.in); input.hasNextLine();) {
                List<String> fields = List.of(input.nextLine().split("\\|"));
                try {
                    System.out.println(Fence.fenced(database, held, () -> work(database, fields.subList(1, fields.size()))));
                } catch (SQLException | RuntimeException e) {
                    System.out.println(e instanceof FencedOffException ? "refused" : "failed " + e.toString().replace('\n', ' '));
                }
            }
        }
    }

    private static String work(Connection database, List<String> steps) throws SQLException {
        for (String step : steps) {
            try (var statement = database.createStatement()) {
                switch (step) {
                    case "raise()" -> throw new IllegalArgumentException("the work's own");
                    case "stall()" -> CompletableFuture.runAsync(() -> { }, delayedExecutor(1, SECONDS)).join();
                    case "commit()" -> database.commit();
                    case "rollback()" -> database.rollback();
                    default -> statement.execute(step.replaceFirst("^try ", ""));
                }
            } catch (SQLException e) {
                if (!step.startsWith("try ")) {
                    throw e;
                }
            }
        }
        return "committed";
    }
}
