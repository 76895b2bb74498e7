package ticketlock;

import java.time.Duration;
import java.util.Optional;
import java.util.concurrent.TimeUnit;
import java.util.concurrent.locks.Condition;
import java.util.concurrent.locks.Lock;

/**
 * A lock on the server, seen as a {@link Lock} that is re-entrant for each thread. Get one from {@link LockRequest#asLock}.
 *
 * <p>All views of one name from one client are the same lock, and a view has no state of its own. The options that count are those of the
 * view through which a thread has first entered. Each thread queues on the server by itself, so the lock is fair among all processes. A
 * {@link Held} from {@link LockRequest#acquire} is another holder, so a thread that has entered the lock is refused one that it
 * would wait for without end. A name that nobody holds takes no memory.
 *
 * <p>Unlike a lock in memory, it can be lost. Entering it again throws {@link LockLostException} from the
 * {@linkplain LockRequest#stopBefore time to stop} on, and the last {@link #unlock} does after the loss. The locking methods also throw
 * what {@link LockRequest#acquire} does, for example if no server answers. A call that throws has not entered the lock. If a thread ends
 * without unlocking, the lock stays held, and the client logs a warning.
 *
 * <p>After an outage, the servers may still have a lost lock. The client then renews it until the last unlock, so that no second holder
 * starts beside work that cannot be stopped. So always unlock, also after a {@link LockLostException}. Once the thread has ended, the rule
 * of a {@link Held} applies.
 *
 * <p>A {@linkplain LockRequest#renewOnlyOnRequest fixed lease} may be left to expire without an unlock. Once it has ended, entering asks
 * the server for a new grant, and the unlock that matches the old entry still throws {@link LockLostException}. A thread remembers such
 * entries for its latest 64 names. Older ones no longer count in {@link #holdCount}, and while there are any, an unlock that matches no
 * entry is taken for one of theirs. If a connection has broken since the grant of a fixed lease, the first re-entry or call of
 * {@link #held} asks the server whether the lock is still held, and waits up to three seconds for the answer.
 */
public final class LockView implements Lock {
    private final Router router;
    private final Options options;
    private final String key;
    private final boolean shared;

    /** One of the ways to ask the server. It returns nothing if the key stayed held. */
    private interface Attempt {
        Optional<Held> run() throws InterruptedException;
    }

    LockView(Router router, Options request, boolean shared) {
        if (request.limit != 1 || request.keys.count() != 1) {
            throw new IllegalArgumentException("a Lock has one name, and neither shared() nor limit(); for a read lock, use"
                    + " asReadWriteLock().readLock()");
        }
        if (request.take > 0) {
            throw new IllegalArgumentException("a Lock has one name, and is no pool");
        }
        request.check();
        this.router = router;
        this.shared = shared;
        options = new Options(request);
        options.limit = shared ? 0 : 1;
        options.ofView = true;
        options.exposed = false;
        key = options.keys.names().get(0);
    }

    /**
     * Waits for the lock, without limit unless the request has {@link LockRequest#waitAtMost}. An interrupt is kept for later, but sends
     * the thread to the end of the queue.
     *
     * @throws LockHeldException if the request has a wait, and the key stayed held
     * @throws IllegalStateException if this is the write lock, and the thread holds only the read lock
     */
    @Override
    public void lock() {
        long began = router.loop.clock.now();
        enterUninterruptibly(() -> acquire(Math.max(longestWait() - (router.loop.clock.now() - began), 0), true));
    }

    /** Is like {@link #lock}, but an interrupt ends it. */
    @Override
    public void lockInterruptibly() throws InterruptedException {
        enter(() -> acquire(longestWait(), true));
    }

    /** Asks the server once, whatever wait the request has. It does not overtake waiters. */
    @Override
    public boolean tryLock() {
        return enterUninterruptibly(() -> acquire(0, false));
    }

    /** Waits for this long, whatever wait the request has. Finding a leader may take the leader timeout beyond that. */
    @Override
    public boolean tryLock(long time, TimeUnit unit) throws InterruptedException {
        Duration wait = Duration.ofNanos(Math.max(unit.toNanos(time), 0));
        return enter(() -> new LockRequest(router, options).waitAtMost(wait).tryAcquire());
    }

