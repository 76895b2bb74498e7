import java.io.BufferedReader;
import java.io.IOException;
import java.io.InputStreamReader;
import java.nio.charset.StandardCharsets;
import java.util.ArrayList;
import java.util.List;
import java.util.concurrent.Callable;
import java.util.concurrent.ExecutionException;
import java.util.concurrent.ExecutorService;
import java.util.concurrent.Executors;
import java.util.concurrent.Future;
import org.redisson.Redisson;
import org.redisson.api.RLock;
import org.redisson.api.RedissonClient;
import org.redisson.config.Config;
import ticketlock.Client;

/**
 * Loads a server through one library, with its default settings: {@code Load ticketlock|redisson ADDRESS}. For each line
 * "CALLERS SECONDS" of its input it makes a run, and prints the figures as JSON. Each caller has a key of its own.
 */
final class Load {
    /** Acquires a key and releases it. */
    private interface Pair {
        void make(String key) throws InterruptedException;
    }

    private Load() {
    }

    public static void main(String[] arguments) {
        int status = 0;
        try {
            serve(connect(arguments[0], arguments[1]));
        } catch (IOException | InterruptedException | ExecutionException | RuntimeException e) {
            e.printStackTrace();
            status = 1;
        }
        System.exit(status); // Redisson's threads would keep the program alive
    }

    private static Pair connect(String library, String address) {
        if (library.equals("ticketlock")) {
            Client client = Client.builder().addresses(address).build();
            return key -> client.lock(key).acquire().close();
        }
        if (!library.equals("redisson")) {
            throw new IllegalArgumentException("unknown library " + library);
        }
        Config config = new Config();
        config.useSingleServer().setAddress("redis://" + address);
        RedissonClient redisson = Redisson.create(config);
        return key -> {
            RLock lock = redisson.getLock(key);
            lock.lock();
            lock.unlock();
        };
    }

    private static void serve(Pair pair) throws IOException, InterruptedException, ExecutionException {
        ExecutorService threads = Executors.newCachedThreadPool();
        BufferedReader input = new BufferedReader(new InputStreamReader(System.in, StandardCharsets.UTF_8));
        for (String line = input.readLine(); line != null; line = input.readLine()) {
            String[] words = line.split(" ");
            run(threads, pair, Integer.parseInt(words[0]), Double.parseDouble(words[1]));
        }
    }

    private static void run(ExecutorService threads, Pair pair, int callers, double seconds)
            throws InterruptedException, ExecutionException {
        long began = System.nanoTime();
        List<Callable<Long>> loops = new ArrayList<>();
        for (int caller = 0; caller < callers; caller++) {
            String key = "key-" + caller;
            loops.add(() -> {
                long pairs = 0;
                for (; System.nanoTime() - began < seconds * 1e9; pairs++) {
                    pair.make(key);
                }
                return pairs;
            });
        }
        long total = 0;
        for (Future<Long> pairs : threads.invokeAll(loops)) {
            total += pairs.get();
        }
        System.out.println("{\"seconds\": " + (System.nanoTime() - began) / 1e9 + ", \"pairs\": " + total + "}");
    }
}
