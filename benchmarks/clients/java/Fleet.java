import java.io.BufferedReader;
import java.io.IOException;
import java.io.InputStreamReader;
import java.nio.charset.StandardCharsets;
import java.util.ArrayList;
import java.util.List;
import java.util.logging.LogManager;
import ticketlock.Client;
import ticketlock.Held;

/** The Java client's program for the benchmark's fleets, which benchmarks/clients/README.md describes. */
final class Fleet {
    private Fleet() {
    }

    public static void main(String[] arguments) throws IOException, InterruptedException {
        LogManager.getLogManager().reset(); // or each client would report each outage
        BufferedReader input = new BufferedReader(new InputStreamReader(System.in, StandardCharsets.UTF_8));
        String[] words = input.readLine().split(" ");
        List<Held> locks = connect(Integer.parseInt(words[0]), Double.parseDouble(words[1]));
        System.out.println("{\"clients\": " + locks.size() + "}");
        for (String line = input.readLine(); line != null; line = input.readLine()) {
            System.out.println(census(locks, Double.parseDouble(line)));
        }
    }

    private static List<Held> connect(int most, double seconds) throws InterruptedException {
        List<Held> locks = new ArrayList<>();
        locks.add(hold(0)); // loads the classes, which is no part of connecting
        long began = System.nanoTime();
        while (locks.size() < most && System.nanoTime() - began < seconds * 1e9) {
            locks.add(hold(locks.size()));
        }
        return locks;
    }

    private static Held hold(int number) throws InterruptedException {
        return Client.fromEnvironment().lock("bench:fleet:" + ProcessHandle.current().pid() + ":" + number).tryOnce().acquire();
    }

    private static String census(List<Held> locks, double least) {
        int lost = 0;
        int behind = 0;
        for (Held held : locks) {
            long left = held.remaining().toNanos();
            if (left == 0) {
                lost++;
            } else if (left < least * 1e9) {
                behind++;
            }
        }
        return "{\"lost\": " + lost + ", \"behind\": " + behind + "}";
    }
}
