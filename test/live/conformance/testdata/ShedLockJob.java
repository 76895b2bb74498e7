import static java.nio.charset.StandardCharsets.UTF_8;

import com.google.gson.Gson;
import com.google.gson.JsonObject;
import com.google.gson.JsonParser;
import java.time.Duration;
import java.time.Instant;
import java.util.List;
import java.util.Map;
import java.util.Scanner;
import net.javacrumbs.shedlock.core.DefaultLockingTaskExecutor;
import net.javacrumbs.shedlock.core.LockConfiguration;
import net.javacrumbs.shedlock.core.LockingTaskExecutor;
import ticketlock.shedlock.JobLock;
import ticketlock.shedlock.TicketLockProvider;

/** Runs one ShedLock job at a time for names_test.go. Of an adapter's commands, it knows only a single try and its finish. */
final class ShedLockJob {
    public static void main(String[] arguments) throws Throwable {
        Scanner input = new Scanner(System.in, UTF_8);
        try (TicketLockProvider provider = TicketLockProvider.fromEnvironment()) {
            LockingTaskExecutor executor = new DefaultLockingTaskExecutor(provider);
            send(Map.of("event", "ready"));
            while (input.useDelimiter("\n").hasNext()) {
                JsonObject command = JsonParser.parseString(input.next()).getAsJsonObject();
                int call = command.get("call").getAsInt();
                String name = command.getAsJsonArray("keys").get(0).getAsString();
                Duration lease = Duration.ofMillis(command.get("lease_ms").getAsLong());
                boolean ran = executor.executeWithLock(() -> {
                    JobLock lock = JobLock.current();
                    send(Map.of("event", "working", "call", call, "token", Long.toString(lock.token()), "keys", List.of(lock.key())));
                    return input.next(); // the command to finish
                }, new LockConfiguration(Instant.now(), name, lease, Duration.ZERO)).wasExecuted();
                send(Map.of("event", "ended", "call", call, "errors", ran ? List.of() : List.of("held")));
            }
        }
    }

    private static void send(Map<String, Object> event) {
        System.out.writeBytes((new Gson().toJson(event) + "\n").getBytes(UTF_8));
        System.out.flush();
    }
}
