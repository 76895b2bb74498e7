package ticketlock.spring;

import java.util.Arrays;
import java.util.regex.MatchResult;
import java.util.regex.Pattern;
import org.springframework.boot.SpringBootVersion;

/** Refuses a Spring Boot that is too old. Maven cannot, since the application's version replaces the starter's. */
final class BootVersion {
    private static final String OLDEST = "3.5.5";

    private BootVersion() {
    }

    static void requireSupported() {
        String version = SpringBootVersion.getVersion(); // a repackaged Boot may not know it
        if (version != null && Arrays.compare(numbers(version), numbers(OLDEST)) < 0) {
            throw new IllegalStateException("the ticketlock starter needs Spring Boot " + OLDEST + " or newer, but this is " + version
                    + "; an older one can cut a scheduled job short at shutdown, and leave its key taken");
        }
    }

    private static int[] numbers(String version) {
        return Pattern.compile("\\d+").matcher(version).results().limit(3).map(MatchResult::group).mapToInt(Integer::parseInt).toArray();
    }
}
