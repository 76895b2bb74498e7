package ticketlock.test;

import static org.junit.jupiter.api.Assertions.assertEquals;
import static org.junit.jupiter.api.Assertions.assertTrue;

import java.io.File;
import java.nio.file.Files;
import java.nio.file.Path;
import java.util.regex.Pattern;
import javax.tools.ToolProvider;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.Timeout;
import org.junit.jupiter.api.io.TempDir;

/** The election of docs/JAVA.md. Its orderly handover is tested with those of the other languages, in test/live/handover. */
@Timeout(120)
class ElectionGuideTest {
    private static final Pattern SERVICE = Pattern.compile("^```java service\n(.*?)^```$", Pattern.MULTILINE | Pattern.DOTALL);
    private static final String FAILS = "if (held.token() != 0) { throw new ArithmeticException(); }\n";
    /** Lasts until the JVM has begun to shut down, and then for long enough that an interrupt or a halt would cut it short. */
    private static final String WINDS_DOWN = """
        var signalled = new java.util.concurrent.CountDownLatch(1);
        Runtime.getRuntime().addShutdownHook(new Thread(signalled::countDown));
        System.out.println("stopping");
        signalled.await();
        Thread.sleep(200); //""";

    @Test
    void aSignalDoesNotCutShortAFinallyThatIsRunning(@TempDir Path folder) throws Exception {
        String example = SERVICE.matcher(Files.readString(Path.of("../../../docs/JAVA.md"))).results().findFirst().orElseThrow().group(1);
        Path source = Files.writeString(folder.resolve("Scheduler.java"),
                example.replace("Thread.sleep(500);\n", FAILS).replace("Thread.sleep(500); //", WINDS_DOWN));
        assertEquals(0, ToolProvider.getSystemJavaCompiler().run(null, null, null, source.toString()));
        var command = new ProcessBuilder(Path.of(System.getProperty("java.home"), "bin", "java").toString(), "-cp",
                folder + File.pathSeparator + System.getProperty("java.class.path"), "Scheduler");
        try (var server = LockServer.start()) {
            command.environment().keySet().removeIf(name -> name.startsWith("TICKET_"));
            command.environment().put("TICKET_ADDR", server.address());
            Process leader = command.start();
            try (var output = leader.inputReader()) {
                assertTrue(output.readLine().startsWith("leading"));
                assertEquals("stopping", output.readLine());
                leader.toHandle().destroy(); // unlike that of Process, it leaves the output open
                assertTrue(String.valueOf(output.readLine()).startsWith("stopped"));
                leader.waitFor();
                assertEquals(0, server.client().inspect("scheduler").holders());
            } finally {
                leader.destroyForcibly();
            }
        }
    }
}
