package ticketlock;

import java.lang.System.Logger.Level;
import java.util.HashSet;
import java.util.Map;
import java.util.Set;
import java.util.concurrent.ConcurrentHashMap;

/** Keeps the application's log handler away from the client's threads. A handler that blocks only loses lines. */
final class Log {
    private static final int LINES_MAX = 100;
    private static final long REPEAT_EVERY = 10 * Limits.SECOND;
    /** How many keys are named in that time as refused in a waiting period. */
    private static final int REFUSED_KEYS_MAX = 20;

    private record Trouble(String detail, long loggedAt) {
    }

    private final System.Logger logger = System.getLogger("ticketlock");
    private final Worker worker;
    /** Has a few entries for each address and file, so it stays small. */
    private final Map<String, Trouble> latest = new ConcurrentHashMap<>();
    // The monitor guards these two.
    private final Set<String> refusedKeys = new HashSet<>();
    private long refusedKeysSince;

    Log(Threads threads) {
        worker = new Worker(threads, "log", LINES_MAX, 1);
    }

    /** Logs an error that the client works around, unless it has just logged the same one. */
    void trouble(String message, Throwable error) {
        trouble(message, String.valueOf(error.getMessage()));
    }

    /** Is like trouble, but writes the line on this thread if it gets no other. The caller does not hold the loop's mutex. */
    void troubleWithoutThreads(String message, Throwable error) {
        trouble(message, error);
        worker.runStranded();
    }

    void trouble(String message, String detail) {
        Trouble trouble = new Trouble(detail, System.nanoTime());
        Trouble last = latest.get(message);
        if (last == null || !last.detail.equals(trouble.detail) || trouble.loggedAt - last.loggedAt >= REPEAT_EVERY) {
            latest.put(message, trouble);
            write(message + ": " + trouble.detail);
        }
    }

    /** Logs an error that no call throws, and gives the line a moment to be written, since the program may be about to exit. */
    void warn(String message, Throwable error) {
        write(message + ": " + error.getMessage());
        worker.flush();
    }

    /**
     * Is for a call that answers only yes or no, so that a waiting period does not pass for another holder. Each key gets its own
     * line, so that the log names every job that was skipped.
     */
    void refusedInWaitingPeriod(String keys, LockHeldException why) {
        if (isRefusalDue(keys)) {
            warn(keys + " was not granted", why);
        }
    }

    private synchronized boolean isRefusalDue(String keys) {
        long now = System.nanoTime();
        if (refusedKeys.isEmpty() || now - refusedKeysSince >= REPEAT_EVERY) {
            refusedKeysSince = now;
            refusedKeys.clear();
        }
        return refusedKeys.size() < REFUSED_KEYS_MAX && refusedKeys.add(keys);
    }

    /** A line that gets no thread is written with the next one. */
    void write(String line) {
        worker.add(() -> logger.log(Level.WARNING, line));
    }
}
