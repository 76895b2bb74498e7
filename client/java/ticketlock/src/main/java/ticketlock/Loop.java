package ticketlock;

import java.io.IOException;
import java.nio.channels.SelectionKey;
import java.nio.channels.Selector;
import java.nio.channels.SocketChannel;
import java.nio.channels.spi.SelectorProvider;
import java.util.concurrent.TimeUnit;
import java.util.concurrent.locks.LockSupport;
import java.util.concurrent.locks.ReentrantLock;
import java.util.function.Supplier;

/**
 * The one thread that reads all connections of a client and serves all its deadlines, and the one mutex that guards the client's state.
 * Nobody blocks or runs the application's code while holding that mutex. Unless a method says otherwise, its caller holds it.
 *
 * <p>The thread exists only while an alarm is set. Any allocation can fail when the application has filled the heap, and leave a change
 * half done. The thread survives that, and has its owner repair the state before it does anything else.
 */
final class Loop {
    /**
     * The longest sleep. A sleep does not count a suspend, so this is how late one can be noticed. If it were longer than ASK_AFTER, the
     * alarm of an acquire would have to wake the thread.
     */
    private static final long SUSPEND_CHECK = Limits.SECOND;
    /** The wall clock has jumped if it gains this much on the monotonic one between two turns. */
    private static final long JUMP_MIN = 100 * Limits.MILLISECOND;
    /** Gives the application time to free memory. */
    private static final long PAUSE_AFTER_ERROR = 10 * Limits.MILLISECOND;

    /** What the thread calls, under the mutex. A call that throws is repeated. */
    interface Owner {
        void wallClockJumped();

        void poked();

        /** Is called in each turn, which is at least once a second. */
        void turned();

        void repair(Throwable error);

        void loopEnds();

        /** Is called without the mutex, so it may block. */
        void loopHasEnded();
    }

    final Clock clock;
    final Threads threads;
    final SelectorProvider network;

    private final Owner owner;
    private final ReentrantLock mutex = new ReentrantLock();
    private final Alarms alarms = new Alarms(this::wakeBy);
    /** Null while there is no thread. One that has ended may still be running the application's code. */
    private volatile Selector selector;
    private volatile boolean poked;
    private volatile Throwable damage;
    private boolean stopped;
    /** How far the wall clock was ahead of the monotonic one in the last turn. */
    private long lastLead;
    /** When the thread will next look at the alarms; 0 while it is awake or being woken. */
    private long wakesAt;
    private boolean mustWake;
    // The requests whose waiters are to be woken. They are linked to each other, so that waking needs no memory.
    private Request firstToUnpark;
    private Request lastToUnpark;

    Loop(Platform platform, Owner owner) {
        clock = platform.clock();
        threads = platform.threads();
        network = platform.network();
        this.owner = owner;
    }

    /** Needs no mutex. */
    boolean isRunning() {
        return selector != null;
    }

    /** Starts the thread unless it is running. That fails if the process is at its limit on threads or on open files. */
    void start() throws IOException {
        if (selector != null) {
            return;
        }
        lastLead = clock.wall() - clock.now();
        Selector opened = network.openSelector();
        try {
            threads.start("loop", () -> run(opened));
        } catch (OutOfMemoryError e) {
            opened.close();
            throw new IOException("cannot start the client's thread: " + e.getMessage(), e);
        }
        selector = opened;
    }

    void stop() {
        stopped = true;
        wake();
    }

    /** Waits for the end of the client's threads. The caller does not hold the mutex. */
    void join() {
        Threads.waitUntil(() -> !isRunning(), Limits.FOREVER);
        threads.joinAll(Limits.LINGER_TIME);
    }

    /** Tells the owner that another thread has a result for it. It needs neither the mutex nor memory. */
    void poke() {
        poked = true;
        Selector running = selector;
        if (running != null) {
            running.wakeup();
        }
    }

    /** Reports that an error may have left a change half done. It needs neither the mutex nor memory. */
    void damaged(Throwable error) {
        damage = error;
        poke();
    }

    void lock() {
        mutex.lock();
    }

