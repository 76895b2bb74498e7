package ticketlock;

import java.time.Duration;
import java.util.Optional;
import java.util.concurrent.atomic.AtomicBoolean;
import ticketlock.LockEvent.Kind;
import ticketlock.LockEvent.Outcome;

/** Reports one acquiring call, and the end of its lock, to the application's observer. Its callers do not hold the loop's mutex. */
final class Observation {
    private final Router router;
    private final long beganAt;
    /** A thread that closes a lost lock races with the callback thread. */
    private final AtomicBoolean endReported = new AtomicBoolean();
    private Keys keys;
    /** When the acquiring call ended, or -1. */
    private long returnedAt = -1;

    Observation(Router router, Keys keys, long beganAt) {
        this.router = router;
        this.keys = keys;
        this.beganAt = beganAt;
    }

    /** Reports that the call has got these keys, which for a pool are only some of those that it has named. */
    void acquired(Keys granted) {
        keys = granted;
        callEnded(Outcome.ACQUIRED, null);
    }

    /** Does nothing the second time. Error may be null. */
    void callEnded(Outcome outcome, Throwable error) {
        if (returnedAt < 0) {
            returnedAt = router.loop.clock.now();
            report(Kind.ACQUIRE, outcome, 0, error);
        }
    }

    /** Does nothing the second time. Error may be null. */
    void lockEnded(Outcome outcome, long endedAt, Throwable error) {
        if (!endReported.getAndSet(true)) {
            report(Kind.END, outcome, Math.max(endedAt - returnedAt, 0), error);
        }
    }

    private void report(Kind kind, Outcome outcome, long held, Throwable error) {
        try {
            router.settings.observer().accept(new LockEvent(kind, keys.names(), outcome, Duration.ofNanos(returnedAt - beganAt),
                    Duration.ofNanos(held), Optional.ofNullable(error)));
        } catch (Throwable e) { // other languages of the JVM throw checked exceptions without declaring them
            router.log.trouble("the observer of locks has failed", e.toString());
        }
    }
}
