package ticketlock;

import java.time.Duration;
import ticketlock.LockLostException.Reason;

/**
 * The calls with a holder ID, on the caller's thread. Their locks belong to a job, so the client keeps nothing of them: no Lease, no alarm
 * and no connection.
 */
final class HolderCalls {
    /** Completes the exception or the warning of an acquire whose withdrawal no leader has confirmed. */
    static final String LEFT_BEHIND = "outcome unknown: the holder ID may hold the lock until its lease ends, so release it by that ID";

    private final Router router;
    private final Clock clock;

    /** A server's word that a lock lasts for this time. That counts from when the call was sent, since it may have been decided at once. */
    private record Promise(Call call, long time) {
        static Promise of(Request answered) {
            return new Promise(answered.call, answered.answer.remainingMillis() * Limits.MILLISECOND);
        }

        long left(Clock clock) {
            return Limits.guaranteedPart(time) - call.age(clock.now(), clock.wall());
        }
    }

    HolderCalls(Router router) {
        this.router = router;
        clock = router.loop.clock;
    }

    Receipt acquire(Options options, long wait) throws InterruptedException {
        Queueing queueing = new Queueing(router, options, wait);
        try {
            if (!queueing.awaitGrant()) {
                throw queueing.refusal();
            }
            return accept(queueing);
        } catch (LockException e) {
            LockException failure = withUnknownOutcome(e, queueing.request);
            queueing.reportFailure(failure);
            throw failure;
        } catch (InterruptedException | RuntimeException e) {
            queueing.reportFailure(e);
            throw e;
        } catch (Error e) {
            queueing.abandon(e);
            throw e;
        }
    }

    /** Says so if the acquire may have taken effect, and its withdrawal is likely to fail in the same way. */
    private static LockException withUnknownOutcome(LockException failure, Request acquire) {
        String message = failure.getMessage() + "; " + LEFT_BEHIND;
        boolean wasRefused = acquire.answer != null && !acquire.granted; // as in a waiting period
        if (failure instanceof UnavailableException && acquire.tries > 0 && !wasRefused) {
            return new UnavailableException(message, failure.getCause());
        }
        if (failure instanceof AuthenticationException && (acquire.repeated || acquire.granted)) {
            return new AuthenticationException(message);
        }
        return failure;
    }

    /** Turns the grant into a receipt, or withdraws it. */
    private Receipt accept(Queueing queueing) throws InterruptedException {
        Request request = queueing.request;
        Reply grant = queueing.reply;
        try {
            Keys keys = request.keys.grantedBy(grant);
            Promise promise = makeUpForWait(queueing);
            Duration left = requireTimeLeft(promise, keys);
            if (queueing.observation != null) {
                queueing.observation.acquired(keys);
                left = requireTimeLeft(promise, keys); // the observer may be slow
            }
            Receipt receipt = new Receipt(grant, keys, request.limit, left, grant.pinned());
            router.loop.runLocked(() -> router.grantTaken(request));
            return receipt;
        } catch (InterruptedException | RuntimeException e) {
            queueing.giveBack();
            throw e;
        }
    }

    /**
     * Renews a grant whose wait has used up more than a tenth of the lease. It does so by the token. A renewal by ID would pin the grant,
     * and a withdrawal could then no longer undo this call.
     */
    private Promise makeUpForWait(Queueing queueing) throws InterruptedException {
        Request request = queueing.request;
        Promise granted = Promise.of(request);
        long now = clock.now();
        if (request.call.age(now, clock.wall()) <= request.lease / 10) {
            return granted;
        }
        Promise renewed = new Promise(queueing.refresh(now), request.lease);
        return renewed.left(clock) > granted.left(clock) ? renewed : granted; // a holder that enters again may have more than it asked for
    }

    private Duration requireTimeLeft(Promise promise, Keys keys) {
        long left = promise.left(clock);
        if (left <= 0) {
            throw new LockLostException(keys, Reason.NOT_RENEWED, null);
        }
        return Duration.ofNanos(left);
    }

    Receipt renew(Request renewal) throws InterruptedException {
        Reply reply = router.ask(renewal);
        if (!hasFound(renewal, "renew")) {
            throw LockLostException.nothingHeld(renewal.keys);
        }
        Keys keys = renewal.keys.grantedBy(reply);
        // The answer does not say whether this is a read lock. The fence then treats it as a writer's, which is the stricter check.
        return new Receipt(reply, keys, 1, requireTimeLeft(Promise.of(renewal), keys), false);
    }

    /** Takes the first step of a release, and reports whether that has found a lock. */
    boolean release(Request find) {
        Reply reply = router.askUninterruptibly(find);
        if (!hasFound(find, "release")) {
            return false;
        }
        // From here on only the token is used, so a frame that arrives late cannot end a later lock of this ID.
        // "Not held" counts as released, because the lock that was found has ended in any case.
        router.askUninterruptibly(new Request(Request.Kind.RELEASE, reply.grantedKeys(), reply.token(), find.deadline));
        return true;
    }

    /** Reports whether the answer is a receipt, or else that the ID holds nothing. It throws for any other. */
    private boolean hasFound(Request request, String action) {
        Reply reply = request.answer;
        if (reply.op() == Reply.RECEIPT) {
            return true;
        }
        if (reply.op() == Reply.BUSY) {
            LeaseTooLongException.throwIfAny(LeaseTooLongException.of(request.call));
            throw new BusyException();
        }
        return switch (reply.obstacle()) {
            case Reply.OBSTACLE_NOTHING_HELD -> {
                router.log.warnOnceIfMistypedPool(request.keys); // they need not be a pool, so they are suspect only now
                yield false;
            }
            case Reply.OBSTACLE_DENIED -> throw new DeniedException(action, request.keys);
            case Reply.OBSTACLE_WAITING_PERIOD -> throw UnavailableException.waitingPeriod(reply);
            case Reply.OBSTACLE_HOLDER_CONFLICT -> throw new HolderConflictException("this holder ID has several locks at " + request.keys
                    + ", so name the keys of only one");
            default -> throw LockException.protocol("the server has refused the request for a reason that this client does not know");
        };
    }
}
