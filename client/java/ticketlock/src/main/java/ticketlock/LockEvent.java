package ticketlock;

import java.time.Duration;
import java.util.List;
import java.util.Optional;

/**
 * Tells an {@linkplain Client.Builder#observer observer} how an acquiring call or a lock has ended.
 *
 * @param kind which of the two has ended
 * @param keys the lock's keys, in byte order; for a pool, those that were granted, if any
 * @param outcome how it has ended
 * @param waited how long the acquiring call took
 * @param held how long the caller had the lock; zero in an event of the kind {@code ACQUIRE}
 * @param error what the call throws, or why the lock was lost or has expired
 */
public record LockEvent(Kind kind, List<String> keys, Outcome outcome, Duration waited, Duration held, Optional<Throwable> error) {
    /** What an event is about. */
    public enum Kind {
        /** A call of {@code acquire}, {@code tryAcquire} or {@code acquireAs} is about to return or throw. */
        ACQUIRE,
        /** A lock that was acquired has ended. */
        END
    }

    /** The first four are outcomes of {@link Kind#ACQUIRE}, and the others of {@link Kind#END}. */
    public enum Outcome {
        /** The caller has the lock. */
        ACQUIRED,
        /** The key stayed held for the whole wait. */
        HELD,
        /** The caller was interrupted. */
        CANCELLED,
        /** The call has failed in another way. */
        FAILED,
        /** The lock was closed while it was valid. */
        RELEASED,
        /** The lock was lost, or its client was closed first. */
        LOST,
        /** The lease of a lock that is renewed only on request has run out. */
        EXPIRED,
        /** The lock was {@linkplain Held#detach detached}. */
        DETACHED
    }

    @Override
    public String toString() {
        return kind + " of " + String.join(", ", keys.stream().map(Quoting::quote).toList()) + ": " + outcome
                + ", waited " + Clock.describe(waited.toMillis()) + ", held " + Clock.describe(held.toMillis())
                + error.map(cause -> ": " + cause).orElse("");
    }
}
