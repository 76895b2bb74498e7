package ticketlock;

import java.util.Optional;
import ticketlock.LockEvent.Outcome;
import ticketlock.LockLostException.Reason;

/** One call of acquire, on the caller's thread. It takes turns in the queue until it has a usable grant or its wait is over. */
final class Acquisition {
    /** The shortest wait whose early end is taken for a missing right. */
    private static final long DENIAL_WAIT_MIN = 500 * Limits.MILLISECOND;

    private final Router router;
    private final Clock clock;
    private final Options options;
    private final long wait;
    private final long waitEndsAt;
    private final long earlierSetUpTime;
    /** It is null without an observer. */
    private final Observation observation;
    // Of the latest turn.
    private Request request;
    private Reply reply;
    private Lease lease;

    Acquisition(Router router, Options options, long wait) {
        options.check();
        this.router = router;
        this.options = options;
        this.wait = wait;
        clock = router.loop.clock;
        long now = clock.now();
        waitEndsAt = now + wait;
        earlierSetUpTime = router.setUpTime.total();
        observation = router.settings.observer() == null ? null : new Observation(router, options.keys, now);
    }

    /** If the key stayed held, this throws if the lock is required, and otherwise returns nothing. */
    Optional<Held> run(boolean required) throws InterruptedException {
        try {
            Optional<Held> held = takeTurns();
            if (held.isPresent()) {
                handOver(held.get());
                return held;
            }
            if (reply.obstacle() == Reply.OBSTACLE_WAITING_PERIOD) {
                router.log.refusedInWaitingPeriod(options.keys, "was not granted", refusal());
            }
            if (required) {
                throw refusal();
            }
            report(Outcome.HELD, null);
            return held;
        } catch (InterruptedException e) {
            report(Outcome.CANCELLED, e);
            throw e;
        } catch (RuntimeException e) {
            report(e instanceof LockHeldException ? Outcome.HELD : Outcome.FAILED, e);
            throw e;
        } catch (Error e) { // the heap may be full, so the loop gives back whatever has been granted
            if (request != null) {
                request.orphaned = true;
            }
            if (lease != null) {
                lease.orphan(0, e);
            }
            router.loop.damaged(e);
            report(Outcome.FAILED, e);
            throw e;
        }
    }

    private void report(Outcome outcome, Throwable error) {
        if (observation != null) {
            observation.callEnded(outcome, error);
        }
    }

    private void handOver(Held held) {
        if (observation != null) {
            observation.callEnded(Outcome.ACQUIRED, null);
            held.observeEnd();
        }
        if (options.interrupts) {
            held.interruptOnLoss(Thread.currentThread());
        }
    }

    private Optional<Held> takeTurns() throws InterruptedException {
        while (true) {
            request = newRequest();
            reply = router.ask(request);
            if (reply.op() == Reply.BUSY) {
                LeaseTooLongException.throwIfAny(LeaseTooLongException.of(request.call));
                throw new BusyException();
            }
            if (reply.op() != Reply.ACQUIRED) {
                if (!mustQueueAgain(request.call)) {
                    return Optional.empty();
                }
                continue;
            }
            if (router.log.warnOnceIfShortened(options.lease, request.call.lease)) {
                router.log.flush(); // a short program may exit before the log's thread has run
            }
            try {
                return Optional.of(accept(request.call));
            } catch (LockLostException | UnavailableException e) {
                if (clock.now() >= waitEndsAt) {
                    throw e;
                }
            }
        }
    }

    /** Says why the key stayed held. */
    private LockHeldException refusal() {
        if (reply.holder() != null) {
            return new LockHeldException(reply.holder().toString(), reply.holder());
        }
        if (reply.obstacle() == Reply.OBSTACLE_WAITING_PERIOD) {
            return LockHeldException.waitingPeriod(reply.remainingMillis());
        }
        boolean reserved = reply.obstacle() == Reply.OBSTACLE_RESERVED;
        String message = reserved ? Quoting.quote(reply.text()) + " is reserved for earlier waiters" : options.keys + " is held";
        return new LockHeldException(message, null);
    }

