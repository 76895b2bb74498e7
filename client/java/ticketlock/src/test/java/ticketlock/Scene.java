package ticketlock;

import static org.junit.jupiter.api.Assertions.assertEquals;

import java.io.IOException;
import java.lang.ref.WeakReference;
import java.lang.reflect.Field;
import java.net.BindException;
import java.net.InetAddress;
import java.net.UnknownHostException;
import java.time.Duration;
import java.util.ArrayList;
import java.util.Arrays;
import java.util.Collections;
import java.util.List;
import java.util.Map;
import java.util.Set;
import java.util.UUID;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.ConcurrentHashMap;
import java.util.concurrent.CopyOnWriteArrayList;
import java.util.concurrent.CountDownLatch;
import java.util.concurrent.ThreadLocalRandom;
import java.util.concurrent.TimeUnit;
import java.util.function.BooleanSupplier;
import java.util.logging.Logger;
import javax.net.ServerSocketFactory;
import org.junit.jupiter.api.AfterEach;
import org.junit.jupiter.api.BeforeEach;
import org.junit.jupiter.api.Timeout;

/**
 * The base of the tests of recovery: a client whose clock, name server and threads the test controls, and three scripted members. They
 * have one port on several loopback addresses, and a leads. The client knows them by one name, which stands for a alone at first.
 */
@Timeout(120)
abstract class Scene {
    static final String NAME = "locks.test";
    static final long MILLISECOND = Limits.MILLISECOND;
    static final long SECOND = Limits.SECOND;
    static final Duration HOUR = Duration.ofHours(1);

    // The system hands out none of these ports, and test/kit/cluster/ports.go avoids those that are taken on b's address.
    // So nobody takes a member's place while a test has closed it.
    private static final int FIRST_PORT = 20_000;
    private static final int LAST_PORT = 32_000;
    private static final int PORT_TRIES = 1000;

    final TestClock clock = new TestClock();
    final Map<String, List<FakeServer>> hosts = new ConcurrentHashMap<>();
    final CompletableFuture<Void> stallIsOver = new CompletableFuture<>();
    final List<String> warnings = new CopyOnWriteArrayList<>();
    volatile String stalledHost;
    volatile boolean outOfThreads;
    FakeServer a;
    FakeServer b;
    FakeServer c;
    Client client;

    private final Logger logger = Logger.getLogger("ticketlock");
    /** The job of each thread that the client has asked for. */
    private final List<String> jobs = Collections.synchronizedList(new ArrayList<>());
    private final Set<CountDownLatch> lookups = ConcurrentHashMap.newKeySet();
    private long nextToken = FakeServer.TOKEN;

    /** Fails as the JVM does when the process is at its limit on threads. */
    private final class ScarceThreads extends Threads {
        @Override
        void start(String job, Runnable body) {
            jobs.add(job);
            if (outOfThreads) {
                throw new OutOfMemoryError("unable to create native thread");
            }
            CountDownLatch ended = new CountDownLatch(1);
            if (job.equals("lookup") && stalledHost == null) {
                lookups.add(ended);
            }
            super.start(job, () -> {
                body.run();
                ended.countDown();
            });
        }
    }

    @BeforeEach
    void start() throws Exception {
        logger.setFilter(record -> !warnings.add(record.getMessage()));
        startMembers();
        hosts.putAll(Map.of(NAME, List.of(a), "a.test", List.of(a), "b.test", List.of(b), "c.test", List.of(c), "all.test", List.of(a, b)));
        client = newClient(address(NAME));
    }

    /** Tries ports until one is free on all three addresses. */
    private void startMembers() throws Exception {
        for (int tries = 1; c == null; tries++) {
            int port = ThreadLocalRandom.current().nextInt(FIRST_PORT, LAST_PORT);
            try {
                b = new FakeServer(InetAddress.getByName("127.0.0.2"), port, sockets());
                a = new FakeServer(InetAddress.getLoopbackAddress(), port, sockets());
                c = new FakeServer(InetAddress.getByName("127.0.0.3"), port, sockets());
            } catch (BindException e) {
                closeMembers();
                if (tries == PORT_TRIES) {
                    throw e;
                }
            }
        }
    }

    private void closeMembers() throws IOException {
        for (FakeServer member : Arrays.asList(a, b, c)) {
            if (member != null) {
                member.close();
            }
        }
    }

    Client newClient(String... addresses) throws Exception {
        return builder().addresses(addresses).build(new Platform(clock, this::lookUp, new ScarceThreads()));
    }

    @AfterEach
    void closeAll() throws Exception {
        stallIsOver.complete(null);
        if (client != null) {
            clock.close(client);
        }
        closeMembers();
        logger.setFilter(null);
    }

    ServerSocketFactory sockets() throws Exception {
        return ServerSocketFactory.getDefault();
    }

    Client.Builder builder() throws Exception {
        return Client.builder();
    }

