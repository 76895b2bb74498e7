package ticketlock;

import java.util.ArrayList;
import java.util.List;
import java.util.Map;
import java.util.concurrent.ConcurrentHashMap;
import java.util.regex.Matcher;
import java.util.regex.Pattern;

/**
 * One run of a scenario, in the format of client/testdata/recovery/README.md.
 *
 * @param values says what its "for" lines have chosen
 */
record Script(String values, String body) {
    private static final Pattern FOR_LINE = Pattern.compile("(?m)^for (\\S+) (.+)$");
    private static final Pattern TERM = Pattern.compile("([+-])(?:(\\d+(?:\\.\\d+)?)\\*)?(?:(\\d+)(ms|s|m)|([A-Z_]+)|never)(.*)");
    private static final Map<String, Long> UNITS = Map.of("ms", Limits.MILLISECOND, "s", Limits.SECOND, "m", 60 * Limits.SECOND);
    /** The cluster reads its settings for each request. */
    private static final Map<String, Long> TIMES = new ConcurrentHashMap<>();

    /** Ends a run that is malformed, or whose condition does not hold. A crash of the client or the player is something else. */
    static final class Failure extends AssertionError {
        private static final long serialVersionUID = 1L;

        Failure(String message) {
            super(message);
        }
    }

    /** Returns a run for each combination of the values in its "for" lines. */
    List<Script> expand() {
        Matcher line = FOR_LINE.matcher(body);
        if (!line.find()) {
            return List.of(this);
        }
        List<Script> runs = new ArrayList<>();
        String[] names = line.group(1).split(",");
        for (String choice : line.group(2).split(" \\| ")) {
            String text = body.substring(0, line.start()) + body.substring(line.end());
            for (int i = 0; i < names.length; i++) {
                text = text.replaceAll("\\$" + names[i] + "\\b", Matcher.quoteReplacement(choice.split(",")[i]));
            }
            runs.addAll(new Script(values + "with " + line.group(1) + " = " + choice + ": ", text).expand());
        }
        return runs;
    }

    static Matcher match(Pattern pattern, String text) {
        Matcher matcher = pattern.matcher(text);
        if (!matcher.matches()) {
            throw new Failure("\"" + text + "\" does not match " + pattern);
        }
        return matcher;
    }

    static long time(String text) {
        return TIMES.computeIfAbsent(text, _ -> sum("+" + text));
    }

    private static long sum(String terms) {
        if (terms.isEmpty()) {
            return 0;
        }
        Matcher term = match(TERM, terms);
        double factor = Double.parseDouble(term.group(1) + (term.group(2) == null ? "1" : term.group(2)));
        long time = term.group(3) != null ? Long.parseLong(term.group(3)) * UNITS.get(term.group(4))
                : term.group(5) != null ? timer(term.group(5)) : 24 * 3600 * Limits.SECOND;
        return Math.round(factor * time / Limits.MILLISECOND) * Limits.MILLISECOND + sum(term.group(6));
    }

    /** TimersTest checks that these are the shared ones. */
    private static long timer(String name) {
        try {
            return Timers.class.getDeclaredField(name).getLong(null);
        } catch (ReflectiveOperationException e) {
            throw new Failure("there is no timer " + name);
        }
    }
}