    private Request newRequest() {
        Request next = new Request(Request.Kind.ACQUIRE, options.keys, Request.NO_NUMBER, deadline());
        next.lease = options.lease;
        next.lowestLimit = options.lowestLimit();
        next.limit = options.limit;
        next.note = options.note;
        next.wait = wait;
        next.waitEndsAt = waitEndsAt;
        next.atLeast = options.atLeast;
        return next;
    }

    private long deadline() {
        long setUpTime = router.setUpTime.total() - earlierSetUpTime;
        return waitEndsAt + router.settings.leaderTimeout() + setUpTime;
    }

    /** Reports whether the try has ended only because the protocol could not express the whole wait. */
    private boolean mustQueueAgain(Call call) {
        boolean waited = clock.now() - call.sentAt >= call.wait / 2;
        // A server before release 1.2.0 denies a key by ending the wait at once.
        boolean deniedSilently = !waited && call.wait >= DENIAL_WAIT_MIN && !call.connection.features.includes(Features.DETAILED)
                && !call.connection.secret.isEmpty();
        if (deniedSilently || reply.obstacle() == Reply.OBSTACLE_DENIED) {
            throw new DeniedException("lock", options.keys);
        }
        return waited && call.sentAt + call.wait < waitEndsAt && wait > 0;
    }

    /** Turns the grant into a valid lock, or gives it back. */
    private Held accept(Call granted) throws InterruptedException {
        long drift = options.atLeast - Limits.guaranteedPart(options.atLeast);
        long keptUntil = options.atLeast == 0 ? 0 : clock.now() + options.atLeast + drift;
        int place = options.limit == 0 || options.keys.count() > 1 ? -1 : reply.place();
        long now = clock.now();
        long wall = clock.wall();
        long waited = Math.max(now - granted.sentAt, wall - granted.sentAtWall);
        try {
            if (waited > Confirmation.longWait(options, granted.lease)) {
                return startLease(refresh(granted, now), null, place, keptUntil, granted.connection);
            }
            boolean hasWaited = wait > 0 && waited > Timers.FIXED_LEASE_WAIT_MAX;
            Confirmation confirmation = hasWaited && !options.automatic ? new Confirmation(options, now, wall) : null;
            return startLease(granted, confirmation, place, keptUntil, granted.connection);
        } catch (InterruptedException | RuntimeException e) {
            router.loop.runLocked(() -> router.cancel(request));
            throw e;
        }
    }

    /**
     * Renews a grant before the caller gets it, and returns the call from which the lease then counts. The client must assume that the
     * lease began when the request was sent, so after a long wait the caller would get little or none of it.
     */
    private Call refresh(Call granted, long now) throws InterruptedException {
        // A short leader timeout must not cost the grant while the caller's wait still has time left.
        long giveUpAt = now + Math.max(Timers.RETRY_TIME, router.settings.leaderTimeout());
        Request renewal = Request.renewal(options, reply.token(), granted.lease, Math.min(giveUpAt, deadline()));
        if (router.ask(renewal).op() == Reply.NOT_HELD) {
            throw new LockLostException(options.keys, Reason.NOT_HELD, null);
        }
        return renewal.call;
    }

    private Held startLease(Call confirmed, Confirmation confirmation, int place, long keptUntil, Connection grantedOn) {
        router.loop.lock();
        try {
            if (router.isClosing()) {
                throw new ClientClosedException();
            }
            lease = new Lease(router, confirmed, reply.token(), options, confirmation);
            lease.start();
            lease.requireValid();
            router.grantTaken(request);
            Held held = new Held(router, lease, place, keptUntil, grantedOn, observation);
            lease.handle = router.misuse.watch(held, lease);
            return held;
        } finally {
            router.loop.unlock();
        }
    }
}
