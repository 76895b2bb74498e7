package ticketlock;

import java.util.ArrayDeque;
import java.util.Queue;

/** Runs the application's code in order, on a thread that exists only while there is some. If that code blocks, no renewal waits. */
final class Worker {
    private final Threads threads;
    private final String job;
    private final int capacity;

    // The monitor guards these two. Nothing waits inside it.
    private final Queue<Runnable> tasks = new ArrayDeque<>();
    private Thread thread;

    Worker(Threads threads, String job, int capacity) {
        this.threads = threads;
        this.job = job;
        this.capacity = capacity;
    }

    /** Queues a task, or drops it if too many are queued. It returns what start does. */
    synchronized boolean add(Runnable task) {
        if (tasks.size() < capacity) {
            tasks.add(task);
        }
        return start();
    }

    /** Gives the queued tasks a thread. Returns false if the process is at its limit on threads, and they stay queued. */
    synchronized boolean start() {
        if (thread == null && !tasks.isEmpty()) {
            try {
                thread = threads.start(job, this::drain);
            } catch (OutOfMemoryError e) {
                return false;
            }
        }
        return true;
    }

    /** Runs the tasks that have got no thread on the caller's, which must not hold the loop's mutex. */
    void runStranded() {
        synchronized (this) {
            if (thread != null || tasks.isEmpty()) {
                return;
            }
            thread = Thread.currentThread();
        }
        drain();
    }

    /** Waits for the queued tasks, but not for one that blocks. */
    void flush() {
        Thread running;
        synchronized (this) {
            running = thread;
        }
        if (running != null) {
            Threads.join(running, Limits.LOG_FLUSH_TIME);
        }
    }

    private void drain() {
        for (Runnable task = take(); task != null; task = take()) {
            try {
                task.run();
            } catch (RuntimeException | Error e) { // the tasks after it must still run
                Thread.currentThread().getUncaughtExceptionHandler().uncaughtException(Thread.currentThread(), e);
            }
        }
    }

    private synchronized Runnable take() {
        if (tasks.isEmpty()) {
            thread = null;
        }
        return tasks.poll();
    }
}
