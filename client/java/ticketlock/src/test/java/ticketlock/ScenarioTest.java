package ticketlock;

import static org.junit.jupiter.api.Assertions.assertFalse;
import static org.junit.jupiter.api.Assertions.assertThrows;
import static org.junit.jupiter.api.Assertions.assertTrue;

import java.io.IOException;
import java.nio.file.Files;
import java.nio.file.Path;
import java.util.ArrayList;
import java.util.List;
import java.util.stream.Stream;
import org.junit.jupiter.api.Timeout;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.Arguments;
import org.junit.jupiter.params.provider.MethodSource;

/**
 * Plays the scenarios of recovery that all clients share. The system property "scenarios" selects those whose FILE/NAME matches a regular
 * expression, "repeat" plays each run that often, and "seed" repeats the client's random pauses of a failed run.
 */
class ScenarioTest {
    static List<Arguments> scenarios() throws IOException {
        List<Arguments> selected = new ArrayList<>();
        try (Stream<Path> files = Files.list(Path.of("../../testdata/recovery"))) {
            for (Path file : files.filter(each -> each.toString().endsWith(".txt")).sorted().toList()) {
                String[] parts = ("\n" + Files.readString(file).replaceAll("(?m)^#.*$", "")).split("\nscenario ");
                assertTrue(parts[0].isBlank(), file + " has commands before its first scenario");
                for (int i = 1; i < parts.length; i++) {
                    String[] nameAndBody = parts[i].split("\n", 2);
                    String name = file.getFileName().toString().replace(".txt", "/") + nameAndBody[0];
                    if (name.matches(System.getProperty("scenarios", ".*"))) {
                        selected.add(Arguments.argumentSet(name, name, nameAndBody[1]));
                    }
                }
            }
        }
        assertFalse(selected.isEmpty(), "there are no such scenarios");
        return selected;
    }

    @ParameterizedTest(name = "{argumentSetName}")
    @MethodSource("scenarios")
    @Timeout(value = 600, threadMode = Timeout.ThreadMode.SEPARATE_THREAD) // a client that spins heeds no interrupt
    void play(String name, String body) {
        for (Script run : new Script(name + ": ", body).expand()) {
            for (int i = 0; i < Integer.getInteger("repeat", 1); i++) {
                if (name.startsWith("must-fail/")) {
                    assertThrows(Script.Failure.class, () -> play(run), run.values());
                } else {
                    play(run);
                }
            }
        }
    }

    private static void play(Script run) {
        try (Player player = new Player(run.values())) {
            player.play(run.body());
            if (!player.hasExpected) {
                throw new Script.Failure(run.values() + "it expects nothing");
            }
        }
    }
}
