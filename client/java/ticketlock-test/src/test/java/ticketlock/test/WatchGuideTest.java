package ticketlock.test;

import static org.junit.jupiter.api.Assertions.assertEquals;
import static org.junit.jupiter.api.Assertions.assertTrue;

import java.nio.file.Files;
import java.nio.file.Path;
import java.util.regex.Pattern;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.Timeout;
import org.junit.jupiter.api.io.TempDir;

/** The example under "Watch a key" in docs/JAVA.md. */
@Timeout(120)
class WatchGuideTest {
    private static final Pattern EXAMPLE = Pattern.compile("^## Watch a key$.*?^```java\n(.*?)^```$", Pattern.MULTILINE | Pattern.DOTALL);

    @Test
    void theWatcherGoesToTheLeader(@TempDir Path folder) throws Exception {
        String example = EXAMPLE.matcher(Files.readString(Path.of("../../../docs/JAVA.md"))).results().findFirst().orElseThrow().group(1);
        Path source = Files.writeString(folder.resolve("Follow.java"), example);
        var command = new ProcessBuilder(Path.of(System.getProperty("java.home"), "bin", "java").toString(), "-XX:TieredStopAtLevel=1",
                "-cp", System.getProperty("java.class.path"), source.toString()).redirectErrorStream(true);
        try (var server = LockServer.start()) {
            command.environment().keySet().removeIf(name -> name.startsWith("TICKET_"));
            command.environment().put("TICKET_ADDR", server.address());
            Process program = command.start();
            try (var reader = program.inputReader()) {
                String output = reader.readAllAsString();
                assertTrue(output.contains("the leader says: hello"), output);
                assertEquals(0, program.waitFor(), output);
                assertEquals(0, server.client().inspect("scheduler").holders());
            } finally {
                program.destroyForcibly();
            }
        }
    }
}