    /** Unlocks, and only then wakes other threads, which would otherwise run straight into the mutex. */
    void unlock() {
        Selector toWake = mustWake ? selector : null;
        mustWake = false;
        Request request = firstToUnpark;
        firstToUnpark = null;
        lastToUnpark = null;
        mutex.unlock();
        if (toWake != null) {
            toWake.wakeup();
        }
        while (request != null) {
            Request next = request.nextToUnpark;
            request.nextToUnpark = null;
            LockSupport.unpark(request.waiter);
            request = next;
        }
    }

    /** Takes the mutex for one of the application's threads, and returns what the action does. */
    <T> T getLocked(Supplier<T> action) {
        lock();
        try {
            return action.get();
        } catch (Error e) {
            damaged(e);
            throw e;
        } finally {
            unlock();
        }
    }

    /** Is like getLocked. */
    void runLocked(Runnable action) {
        getLocked(() -> {
            action.run();
            return null;
        });
    }

    /**
     * Does not stay in the mutex's queue for long. A virtual thread that is ahead there cannot take its turn while the application
     * computes on all carrier threads, and renewals would stop behind it.
     */
    private void lockAhead() {
        while (true) {
            try {
                if (mutex.tryLock(5, TimeUnit.MILLISECONDS)) {
                    return;
                }
            } catch (InterruptedException e) {
                continue; // only the client ends its threads
            }
        }
    }

    /** Returns an alarm that rings on the loop's thread, under the mutex. */
    Alarms.Alarm newAlarm(Runnable ring) {
        return alarms.new Alarm(ring);
    }

    /** Wakes the request's waiter when the mutex is unlocked. That happens only once for each request. */
    void unpark(Request request) {
        if (lastToUnpark == null) {
            firstToUnpark = request;
        } else {
            lastToUnpark.nextToUnpark = request;
        }
        lastToUnpark = request;
    }

    /** Makes the thread take a turn. */
    void wake() {
        wakeBy(0);
    }

    private void wakeBy(long time) {
        if (time < wakesAt) {
            mustWake = true;
            wakesAt = 0;
        }
    }

    SelectionKey register(SocketChannel channel, Connection connection) throws IOException {
        return channel.configureBlocking(false).register(selector, SelectionKey.OP_READ, connection);
    }

    /** Lets a channel close at once. One that is registered keeps its socket open until the next select. Only the thread calls this. */
    void unregister(SelectionKey key) throws IOException {
        key.cancel();
        selector.selectNow(ready -> { }); // the next select reports these again
        selector.wakeup(); // selectNow may have used up that of a poke
    }

    private void run(Selector own) {
        while (true) {
            try {
                long sleep = takeTurn();
                if (sleep == 0) {
                    break;
                }
                own.select(Limits.roundUp(sleep, Limits.MILLISECOND) / Limits.MILLISECOND);
            } catch (IOException | RuntimeException | Error e) { // the JDK wraps some failed allocations
                damage = e;
                LockSupport.parkNanos(PAUSE_AFTER_ERROR);
            }
        }
        try {
            own.close();
        } catch (IOException e) {
            return; // it is closed all the same
        } finally {
            owner.loopHasEnded();
        }
    }

    /** Returns how long to sleep, or 0 if the thread has nothing more to do. It takes the mutex. A test may stand in for the thread. */
    long takeTurn() {
        lockAhead();
        try {
            wakesAt = 0;
            Throwable error = damage;
            if (error != null) {
                damage = null;
                owner.repair(error);
            }
            while (!selector.selectedKeys().isEmpty()) { // unregister changes the set, which would break an iterator
                SelectionKey key = selector.selectedKeys().iterator().next();
                selector.selectedKeys().remove(key);
                ((Connection) key.attachment()).ready();
            }
            if (poked) {
                poked = false;
                owner.poked();
            }
            owner.turned();
            long now = clock.now();
            long lead = clock.wall() - now;
            if (lead - lastLead >= JUMP_MIN) {
                owner.wallClockJumped();
            }
            lastLead = lead;
            long next = alarms.ringDue(now);
            if (stopped || next == Long.MAX_VALUE) {
                owner.loopEnds();
                selector = null;
                return 0;
            }
            wakesAt = Math.min(next, now + SUSPEND_CHECK);
            return wakesAt - now;
        } finally {
            unlock();
        }
    }
}