    private InetAddress[] lookUp(String host) throws UnknownHostException {
        if (host.equals(stalledHost)) {
            stallIsOver.join();
        }
        List<FakeServer> members = hosts.get(host);
        if (members == null) {
            throw new UnknownHostException(host);
        }
        return members.stream().map(FakeServer::ip).toArray(InetAddress[]::new);
    }

    String address(String host) {
        return host + ":" + a.port();
    }

    void setName(FakeServer... members) {
        hosts.put(NAME, Arrays.asList(members));
    }

    /** Returns how many threads the client has asked for to do this job. */
    int count(String job) {
        return Collections.frequency(List.copyOf(jobs), job);
    }

    Router router() throws ReflectiveOperationException {
        Field field = Client.class.getDeclaredField("router");
        field.setAccessible(true);
        return (Router) field.get(client);
    }

    Pool pool() throws ReflectiveOperationException {
        Field field = Router.class.getDeclaredField("pool");
        field.setAccessible(true);
        return (Pool) field.get(router());
    }

    LockRequest request() {
        return client.lock("k").lease(HOUR);
    }

    Held hold() throws Exception {
        return hold(request(), a);
    }

    Held hold(LockRequest request, FakeServer leader) throws Exception {
        Caller<Held> caller = new Caller<>(request::acquire);
        leader.answer(leader.expect('X'), 'A', nextToken++);
        return caller.get();
    }

    void release(Held held, FakeServer leader) throws Exception {
        Caller<Void> closing = Caller.running(held::close);
        leader.answer(leader.expect('R'), 'R');
        closing.get();
    }

    /** Takes a lock from a, and lets the client dial b as its spare. */
    Held holdWithSpare(LockRequest request) throws Exception {
        setName(a, b);
        Held held = hold(request, a);
        pass(100 * MILLISECOND);
        b.awaitConnection();
        awaitConnections(2);
        return held;
    }

    /** Is like pass for an acquire that has just begun to wait at a, which answers the probe that follows it. */
    void passWaiting(long time) throws Exception {
        pass(Math.min(time, Timers.ASK_AFTER));
        if (time >= Timers.ASK_AFTER) {
            a.answer(a.expect('R'), 'N');
            pass(time - Timers.ASK_AFTER);
        }
    }

    /** Lets this much time pass, and expects a dial at its very end. */
    void expectDialAfter(long time) throws Exception {
        int dials = count("dial");
        pass(time - 1);
        assertEquals(dials, count("dial"));
        pass(1);
        assertEquals(dials + 1, count("dial"));
    }

    void awaitConnections(int count) throws Exception {
        Pool pool = pool();
        Loop loop = router().loop;
        await(() -> loop.getLocked(() -> pool.connections().size()) == count);
    }

    void awaitWarning(String text) throws InterruptedException {
        await(() -> warnings.stream().anyMatch(warning -> warning.contains(text)));
    }

    /** Returns the warnings with this text, once all that have been logged so far are written. */
    List<String> warningsWith(String text) throws Exception {
        String last = "the end of " + UUID.randomUUID();
        router().log.write(last);
        awaitWarning(last);
        return warnings.stream().filter(warning -> warning.contains(text)).toList();
    }

    static void await(BooleanSupplier condition) throws InterruptedException {
        while (!condition.getAsBoolean()) {
            Thread.sleep(1);
        }
    }

    static void awaitCollection(List<? extends WeakReference<?>> references) throws InterruptedException {
        await(() -> {
            System.gc();
            return references.stream().allMatch(reference -> reference.refersTo(null));
        });
    }

    /** Moves the clock, after and before the client has done all that is due. */
    void pass(long time) throws Exception {
        settle();
        clock.now += time;
        settle();
    }

    /** Is like pass, while these servers send keep-alives. */
    void passAlive(long time, FakeServer... servers) throws Exception {
        for (long left = time; left > 0; left -= 10 * SECOND) {
            for (FakeServer server : servers) {
                server.send("\n");
            }
            pass(Math.min(left, 10 * SECOND));
        }
    }

    /** Returns when the client has read what has been sent, its lookups are over, and it has done all that is due. */
    void settle() throws Exception {
        Loop loop = router().loop;
        for (int quietTurns = 0; quietTurns < 3; quietTurns++) {
            CountDownLatch turn = new CountDownLatch(1);
            loop.runLocked(() -> loop.newAlarm(turn::countDown).setNow());
            while (loop.isRunning() && !turn.await(10, TimeUnit.MILLISECONDS)) {
                continue;
            }
            for (CountDownLatch lookup : lookups) {
                lookup.await();
                lookups.remove(lookup);
                quietTurns = 0;
            }
        }
    }

    /** Is for a member that the client has a connection to. */
    void announce(FakeServer member, String address) throws IOException {
        member.send("L" + address + "\n");
    }
}
