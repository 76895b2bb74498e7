package ticketlock;

import java.time.Duration;
import java.util.List;
import java.util.Objects;
import java.util.concurrent.locks.ReentrantLock;
import ticketlock.LockLostException.Reason;

/**
 * A lock that has been granted. It is renewed until it is closed, and any thread may use or close it.
 *
 * <p>The server counts a lease from the grant, which comes after the request was sent. So whatever the network does, the lock is held
 * until one lease after that moment, less 0.2% for the drift of two clocks. This does not hold if the server runs with
 * {@code --release-on-disconnect}: it then gives the lock away as soon as a connection breaks.
 */
public final class Held implements AutoCloseable {
    private final Router router;
    private final Loop loop;
    private final Lease lease;
    private final int place;
    /** Until when the key must stay taken after the work; 0 for no such time. */
    private final long keptUntil;
    private final Features grantedWith;
    /** Guards closed. The loop's mutex must not: an interrupt can block while it closes a channel, and that would stop all renewals. */
    private final ReentrantLock closing = new ReentrantLock();
    /** Whether close or releaseAfter has been called. */
    private boolean closed;

    Held(Router router, Lease lease, int place, long keptUntil, Features grantedWith) {
        this.router = router;
        this.lease = lease;
        this.place = place;
        this.keptUntil = keptUntil;
        this.grantedWith = grantedWith;
        loop = router.loop;
    }

    /** Returns the fencing token, which is higher than that of every earlier grant of any key. */
    public long token() {
        return lease.token;
    }

    /** Returns the locked keys, in byte order. */
    public List<String> keys() {
        return lease.keys.names();
    }

    /** Returns a number below the limit that no other holder of the key has, or -1 for a shared lock and for several keys. */
    public int place() {
        return place;
    }

    /** Reports whether the lock is guaranteed to be held. It asks the clock, so it is right even straight after a pause. */
    public boolean isValid() {
        return left() > 0;
    }

    /** Returns how long the lock is guaranteed to last without another renewal, or zero if it is not valid. */
    public Duration remaining() {
        return Duration.ofNanos(left());
    }

    private long left() {
        long left = lease.left();
        if (left > 0) {
            return left;
        }
        return loop.getLocked(() -> {
            long settled = lease.left();
            lease.advance();
            return settled;
        });
    }

    /**
     * Returns if the lock is valid. If the wall clock has just jumped past its deadline, this waits for the server's word.
     *
     * @throws LockLostException if the lock has ended
     */
    public void check() {
        if (lease.left() > 0) {
            return;
        }
        loop.runLocked(() -> {
            if (lease.settle() != null) {
                throw lease.loss();
            }
        });
    }

    /**
     * Runs an action once, on a thread of the client, if the lock is lost before it is released, or if the client is closed first. The
     * actions of one lock run in order. One that blocks delays neither a renewal nor another lock's actions. The client keeps a thread
     * ready for them. An action that is added after the loss to an idle or closed client, and gets no thread, runs in this call.
     */
    public void onLost(Runnable action) {
        Objects.requireNonNull(action, "action");
        loop.runLocked(() -> lease.onLost(action));
        router.callbacks.runStranded();
    }

    /** Interrupts the thread on a loss, but never once close has begun, when the thread may be doing something else. */
    void interruptOnLoss(Thread thread) {
        onLost(() -> {
            closing.lock();
            try {
                if (!closed) {
                    thread.interrupt();
                }
            } finally {
                closing.unlock();
            }
        });
    }

    /** Reports whether this is the first call. */
    private boolean beginClosing() {
        closing.lock();
        try {
            boolean first = !closed;
            closed = true;
            return first;
        } finally {
            closing.unlock();
        }
    }

    /**
     * Makes the lock last for at least this long from now. A renewal never shortens a lease.
     *
     * @throws LockLostException if the lock has ended
     * @throws UnavailableException if no server answered; the lock then lasts as long as it would have
     */
    public void renew(Duration length) throws InterruptedException {
        long nanos = Limits.checked("the lease", length, Limits.LEASE_MIN);
        check();
        if (Thread.interrupted()) {
            throw new InterruptedException();
        }
        try {
            router.await(loop.getLocked(() -> lease.requestRenewal(nanos)));
        } catch (UnavailableException | AuthenticationException e) {
            loop.runLocked(() -> lease.failed(e));
            check();
            throw e;
        }
        check();
    }

    /**
     * Closes the lock, but has the server keep the key taken for the delay, whether that ends before or after the lease. The program
     * may exit meanwhile. A later {@link #close} does nothing. If no server answers within six seconds, a warning is logged, and the
     * client goes on trying in the background.
     *
     * @throws LockLostException as {@link #close} does
     * @throws ServerTooOldException if the lock was granted by a server before release 1.2.0; it is then still held
     */
    public void releaseAfter(Duration delay) {
        long nanos = Limits.checked("the delay", delay, 0);
        if (nanos > 0 && grantedWith != Features.DETAILED) {
            throw new ServerTooOldException("a release after a delay");
        }
        release(nanos == 0 ? 0 : loop.clock.now() + nanos);
    }

    /**
     * Releases the lock, and waits up to six seconds for the answer, even if the thread is interrupted. If the lock was valid until
     * now, this succeeds although no server may answer; the client then goes on trying in the background. A second call does nothing.
     *
     * @throws LockLostException if the lock was lost before this call
     */
    @Override
    public void close() {
        long now = keptUntil == 0 ? 0 : loop.clock.now();
        release(keptUntil > now ? Math.min(keptUntil, now + Limits.LEASE_MAX) : 0);
    }

    /** DelayEndsAt is 0 for a release at once. */
    private void release(long delayEndsAt) {
        try {
            if (beginClosing()) {
                sendRelease(delayEndsAt);
            }
        } catch (Error e) { // a block that has filled the heap is closed while the heap may still be full
            lease.orphan(delayEndsAt, e);
            throw e;
        }
    }

    private void sendRelease(long delayEndsAt) {
        Request release;
        LockLostException loss;
        loop.lock();
        try {
            loss = lease.settle() == null ? null : lease.loss();
            release = lease.newRelease(delayEndsAt, loop.clock.now());
            if (loss != null && delayEndsAt == 0) { // probably no server answers, and the caller should learn of the loss now
                router.submit(release);
                throw loss;
            }
            release.waiter = Thread.currentThread();
            router.submit(release);
            if (loss == null) {
                lease.end(Reason.RELEASED);
            }
        } finally {
            loop.unlock();
        }
        Router.awaitUninterruptibly(release);
        logFailure(release);
        if (loss != null) {
            throw loss;
        }
        // "Not held" proves nothing if an earlier try may have worked, or if the lease may have run out while this one was under way.
        if (release.failure == null && release.answer.op() == Reply.NOT_HELD && !release.repeated && loop.clock.now() < lease.until()) {
            throw new LockLostException(lease.keys, Reason.NOT_HELD, null);
        }
    }

    private void logFailure(Request release) {
        if (release.failure != null && release.delayEndsAt > 0) {
            router.log.warn("could not keep " + lease.keys + " for the time asked; unless a later try works, it becomes free when its"
                    + " lease ends", release.failure);
        } else if (release.failure != null) {
            router.log.trouble("could not release a lock; unless a later try works, it ends with its lease", release.failure);
        }
    }

    @Override
    public String toString() {
        return "lock on " + lease.keys + " with token " + lease.token;
    }
}
