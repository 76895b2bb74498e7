package ticketlock;

import java.io.IOException;
import java.io.UncheckedIOException;
import java.nio.channels.SelectionKey;
import java.nio.channels.Selector;
import java.nio.channels.SocketChannel;
import java.util.ArrayList;
import java.util.List;
import java.util.TreeSet;
import java.util.concurrent.TimeUnit;
import java.util.concurrent.locks.LockSupport;
import java.util.concurrent.locks.ReentrantLock;

/**
 * The one thread that reads all connections of a client and serves all its deadlines, and the one mutex that guards the client's state.
 * Nobody blocks or runs the application's code while holding that mutex. Unless a method says otherwise, its caller holds it.
 */
final class Loop {
    /** The longest sleep while an alarm is set. A sleep does not count a suspend, so this is how late one can be noticed. */
    private static final long SUSPEND_CHECK = Limits.SECOND;
    /** The wall clock has jumped if it gains this much on the monotonic one between two turns. */
    private static final long JUMP_MIN = 100 * Limits.MILLISECOND;

    final Clock clock;
    final Threads threads;

    private final ReentrantLock mutex = new ReentrantLock();
    private final Selector selector;
    private final TreeSet<Alarm> alarms = new TreeSet<>();
    private long alarmsMade;
    private List<Thread> toUnpark = new ArrayList<>();
    private Thread thread;
    /** Whether the loop has ended. Its thread may then still be running the application's code. */
    private volatile boolean ended;
    private boolean stopped;
    /** When the thread will next look at the alarms; 0 while it is awake or being woken. */
    private long wakesAt;
    private boolean mustWake;

    /** Runs something on the loop's thread, under the mutex, at a time of the monotonic clock. */
    final class Alarm implements Comparable<Alarm> {
        private static final long UNSET = Long.MAX_VALUE;

        private final long number = alarmsMade++;
        private final Runnable ring;
        private long at = UNSET;

        private Alarm(Runnable ring) {
            this.ring = ring;
        }

        void set(long time) {
            cancel();
            at = time;
            alarms.add(this);
            if (time < wakesAt) {
                wake();
            }
        }

        void setNoLaterThan(long time) {
            if (time < at) {
                set(time);
            }
        }

        /** Rings in this turn of the loop or the next, before any alarm that has a time. */
        void setNow() {
            setNoLaterThan(0);
        }

        void cancel() {
            if (at != UNSET) {
                alarms.remove(this);
                at = UNSET;
            }
        }

        @Override
        public int compareTo(Alarm other) {
            return at != other.at ? Long.compare(at, other.at) : Long.compare(number, other.number);
        }
    }

    Loop(Clock clock, Threads threads) {
        this.threads = threads;
        this.clock = clock;
        try {
            selector = Selector.open();
        } catch (IOException e) {
            throw new UncheckedIOException(e);
        }
    }

    /**
     * Starts the thread. It runs onJump after a forward jump of the wall clock, and onEnd when the loop ends, for whatever reason. Last it
     * runs afterEnd, without the mutex, so that may block.
     */
    void start(Runnable onJump, Runnable onEnd, Runnable afterEnd) {
        thread = threads.start("loop", () -> {
            try (selector) {
                try {
                    run(onJump);
                } finally {
                    runLocked(onEnd);
                }
            } catch (IOException e) {
                throw new UncheckedIOException(e);
            } finally {
                ended = true;
                afterEnd.run();
            }
        });
    }

    void stop() {
        stopped = true;
        wake();
    }

    /** Waits for the end of the client's threads. The caller does not hold the mutex. */
    void join() {
        Threads.join(thread, Limits.FOREVER, () -> ended);
        threads.joinAll(Limits.LINGER_TIME);
    }

    void lock() {
        mutex.lock();
    }

    /** Unlocks, and only then wakes other threads, which would otherwise run straight into the mutex. */
    void unlock() {
        boolean wakeLoop = mustWake;
        mustWake = false;
        List<Thread> waiters = List.of();
        if (!toUnpark.isEmpty()) {
            waiters = toUnpark;
            toUnpark = new ArrayList<>();
        }
        mutex.unlock();
        if (wakeLoop) {
            selector.wakeup();
        }
        for (Thread waiter : waiters) {
            LockSupport.unpark(waiter);
        }
    }

    /** Takes the mutex for one of the client's own threads, runs the action, and unlocks. */
    void runLocked(Runnable action) {
        lockAhead();
        try {
            action.run();
        } finally {
            unlock();
        }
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
                continue; // only closing the client ends its threads
            }
        }
    }

    Alarm newAlarm(Runnable ring) {
        return new Alarm(ring);
    }

    void unpark(Thread waiter) {
        toUnpark.add(waiter);
    }

    /** Makes the thread take a turn. A selector sees new and closed channels, and changed interests, only then. */
    void wake() {
        mustWake |= wakesAt != 0;
        wakesAt = 0;
    }

    SelectionKey register(SocketChannel channel, Connection connection) throws IOException {
        wake();
        return channel.configureBlocking(false).register(selector, SelectionKey.OP_READ, connection);
    }

    private void run(Runnable onJump) throws IOException {
        long lastLead = clock.wall() - clock.now();
        while (true) {
            long sleep;
            lockAhead();
            try {
                wakesAt = 0;
                for (SelectionKey key : selector.selectedKeys()) {
                    ((Connection) key.attachment()).ready();
                }
                selector.selectedKeys().clear();
                long lead = clock.wall() - clock.now();
                if (lead - lastLead >= JUMP_MIN) {
                    onJump.run();
                }
                lastLead = lead;
                sleep = ringAlarms();
                if (stopped) {
                    return;
                }
            } finally {
                unlock();
            }
            selector.select(Limits.roundUp(sleep, Limits.MILLISECOND) / Limits.MILLISECOND);
        }
    }

    /** Rings the alarms that are due, and returns how long to sleep. */
    private long ringAlarms() {
        long now = clock.now();
        while (!alarms.isEmpty() && alarms.first().at <= now) {
            Alarm due = alarms.first();
            due.cancel();
            due.ring.run();
        }
        long sleep = alarms.isEmpty() ? Limits.FOREVER : Math.min(alarms.first().at - now, SUSPEND_CHECK);
        wakesAt = now + sleep;
        return sleep;
    }
}
