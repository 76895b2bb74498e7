import java.io.IOException;
import java.net.InetAddress;
import java.net.ServerSocket;
import java.net.Socket;
import java.util.ArrayList;
import java.util.Arrays;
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

/** Compares the pairs a second of the Java client and of Redisson, in alternating rounds. Each caller has a key of its own. */
final class Compare {
    /** Lets the compiler finish with both libraries before anything counts. */
    private static final int WARM_UP_ROUNDS = 8;
    private static final int START_TRIES = 600;

    /** Acquires a key and releases it. */
    private interface Pair {
        void make(String key) throws InterruptedException;
    }

    private final int rounds;
    private final double seconds;

    private Compare(int rounds, double seconds) {
        this.rounds = rounds;
        this.seconds = seconds;
    }

    public static void main(String[] arguments) throws IOException, InterruptedException, ExecutionException {
        Compare compare = new Compare(Integer.parseInt(arguments[0]), Double.parseDouble(arguments[1]));
        int ticketd = start("bin/ticketd", "serve", "--memory", "--listen", "127.0.0.1:PORT", "--http", "127.0.0.1:0");
        int redis = start("redis-server", "--bind", "127.0.0.1", "--port", "PORT", "--save", "", "--appendonly", "no");
        Config config = new Config();
        config.useSingleServer().setAddress("redis://127.0.0.1:" + redis);
        RedissonClient redisson = Redisson.create(config);
        boolean reached;
        try (Client client = Client.builder().addresses("127.0.0.1:" + ticketd).build()) {
            Pair ours = key -> client.lock(key).acquire().close();
            Pair theirs = key -> {
                RLock lock = redisson.getLock(key);
                lock.lock();
                lock.unlock();
            };
            reached = compare.run(ours, theirs, 1, 1);
            reached &= compare.run(ours, theirs, 64, 2);
        } finally {
            redisson.shutdown();
        }
        System.exit(reached ? 0 : 1);
    }

    /** Starts a server that ends with this program, and returns its port once it listens. */
    private static int start(String... words) throws IOException, InterruptedException {
        int port;
        try (ServerSocket free = new ServerSocket(0, 1, InetAddress.getLoopbackAddress())) {
            port = free.getLocalPort();
        }
        Process server = new ProcessBuilder(Arrays.stream(words).map(word -> word.replace("PORT", String.valueOf(port))).toList())
                .redirectErrorStream(true).redirectOutput(ProcessBuilder.Redirect.DISCARD).start();
        Runtime.getRuntime().addShutdownHook(new Thread(server::destroy));
        for (int i = 0; i < START_TRIES && server.isAlive(); i++) {
            try {
                new Socket(InetAddress.getLoopbackAddress(), port).close();
                return port;
            } catch (IOException e) {
                Thread.sleep(100);
            }
        }
        throw new IOException(words[0] + " did not start");
    }

    /** Prints one line, and reports whether the median ratio has reached the target. */
    private boolean run(Pair ours, Pair theirs, int callers, double target) throws InterruptedException, ExecutionException {
        ExecutorService threads = Executors.newFixedThreadPool(callers);
        double[] ourRates = new double[rounds];
        double[] theirRates = new double[rounds];
        double[] ratios = new double[rounds];
        try {
            for (int round = -WARM_UP_ROUNDS; round < rounds; round++) {
                boolean weBegin = round % 2 == 0;
                double first = rate(threads, weBegin ? ours : theirs, callers);
                double second = rate(threads, weBegin ? theirs : ours, callers);
                if (round >= 0) {
                    ourRates[round] = weBegin ? first : second;
                    theirRates[round] = weBegin ? second : first;
                    ratios[round] = ourRates[round] / theirRates[round];
                }
            }
        } finally {
            threads.shutdownNow();
        }
        double ratio = sortForMedian(ratios);
        System.out.printf("%2d callers: ticketlock %.0f pairs/s, Redisson %.0f pairs/s, ratio %.2f (%.2f to %.2f), target %.0f%n",
                callers, sortForMedian(ourRates), sortForMedian(theirRates), ratio, ratios[0], ratios[rounds - 1], target);
        return ratio >= target;
    }

    private double rate(ExecutorService threads, Pair pair, int callers) throws InterruptedException, ExecutionException {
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
        return total * 1e9 / (System.nanoTime() - began);
    }

    private static double sortForMedian(double[] values) {
        Arrays.sort(values);
        return (values[(values.length - 1) / 2] + values[values.length / 2]) / 2;
    }
}
