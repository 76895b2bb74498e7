package ticketlock;

import static org.junit.jupiter.api.Assertions.assertEquals;

import java.lang.reflect.Field;
import java.nio.file.Files;
import java.nio.file.Path;
import java.util.Map;
import java.util.TreeMap;
import java.util.regex.Pattern;
import org.junit.jupiter.api.Test;

class TimersTest {
    @Test
    void theTimersAreThoseOfAllClients() throws Exception {
        Map<String, Long> shared = new TreeMap<>();
        Pattern.compile("(?m)^(\\w+) +(\\d+)$").matcher(Files.readString(Path.of("../../testdata/timers.txt"))).results()
                .forEach(line -> shared.put(line.group(1), Long.parseLong(line.group(2)) * Limits.MILLISECOND));
        Map<String, Long> own = new TreeMap<>();
        for (Field timer : Timers.class.getDeclaredFields()) {
            own.put(timer.getName(), timer.getLong(null));
        }
        assertEquals(shared, own);
    }
}
