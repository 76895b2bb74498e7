package ticketlock.shedlock;

import static ticketlock.Quoting.quote;

import java.time.Duration;
import java.util.Optional;
import java.util.concurrent.atomic.AtomicBoolean;
import net.javacrumbs.shedlock.core.ClockProvider;
import net.javacrumbs.shedlock.core.LockConfiguration;
import net.javacrumbs.shedlock.core.SimpleLock;

/**
 * ShedLock's handle on a lock, which is used up by unlocking or extending it.
 *
 * <p>Unlike ShedLock's AbstractSimpleLock, it can still be unlocked after an extension has failed.
 * ShedLock does that when the job ends, and would otherwise throw because of the loss.
 */
final class Term implements SimpleLock {
    private final JobLock job;
    private final AtomicBoolean usedUp = new AtomicBoolean();

    Term(JobLock job) {
        this.job = job;
    }

    @Override
    public void unlock() {
        useUp();
        job.end();
    }

    @Override
    public Optional<SimpleLock> extend(Duration lockAtMostFor, Duration lockAtLeastFor) {
        var next = new LockConfiguration(ClockProvider.now(), job.name(), lockAtMostFor, lockAtLeastFor);
        useUp();
        boolean extended = false;
        try {
            extended = job.extend(next);
        } finally {
            usedUp.set(extended);
        }
        return extended ? Optional.of(new Term(job)) : Optional.empty();
    }

    private void useUp() {
        if (usedUp.getAndSet(true)) {
            throw new IllegalStateException("the lock " + quote(job.name()) + " has already been unlocked or extended");
        }
    }
}
