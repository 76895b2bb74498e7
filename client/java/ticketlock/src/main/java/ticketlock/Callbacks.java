package ticketlock;

import java.util.List;

/**
 * Runs the application's actions for lost locks. Those of one lock run in order, and wait for no other lock's. Unless a method says
 * otherwise, its caller holds the loop's mutex.
 */
final class Callbacks {
    private final Loop loop;
    private final Worker worker;
    private final Alarms.Alarm retry;

    Callbacks(Loop loop) {
        this.loop = loop;
        worker = new Worker(loop.threads, "callbacks", Integer.MAX_VALUE, Integer.MAX_VALUE);
        retry = loop.newAlarm(this::retry);
    }

    /** Keeps a thread ready until the loop ends, so that a lack of threads does not delay the notice of a loss. */
    void expect() {
        worker.standBy(loop.isRunning());
    }

    void dismiss() {
        worker.standBy(false);
    }

    /** Has the actions run on another thread, as soon as there is one. The caller then calls retrySoon. */
    void add(List<Runnable> actions) {
        worker.add(() -> {
            for (int i = 0; i < actions.size(); i++) { // an iterator needs memory, for lack of which the lock may have been lost
                Worker.runGuarded(actions.get(i));
            }
        });
    }

    void retrySoon() {
        retry.setNoLaterThan(loop.clock.now() + Limits.THREAD_RETRY_EVERY);
    }

    private void retry() {
        worker.start();
        if (worker.hasQueued()) {
            retrySoon();
        }
    }

    /** Without the loop nothing retries, so the actions that have no thread get this one. The caller does not hold the mutex. */
    void runStranded() {
        if (!loop.isRunning()) {
            worker.runStranded();
        }
    }
}