    private long longestWait() {
        return options.wait == Options.UNSET ? Limits.FOREVER : options.wait;
    }

    private Optional<Held> acquire(long wait, boolean required) throws InterruptedException {
        return new Acquisition(router, options, Limits.roundUp(wait, Limits.MILLISECOND)).run(required);
    }

    private boolean enterUninterruptibly(Attempt attempt) {
        boolean interrupted = false;
        try {
            while (true) {
                try {
                    return enter(attempt);
                } catch (InterruptedException e) {
                    interrupted = true;
                }
            }
        } finally {
            if (interrupted) {
                Thread.currentThread().interrupt();
            }
        }
    }

    private boolean enter(Attempt attempt) throws InterruptedException {
        if (Thread.interrupted()) {
            throw new InterruptedException();
        }
        if (enterAgain()) {
            return true;
        }
        Optional<Held> held = attempt.run();
        if (held.isEmpty()) {
            return false;
        }
        try {
            if (router.holds.get() == null) {
                router.holds.set(new Holds());
            }
            router.holds.get().add(key, held.get(), shared);
        } catch (OutOfMemoryError e) { // nobody could unlock the grant, and it would be renewed for good
            held.get().close();
            throw e;
        }
        return true;
    }

    /** Returns false if the thread has to ask the server: it has no grant, or only a fixed lease that has ended. */
    private boolean enterAgain() {
        Holds holds = router.holds.get();
        Held held = holds == null ? null : holds.currentGrant(key);
        if (held == null || held.hasFixedLeaseEnded()) {
            return false;
        }
        if (!shared && holds.holdsOnlyReadLock(key)) {
            throw new IllegalStateException("this thread holds the read lock on " + options.keys + ", so it would wait for itself for the"
                    + " write lock; unlock the read lock first");
        }
        held.expose();
        try {
            held.check(); // callers such as Spring's leader election enter again to learn whether they still hold the lock
        } catch (LockLostException e) {
            if (!held.hasFixedLeaseEnded()) {
                throw e;
            }
        }
        return holds.enterAgain(key, shared);
    }

    /**
     * Counts down, also after a loss, and releases the lock once the thread has left both the read lock and the write lock. After the
     * {@linkplain LockRequest#stopBefore time to stop}, it does not wait for the server's answer.
     *
     * @throws IllegalMonitorStateException if this thread has not entered the lock
     * @throws LockLostException if this was the last unlock under a grant that had been lost or had expired; the thread may then lock anew
     */
    @Override
    public void unlock() {
        Holds holds = requireEntry();
        Held left = holds.leave(options.keys, key, shared);
        if (holds.isEmpty()) {
            router.holds.remove();
        }
        if (left != null) {
            left.close();
        }
    }

    /**
     * Returns how often this thread has entered the lock and not yet left it. A loss does not change that. While the thread has a new
     * grant after the end of a fixed lease, only the entries under the new one count.
     */
    public int holdCount() {
        Holds holds = router.holds.get();
        return holds == null ? 0 : holds.count(key, shared);
    }

    /**
     * Returns this thread's grant, to check it or to pass it to a {@link Fence}. End it with {@link #unlock}, and not by closing it.
     *
     * @throws IllegalMonitorStateException if this thread has not entered the lock
     */
    public Held held() {
        Held held = grant();
        held.expose();
        return held;
    }

    /** Returns the fencing token of {@link #held}. Entering again does not change it, unless a fixed lease has ended. */
    public long token() {
        return grant().token();
    }

    private Held grant() {
        Held held = requireEntry().latestGrant(key, shared);
        if (held == null) {
            throw Holds.expiry(options.keys);
        }
        return held;
    }

    /** Returns the thread's holds, which have an entry of this lock or may have forgotten one. */
    private Holds requireEntry() {
        Holds holds = router.holds.get();
        if (holds == null || holds.latestGrant(key, shared) == null && !holds.hasForgottenEntries()) {
            throw new IllegalMonitorStateException("this thread does not hold the " + this);
        }
        return holds;
    }

    /** Throws {@link UnsupportedOperationException}. */
    @Override
    public Condition newCondition() {
        throw new UnsupportedOperationException("a lock on a server has no conditions");
    }

    @Override
    public String toString() {
        return (shared ? "read lock on " : "lock on ") + options.keys;
    }
}
