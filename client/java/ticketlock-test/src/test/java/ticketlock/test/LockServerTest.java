package ticketlock.test;

import static org.junit.jupiter.api.Assertions.assertEquals;
import static org.junit.jupiter.api.Assertions.assertFalse;
import static org.junit.jupiter.api.Assertions.assertThrows;
import static org.junit.jupiter.api.Assertions.assertTrue;

import java.nio.file.Files;
import java.nio.file.Path;
import java.time.Duration;
import java.util.List;
import java.util.Map;
import java.util.concurrent.CountDownLatch;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.Timeout;
import org.junit.jupiter.api.function.Executable;
import org.junit.jupiter.api.io.TempDir;
import ticketlock.Client;
import ticketlock.Held;
import ticketlock.LockLostException;

@Timeout(120)
class LockServerTest {
    /** Too long for a renewal to be what notices a loss. */
    private static final Duration LEASE = Duration.ofHours(1);

    @Test
    void allHoldersNoticeAForcedReleaseAtOnce() throws Exception {
        String key = "a&b +größe\"token\":\"1\"";
        try (var server = LockServer.start()) {
            var request = server.client().lock(key).lease(LEASE).shared();
            List<Held> readers = List.of(request.acquire(), request.acquire());
            Held bystander = server.client().lock("other").lease(LEASE).acquire();
            server.forceRelease(key);
            for (Held reader : readers) {
                awaitLoss(reader);
            }
            bystander.close();
            assertFails("nobody holds it", () -> server.forceRelease(key));
            assertFails("cannot release \"a\\tb\"", () -> server.forceRelease("a\tb"));
        }
    }

    @Test
    void aNewServerAtTheSameAddressKnowsNoLocks() throws Exception {
        try (var server = LockServer.start()) {
            Held held = server.client().lock("report").lease(LEASE).acquire();
            server.stop();
            assertEquals(0, ProcessHandle.current().descendants().count());
            assertFails("the server is stopped", () -> server.forceRelease("report"));
            server.restart();
            awaitLoss(held);
            server.client().lock("report").atLeast(LEASE).tryOnce().acquire().close();
        }
    }

    @Test
    void closingLeavesNothingBehind() throws Exception {
        var server = LockServer.start();
        server.client().lock("report").acquire();
        server.close();
        server.close();
        assertEquals(0, ProcessHandle.current().descendants().count());
        for (Thread thread : Thread.getAllStackTraces().keySet()) {
            if (thread.getName().startsWith("ticketlock")) {
                thread.join();
            }
        }
        assertFails("closed", server::restart);
    }

    @Test
    void theServerEndsWithAKilledJvm() throws Exception {
        String java = Path.of(System.getProperty("java.home"), "bin", "java").toString();
        Process jvm = new ProcessBuilder(java, "-cp", System.getProperty("java.class.path"), Abandoner.class.getName()).start();
        List<ProcessHandle> started;
        try {
            assertEquals("started", jvm.inputReader().readLine());
            started = jvm.descendants().toList();
        } finally {
            jvm.toHandle().destroyForcibly();
            jvm.waitFor();
        }
        assertFalse(started.isEmpty());
        // A zombie, which no init process has collected yet, counts as alive but has no command.
        while (started.stream().anyMatch(process -> process.info().command().isPresent())) {
            Thread.sleep(10);
        }
    }

    @Test
    void saysHowToGetTheProgram(@TempDir Path folder) throws Exception {
        assertFails("ticketd is not on PATH. Install", () -> ServerProcess.findProgram(Map.of("PATH", folder.toString())));
        Path program = script(folder, "");
        assertEquals(program, ServerProcess.findProgram(Map.of("PATH", "/missing:" + folder)));
        assertEquals(program, ServerProcess.findProgram(Map.of("TICKETLOCK_TICKETD", program.toString())));
        assertFails("TICKETLOCK_TICKETD names /missing, which is not a program. Install",
                () -> ServerProcess.findProgram(Map.of("PATH", folder.toString(), "TICKETLOCK_TICKETD", "/missing")));
    }

    @Test
    void showsWhyTheProgramDidNotStart(@TempDir Path folder) throws Exception {
        Path program = script(folder, "echo no room left >&2; exit 1");
        assertFails("no room left", () -> LockServer.start(program));
        assertEquals(0, ProcessHandle.current().descendants().count());
    }

    @Test
    void emptiesAndUsesAServerThatIsAlreadyRunning() throws Exception {
        var running = new ServerProcess(ServerProcess.findProgram(System.getenv()));
        String key = "a<&\\\t$1größe\",\"token\":\"1\"";
        try (var direct = Client.builder().addresses(naming(running).get("TICKETLOCK_TEST_ADDR")).build()) {
            for (int i = 0; i < 2; i++) {
                direct.lock(key).lease(LEASE).shared().acquire().detach();
            }
            try (var server = LockServer.start(naming(running))) {
                server.client().lock(key).tryOnce().acquire().close();
                Held held = server.client().lock("report").lease(Duration.ofSeconds(1)).stopBefore(Duration.ZERO).acquire();
                assertEquals(1, direct.inspect("report").holders());
                server.stop();
                awaitLoss(held);
                server.restart();
                server.client().lock("report").tryOnce().acquire().close();
            }
            direct.ping();
        } finally {
            running.stop();
        }
    }

    @Test
    void refusesARunningServerThatKeepsItsLocksOrIsMisnamed(@TempDir Path folder) throws Exception {
        Path ticketd = ServerProcess.findProgram(System.getenv());
        var running = new ServerProcess(script(folder, "shift 2; exec '" + ticketd + "' serve --data-dir='" + folder + "/store' \"$@\""));
        try {
            assertFails("must run with --memory", () -> LockServer.start(naming(running)));
        } finally {
            running.stop();
        }
        assertFails("must both be HOST:PORT", () -> LockServer.start(Map.of("TICKETLOCK_TEST_ADDR", "127.0.0.1:5225")));
    }

    private static Map<String, String> naming(Server server) {
        return Map.of("TICKETLOCK_TEST_ADDR", "127.0.0.1:" + server.locks().getPort(),
                "TICKETLOCK_TEST_HTTP", "localhost:" + server.http().getPort());
    }

    private static Path script(Path folder, String text) throws Exception {
        Path program = Files.writeString(folder.resolve("ticketd"), "#!/bin/sh\n" + text + "\n");
        assertTrue(program.toFile().setExecutable(true));
        return program;
    }

    private static void awaitLoss(Held held) throws InterruptedException {
        CountDownLatch lost = new CountDownLatch(1);
        held.onLost(lost::countDown);
        lost.await();
        assertThrows(LockLostException.class, held::close);
    }

    private static void assertFails(String text, Executable action) {
        String message = assertThrows(IllegalStateException.class, action).getMessage();
        assertTrue(message.contains(text), message);
    }

    /** Starts a server, and never closes it. */
    static final class Abandoner {
        private Abandoner() {
        }

        public static void main(String[] args) throws Exception {
            LockServer.start();
            System.out.println("started");
            System.in.readAllBytes();
        }
    }
}
