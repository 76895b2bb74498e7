import static java.util.concurrent.CompletableFuture.delayedExecutor;
import static java.util.concurrent.TimeUnit.SECONDS;

import com.google.gson.Gson;
import java.net.URI;
import java.sql.Connection;
import java.sql.DriverManager;
import java.sql.SQLException;
import java.time.Duration;
import java.util.HashMap;
import java.util.List;
import java.util.Map;
import java.util.Scanner;
import java.util.concurrent.CompletableFuture;
import ticketlock.Client;
import ticketlock.Fence;
import ticketlock.FencedOffException;
import ticketlock.Held;
import ticketlock.LockRequest;
import ticketlock.Receipt;

/** Runs Fence.fenced as work_test.go describes. */
final class Work {
    private static final Duration JOB_LEASE = Duration.ofMinutes(10);

    /** What a case with a pool or a holder ID has in place of its keys. A number that it lacks is 0. */
    private record Wish(List<String> names, int take, int limit, boolean shared, List<String> receipts, List<String> covering) {
    }

    public static void main(String[] arguments) throws InterruptedException, SQLException {
        URI url = URI.create(System.getenv("DATABASE_URL"));
        String[] user = url.getUserInfo().split(":", 2);
        String address = "jdbc:postgresql://" + url.getHost() + ":" + url.getPort() + url.getPath() + "?" + url.getQuery();
        try (Connection database = DriverManager.getConnection(address, user[0], user[1]);
                Client client = Client.fromEnvironment();
                Held held = client.lock("account/alice", "account/bob").acquire()) {
            for (Scanner input = new Scanner(System.in); input.hasNextLine();) {
                List<String> fields = List.of(input.nextLine().split("\\|"));
                Fence.Work<String> work = () -> work(database, fields.subList(1, fields.size()));
                try {
                    if (fields.get(0).startsWith("{")) {
                        System.out.println(runJob(client, new Gson().fromJson(fields.get(0), Wish.class), database, work));
                    } else {
                        System.out.println(Fence.fenced(database, held, work));
                    }
                } catch (SQLException | RuntimeException e) {
                    System.out.println(e instanceof FencedOffException ? "refused" : "failed " + e.toString().replace('\n', ' '));
                }
            }
        }
    }

    @SuppressWarnings("try") // the rival only has to be held
    private static String runJob(Client client, Wish wish, Connection database, Fence.Work<String> work)
            throws InterruptedException, SQLException {
        LockRequest request = client.lock(wish.names());
        LockRequest rivals = null;
        if (wish.take() > 0) {
            request = request.take(wish.take());
            rivals = client.lock(wish.names().get(0));
        } else if (wish.limit() > 0) {
            request = request.limit(wish.limit());
            rivals = request;
        } else if (wish.shared()) {
            request = request.shared();
        }
        try (Held rival = rivals == null ? null : rivals.acquire()) {
            if (wish.receipts() != null) {
                return runWithReceipts(client, request.lease(JOB_LEASE), wish, database, work);
            }
            try (Held held = request.acquire()) {
                return wish.covering() == null ? Fence.fenced(database, held, work)
                        : Fence.fenced(database, Fence.covering(held, wish.covering()), work);
            }
        }
    }

    private static String runWithReceipts(Client client, LockRequest request, Wish wish, Connection database, Fence.Work<String> work)
            throws InterruptedException, SQLException {
        try {
            Map<String, Receipt> receipts = new HashMap<>();
            receipts.put("first", request.acquireAs("job"));
            receipts.put("again", request.acquireAs("job"));
            receipts.put("renewed", client.renewAs("job", wish.names(), JOB_LEASE));
            String outcome = null;
            for (String name : wish.receipts()) {
                outcome = wish.covering() == null ? Fence.fenced(database, receipts.get(name), work)
                        : Fence.fenced(database, Fence.covering(receipts.get(name), wish.covering()), work);
            }
            return outcome;
        } finally {
            client.releaseAs("job", wish.names());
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
