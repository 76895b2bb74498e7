package ticketlock;

import java.lang.System.Logger.Level;
import java.util.Map;
import java.util.concurrent.ConcurrentHashMap;

/** Keeps the application's log handler away from the client's threads. A handler that blocks only loses lines. */
final class Log {
    private static final int LINES_MAX = 100;
    private static final long REPEAT_EVERY = 10 * Limits.SECOND;

    private record Trouble(String detail, long loggedAt) {
    }

    private final System.Logger logger = System.getLogger("ticketlock");
    private final Worker worker;
    /** Has a few entries for each address and file, so it stays small. */
    private final Map<String, Trouble> latest = new ConcurrentHashMap<>();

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

    /** A line that gets no thread is written with the next one. */
    void write(String line) {
        worker.add(() -> logger.log(Level.WARNING, line));
    }
}
