package ticketlock;

import java.util.LinkedList;
import java.util.Queue;

/**
 * Runs the application's code on other threads, so that no renewal waits if it blocks. Tasks begin in order, and one gets a new thread if
 * all others are busy, up to a limit.
 */
final class Worker {
    private final Threads threads;
    private final String job;
    private final int tasksMax;
    private final int threadsMax;

    // The monitor guards these. Only the worker's own threads wait on it.
    /** An ArrayDeque would lose its contents if it could not grow. */
    private final Queue<Runnable> tasks = new LinkedList<>();
    private int busy;
    private int free;
    private boolean standingBy;

    Worker(Threads threads, String job, int tasksMax, int threadsMax) {
        this.threads = threads;
        this.job = job;
        this.tasksMax = tasksMax;
        this.threadsMax = threadsMax;
    }

    /** Queues a task, or drops it if too many are queued. */
    synchronized void add(Runnable task) {
        if (tasks.size() < tasksMax) {
            tasks.add(task);
        }
        notifyAll();
        start();
    }

    /** Sets whether a thread waits for tasks, so that they run even if the process can start none by then. */
    synchronized void standBy(boolean wanted) {
        standingBy = wanted;
        if (!wanted) {
            notifyAll();
        }
        start();
    }

    /** Starts a thread if one is needed. If the process is at its limit on threads, the tasks stay queued. */
    synchronized void start() {
        if (lacksThread() && (standingBy || !tasks.isEmpty())) {
            try {
                threads.start(job, this::drain);
                free++;
            } catch (OutOfMemoryError e) {
                return;
            }
        }
    }

    private boolean lacksThread() {
        return free == 0 && busy < threadsMax;
    }

    synchronized boolean hasQueued() {
        return !tasks.isEmpty();
    }

    /** Runs the tasks that have got no thread on the caller's, which must not hold the loop's mutex. */
    void runStranded() {
        for (Runnable task = takeStranded(); task != null; task = takeStranded()) {
            runGuarded(task);
        }
    }

    private synchronized Runnable takeStranded() {
        return lacksThread() ? tasks.poll() : null;
    }

    /** Waits for the queued tasks, but not for one that blocks. */
    void flush() {
        Threads.waitUntil(this::hasNoThread, Limits.LOG_FLUSH_TIME);
    }

    private synchronized boolean hasNoThread() {
        return busy + free == 0;
    }

    /** Reports what the task throws as uncaught, and returns: the tasks after it must still run. */
    static void runGuarded(Runnable task) {
        try {
            task.run();
        } catch (RuntimeException | Error e) {
            try {
                Thread.currentThread().getUncaughtExceptionHandler().uncaughtException(Thread.currentThread(), e);
            } catch (RuntimeException | Error ignored) {
                return; // the JVM ignores a handler's failure too
            }
        }
    }

    private void drain() {
        for (Runnable task = take(); task != null; task = takeNext()) {
            runGuarded(task);
        }
    }

    private synchronized Runnable takeNext() {
        busy--;
        free++;
        return take();
    }

    private synchronized Runnable take() {
        while (tasks.isEmpty() && standingBy && free == 1) {
            try {
                wait();
            } catch (InterruptedException | OutOfMemoryError e) {
                continue; // only the client ends its threads
            }
        }
        free--;
        Runnable task = tasks.poll();
        if (task != null) {
            busy++;
            if (!tasks.isEmpty()) { // this task may block
                start();
            }
        }
        return task;
    }
}
