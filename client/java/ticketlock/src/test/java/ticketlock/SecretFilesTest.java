package ticketlock;

import static java.nio.charset.StandardCharsets.ISO_8859_1;
import static org.junit.jupiter.api.Assertions.assertEquals;
import static org.junit.jupiter.api.Assertions.assertThrows;
import static org.junit.jupiter.api.Assertions.assertTrue;

import java.io.IOException;
import java.net.URLDecoder;
import java.nio.file.Files;
import java.nio.file.Path;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.io.TempDir;

class SecretFilesTest {
    @Test
    void aSecretFileIsReadAsAllOtherProgramsReadIt(@TempDir Path folder) throws IOException {
        Path file = folder.resolve("secret");
        for (String line : Files.readAllLines(Path.of("../../testdata/secrets.txt"))) {
            if (line.isEmpty() || line.startsWith("#")) {
                continue;
            }
            String[] fields = line.split(" +");
            String contents = URLDecoder.decode(fields[0], ISO_8859_1);
            String expected = URLDecoder.decode(fields[1], ISO_8859_1);
            String padding = fields.length > 2 ? "\n".repeat(Integer.parseInt(fields[2]) - contents.length()) : "";
            Files.writeString(file, contents + padding, ISO_8859_1);
            if (expected.startsWith("!")) {
                assertRefused(expected.substring(1), file);
            } else {
                assertEquals(expected, secretIn(file), line);
            }
        }
    }

    @Test
    void aSecretFileWithoutAnEndIsRefused() {
        assertRefused("too large", Path.of("/dev/zero"));
    }

    private static String secretIn(Path file) {
        return new Credentials("", file, null, null, null).secret();
    }

    private static void assertRefused(String words, Path file) {
        String message = assertThrows(IllegalArgumentException.class, () -> secretIn(file)).getMessage();
        assertTrue(message.contains(words), message);
    }
}
