package ticketlock;

import static org.junit.jupiter.api.Assertions.assertEquals;
import static org.junit.jupiter.api.Assertions.assertTrue;

import java.io.IOException;
import java.nio.file.Path;
import java.time.Duration;
import java.util.Map;
import java.util.concurrent.ConcurrentHashMap;
import java.util.concurrent.CountDownLatch;
import java.util.concurrent.atomic.AtomicInteger;
import java.util.concurrent.atomic.AtomicLong;
import java.util.logging.Logger;
import org.junit.jupiter.api.AfterEach;
import org.junit.jupiter.api.BeforeEach;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.Timeout;
import ticketlock.FakeServer.Frame;

/** The rule "Survives its host", for an OutOfMemoryError. The server grants every acquire, and keeps track of the grants. */
@Timeout(120)
class MemoryTest {
    private final Logger logger = Logger.getLogger("ticketlock");
    /** The tokens that are held, by the numbers of their acquires. */
    private final Map<Long, Long> grants = new ConcurrentHashMap<>();
    private final AtomicLong tokens = new AtomicLong(FakeServer.TOKEN);
    private FakeServer server;
    private volatile boolean breakAtNextRequest;

    @BeforeEach
    void startServer() throws IOException {
        logger.setFilter(record -> false);
        server = new FakeServer();
        new Caller<Void>(this::serveNextConnection);
    }

    @AfterEach
    void stopServer() throws IOException {
        server.close();
        logger.setFilter(null);
    }

    private Void serveNextConnection() throws IOException {
        FakeServer connection;
        try {
            connection = server.another();
        } finally {
            if (!server.isClosed()) {
                new Caller<Void>(this::serveNextConnection);
            }
        }
        try {
            for (Frame frame = connection.next(); !breakAtNextRequest; frame = connection.next()) {
                decide(connection, frame);
            }
            breakAtNextRequest = false;
        } finally {
            connection.hangUp();
        }
        return null;
    }

    private void decide(FakeServer connection, Frame frame) throws IOException {
        switch (frame.op()) {
            case 'X' -> connection.answer(frame, 'A', grants.merge(frame.id(), tokens.incrementAndGet(), Math::max));
            case 'P' -> connection.answer(frame, grants.containsValue(frame.id()) ? 'K' : 'N');
            case 'R' -> connection.answer(frame, grants.values().remove(frame.id()) ? 'R' : 'N');
            default -> {
                grants.remove(frame.id());
                connection.answer(frame, 'W');
            }
        }
    }

    /** Nearly every step of the client reads the clock, so each reading in turn stands for an allocation that fails. */
    @Test
    void anErrorAtAnyStepCostsNoLockAndLeavesNoKeyHeld() throws Exception {
        AtomicInteger countdown = new AtomicInteger();
        Clock failing = new Clock() {
            @Override
            long now() {
                if (countdown.decrementAndGet() == 0) {
                    throw new OutOfMemoryError("Java heap space");
                }
                return super.now();
            }
        };
        boolean struck = true;
        for (int step = 1; struck; step++) {
            countdown.set(0);
            try (Client client = server.client().build(new Platform(failing))) {
                LockRequest request = client.lock("k").lease(Duration.ofHours(1));
                Held kept = request.acquire();
                CountDownLatch told = new CountDownLatch(1);
                Held lost = request.acquire();
                lost.onLost(told::countDown);
                grants.values().remove(lost.token());
                countdown.set(step);
                breakAtNextRequest = true;
                try (Held held = request.acquire()) {
                    held.renew(Duration.ofHours(1));
                } catch (OutOfMemoryError e) {
                    assertTrue(countdown.get() <= 0);
                }
                struck = countdown.getAndSet(0) <= 0;
                kept.renew(Duration.ofHours(1));
                told.await();
                kept.close();
                Scene.await(() -> grants.values().stream().noneMatch(token -> token >= kept.token()));
            }
        }
    }

    @Test
    void aClientOutlastsAHeapThatIsReallyFull() throws Exception {
        Process program = new ProcessBuilder(Path.of(System.getProperty("java.home"), "bin", "java").toString(), "-Xmx8m",
                "-XX:+UseSerialGC", "-XX:TieredStopAtLevel=1", "-cp", System.getProperty("java.class.path"), Glutton.class.getName(),
                "127.0.0.1:" + server.port()).redirectErrorStream(true).start();
        try {
            Caller<String> output = new Caller<>(() -> new String(program.getInputStream().readAllBytes()));
            assertEquals(0, program.waitFor(), output.get());
            assertTrue(output.get().contains("recovered from an error"), "the error has not reached the client: " + output.get());
        } finally {
            program.destroyForcibly();
        }
    }

    /** Keeps the heap full for longer than one of its leases, and then uses the same client. */
    static final class Glutton {
        private static Object[] hoard;

        public static void main(String[] arguments) throws Exception {
            Thread.sleep(1); // the first call of a method can need memory
            try (Client client = Client.builder().addresses(arguments[0]).build()) {
                Held kept = client.lock("kept").lease(Duration.ofHours(1)).acquire();
                Held busy = client.lock("busy").lease(Duration.ofSeconds(1)).acquire(); // its renewals need memory
                CountDownLatch told = new CountDownLatch(1);
                busy.onLost(told::countDown);
                long lostAt = System.nanoTime() + 2 * Limits.SECOND;
                while (System.nanoTime() < lostAt) {
                    fill();
                    Thread.sleep(10);
                }
                hoard = null;
                told.await();
                kept.renew(Duration.ofHours(1));
                client.lock("later").acquire().close();
                kept.close();
            }
        }

        private static void fill() {
            for (int size = 1 << 16; size > 0; size /= 16) {
                try {
                    while (true) {
                        Object[] more = new Object[size];
                        more[0] = hoard;
                        hoard = more;
                    }
                } catch (OutOfMemoryError e) {
                    continue;
                }
            }
        }
    }
}
