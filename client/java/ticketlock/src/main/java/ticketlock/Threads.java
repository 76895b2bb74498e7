package ticketlock;

import java.util.Set;
import java.util.concurrent.ConcurrentHashMap;
import java.util.concurrent.locks.LockSupport;
import java.util.function.BooleanSupplier;

/** Starts the threads of one client, so that closing it can wait for them. Tests replace it. */
class Threads {
    private final Set<Thread> started = ConcurrentHashMap.newKeySet();

    /** Starts a daemon thread that inherits no thread-local values from whichever caller happens to need it. */
    Thread start(String job, Runnable body) {
        Thread thread = new Thread(null, body, "ticketlock-".concat(job), 0, false);
        thread.setDaemon(true);
        thread.start();
        started.removeIf(other -> !other.isAlive());
        started.add(thread);
        return thread;
    }

    void joinAll(long patience) {
        long until = System.nanoTime() + patience;
        for (Thread thread : started) {
            join(thread, until - System.nanoTime());
        }
    }

    /**
     * Waits for a thread's end. An interrupt does not shorten the wait, and is kept for the caller. It polls, because Thread.join waits
     * on a monitor, which pins a virtual thread before Java 24.
     */
    static void join(Thread thread, long patience) {
        join(thread, patience, () -> false);
    }

    /** Is like the other join, but also returns as soon as enough says so. */
    static void join(Thread thread, long patience, BooleanSupplier enough) {
        long until = System.nanoTime() + patience;
        boolean interrupted = false;
        while (thread != Thread.currentThread() && thread.isAlive() && !enough.getAsBoolean() && until - System.nanoTime() > 0) {
            interrupted |= Thread.interrupted();
            LockSupport.parkNanos(thread, Limits.MILLISECOND);
        }
        if (interrupted) {
            Thread.currentThread().interrupt();
        }
    }
}
