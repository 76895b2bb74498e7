import java.io.BufferedReader;
import java.io.IOException;
import java.io.InputStreamReader;
import java.nio.charset.StandardCharsets;
import java.nio.file.Path;
import java.util.ArrayList;
import java.util.List;
import java.util.concurrent.Callable;
import java.util.concurrent.ExecutionException;
import java.util.concurrent.ExecutorService;
import java.util.concurrent.Executors;
import java.util.concurrent.Future;
import java.util.stream.LongStream;
import org.redisson.Redisson;
import org.redisson.api.RLock;
import org.redisson.api.RedissonClient;
import org.redisson.config.Config;
import ticketlock.Client;

/**
 * Loads a server through one library, with its default settings:
 * {@code Load ticketlock|redisson ADDRESSES [CA_FILE SECRET_FILE]}. For each line "CALLERS SECONDS [one-key]" of its input
 * it makes a run, and prints the figures as JSON. Without "one-key", each caller has a key of its own.
 */
final class Load {
    /** Waits for a key, and returns what releases it. */
    private interface Locks {
        AutoCloseable acquire(String key) throws Exception;
    }

    private Load() {
    }

    public static void main(String[] arguments) {
        int status = 0;
        try {
            serve(connect(arguments));
        } catch (IOException | InterruptedException | ExecutionException | RuntimeException e) {
            e.printStackTrace();
            status = 1;
        }
        System.exit(status); // Redisson's threads would keep the program alive
    }

    private static Locks connect(String[] arguments) {
        return switch (arguments[0]) {
            case "ticketlock" -> ticketlock(arguments);
            case "redisson" -> redisson(arguments[1]);
            default -> throw new IllegalArgumentException("unknown library " + arguments[0]);
        };
    }

    private static Locks ticketlock(String[] arguments) {
        Client.Builder builder = Client.builder().addresses(arguments[1].split(","));
        if (arguments.length > 2) {
            builder.caFile(Path.of(arguments[2])).secretFile(Path.of(arguments[3]));
        }
        Client client = builder.build();
        return key -> client.lock(key).acquire();
    }

    private static Locks redisson(String address) {
        Config config = new Config();
        config.useSingleServer().setAddress("redis://" + address);
        RedissonClient redisson = Redisson.create(config);
        return key -> {
            RLock lock = redisson.getLock(key);
            lock.lock();
            return lock::unlock;
        };
    }

    private static void serve(Locks locks) throws IOException, InterruptedException, ExecutionException {
        ExecutorService threads = Executors.newCachedThreadPool();
        BufferedReader input = new BufferedReader(new InputStreamReader(System.in, StandardCharsets.UTF_8));
        for (String line = input.readLine(); line != null; line = input.readLine()) {
            String[] words = line.split(" ");
            boolean oneKey = words.length > 2;
            if (oneKey && !words[2].equals("one-key")) {
                throw new IllegalArgumentException("unknown mode " + words[2]);
            }
            run(threads, locks, Integer.parseInt(words[0]), Double.parseDouble(words[1]), oneKey);
        }
    }

    private static void run(ExecutorService threads, Locks locks, int callers, double seconds, boolean oneKey)
            throws InterruptedException, ExecutionException {
        System.out.println("{\"begun\": true}");
        long began = System.nanoTime();
        List<Callable<LongStream>> loops = new ArrayList<>();
        for (int caller = 0; caller < callers; caller++) {
            String key = "key-" + (oneKey ? 0 : caller);
            loops.add(() -> {
                LongStream.Builder waits = LongStream.builder();
                for (long asked = System.nanoTime(); asked - began < seconds * 1e9; asked = System.nanoTime()) {
                    AutoCloseable held = locks.acquire(key);
                    waits.add(System.nanoTime() - asked);
                    held.close();
                }
                return waits.build();
            });
        }
        List<Future<LongStream>> ended = threads.invokeAll(loops);
        double took = (System.nanoTime() - began) / 1e9;
        LongStream.Builder all = LongStream.builder();
        for (Future<LongStream> waits : ended) {
            waits.get().forEach(all);
        }
        long[] sorted = all.build().sorted().toArray();
        System.out.println("{\"seconds\": " + took + ", \"pairs\": " + sorted.length + ", \"acquire_p50_us\": " + micros(sorted, 50)
                + ", \"acquire_p99_us\": " + micros(sorted, 99) + ", \"max_us\": " + micros(sorted, 100) + "}");
    }

    /** Returns a percentile of sorted nanoseconds, or 0 if there are none. */
    private static long micros(long[] sorted, long percent) {
        return sorted.length == 0 ? 0 : sorted[(int) ((sorted.length - 1) * percent / 100)] / 1000;
    }
}
