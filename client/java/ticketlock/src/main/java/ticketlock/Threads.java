package ticketlock;

import java.util.Set;
import java.util.concurrent.ConcurrentHashMap;
import java.util.concurrent.locks.LockSupport;
import java.util.function.BooleanSupplier;

/** Starts the threads of one client, so that closing it can wait for them. Tests replace it. */
class Threads {
    private final Set<Thread> started = ConcurrentHashMap.newKeySet();

    /**
     * Starts a daemon thread that inherits no thread-local values from whichever caller happens to need it.
     *
     * @throws OutOfMemoryError if the process is short of threads or memory; the body then does not run
     */
    void start(String job, Runnable body) {
        Thread thread = new Thread(null, body, "ticketlock-".concat(job), 0, false);
        thread.setDaemon(true);
        started.removeIf(other -> other.getState() == Thread.State.TERMINATED);
        try {
            started.add(thread);
            thread.start();
        } catch (OutOfMemoryError e) {
            started.remove(thread);
            throw e;
        }
    }

    void joinAll(long patience) {
        waitUntil(() -> started.stream().noneMatch(thread -> thread != Thread.currentThread() && thread.isAlive()), patience);
    }

    /** An interrupt does not shorten the wait, and is kept for the caller. */
    static void waitUntil(BooleanSupplier condition, long patience) {
        long until = System.nanoTime() + patience;
        boolean interrupted = false;
        while (!condition.getAsBoolean() && until - System.nanoTime() > 0) {
            interrupted |= Thread.interrupted();
            LockSupport.parkNanos(condition, Limits.MILLISECOND);
        }
        if (interrupted) {
            Thread.currentThread().interrupt();
        }
    }
}
