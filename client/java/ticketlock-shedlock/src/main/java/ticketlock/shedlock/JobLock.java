package ticketlock.shedlock;

import static ticketlock.Quoting.quote;
import static ticketlock.shedlock.TicketLockProvider.LOG;

import java.lang.System.Logger.Level;
import java.time.Duration;
import java.util.ArrayList;
import java.util.List;
import java.util.concurrent.atomic.AtomicBoolean;
import java.util.function.Predicate;
import java.util.function.Supplier;
import net.javacrumbs.shedlock.core.ClockProvider;
import net.javacrumbs.shedlock.core.LockConfiguration;
import ticketlock.AuthenticationException;
import ticketlock.Held;
import ticketlock.LeaseTooLongException;
import ticketlock.LockException;
import ticketlock.LockLostException;
import ticketlock.UnavailableException;

/**
 * The lock under which a job runs. Get it with {@link #current()}, and pass its key and token to the resource that the job changes.
 * Any thread may use it.
 */
public final class JobLock {
    private static final Duration LEASE_MIN = Duration.ofMillis(50);
    private static final Duration LEASE_MAX = Duration.ofDays(49);
    /** The client counts on a lease less one part in 500, for the drift of clocks. One in this many leaves room for that. */
    private static final int DRIFT = 400;

    /** The locks that a thread has taken, the innermost first. The lists never change, since ShedLock may unlock on any thread. */
    private static final ThreadLocal<List<JobLock>> OF_THREAD = ThreadLocal.withInitial(List::of);

    private final String key;
    private final Held held;
    /** Tells the provider that the job no longer needs the client. */
    private final Runnable onRelease;
    private final AtomicBoolean released = new AtomicBoolean();
    /** It has ShedLock's own deadline, which the server's lease may outlast. An extension replaces it. */
    private volatile LockConfiguration configuration;
    private volatile boolean unlocked;

    JobLock(LockConfiguration configuration, String key, Held held, Runnable onRelease) {
        this.configuration = configuration;
        this.key = key;
        this.held = held;
        this.onRelease = onRelease;
    }

    /**
     * Returns the lock of the job on this thread, even if it has been lost. If one locked method calls another, it is the innermost.
     *
     * @throws IllegalStateException if this thread runs no job of a {@link TicketLockProvider}
     */
    public static JobLock current() {
        return find(job -> true, () -> "a lock");
    }

    /** Is like {@link #current()}, for the lock with this name in {@code @SchedulerLock}. */
    public static JobLock current(String name) {
        return find(job -> job.name().equals(name), () -> "the lock " + quote(name));
    }

    /** Returns the locks of all jobs on this thread, the innermost first. The list is empty outside a job. */
    public static List<JobLock> all() {
        return OF_THREAD.get().stream().filter(job -> !job.unlocked).toList();
    }

    private static JobLock find(Predicate<JobLock> wanted, Supplier<String> what) {
        return all().stream().filter(wanted).findFirst().orElseThrow(
                () -> new IllegalStateException("this thread runs no job under " + what.get() + " of a TicketLockProvider"));
    }

    /** Returns the fencing token. An extension does not change it. */
    public long token() {
        return held.token();
    }

    /** Returns the grant, to pass it to a fence. Leave it to ShedLock to renew and close it. */
    public Held held() {
        return held;
    }

    /** Returns the key on the server. See {@link TicketLockProvider#keyFor}. */
    public String key() {
        return key;
    }

    /** Reports whether the lock is guaranteed to be held, and {@code lockAtMostFor} has not ended. It asks the clock. */
    public boolean isValid() {
        return held.isValid() && !isOverdue();
    }

    String name() {
        return configuration.getName();
    }

    static Duration leaseFor(LockConfiguration configuration) {
        return clamp(configuration.getLockAtMostFor(), LEASE_MIN);
    }

    /** Returns what is left of lockAtLeastFor. */
    static Duration delayFor(LockConfiguration configuration) {
        return clamp(Duration.between(ClockProvider.now(), configuration.getLockAtLeastUntil()), Duration.ZERO);
    }

    private static Duration clamp(Duration time, Duration min) {
        if (time.compareTo(min) < 0) {
            return min;
        }
        return time.compareTo(LEASE_MAX) > 0 ? LEASE_MAX : time;
    }

    /** Makes this the thread's current lock. An earlier one of the same key has ended, even if nobody has unlocked it. */
    void begin() {
        List<JobLock> jobs = new ArrayList<>(OF_THREAD.get());
        jobs.removeIf(job -> job.unlocked || job.key.equals(key));
        jobs.add(0, this);
        OF_THREAD.set(jobs);
    }

    /** Reports whether the lock now lasts as asked. If no server answers before its end, it has been lost. */
    boolean extend(LockConfiguration next) {
        if (isOverdue()) {
            release();
            return false;
        }
        try {
            renew(leaseFor(next));
            configuration = next;
            return true;
        } catch (LockException e) {
            LOG.log(Level.WARNING, "cannot extend the lock of the job " + quote(name()) + ": " + e.getMessage());
        } catch (InterruptedException e) {
            Thread.currentThread().interrupt();
        }
        return false;
    }

    /** Tries for as long as the lock lasts, because KeepAliveLockProvider gives up for good after one failure. */
    private void renew(Duration lease) throws InterruptedException {
        long began = System.nanoTime();
        while (true) {
            try {
                held.renew(lease);
                return;
            } catch (UnavailableException | AuthenticationException e) {
                // The answer to an earlier try may have come late.
                if (held.remaining().plusNanos(System.nanoTime() - began).compareTo(lease.minus(lease.dividedBy(DRIFT))) >= 0) {
                    return;
                } else if (isOverdue()) {
                    throw e;
                }
            }
        }
    }

    void end() {
        unlocked = true;
        if (OF_THREAD.get().stream().allMatch(job -> job.unlocked)) {
            OF_THREAD.remove(); // a pool's thread may outlive the application
        }
        release();
    }

    /** Does nothing the second time. */
    private void release() {
        if (released.getAndSet(true)) {
            return;
        }
        boolean outlastedOnlyShedLocksDeadline = isOverdue() && held.isValid();
        try {
            held.releaseAfter(delayFor(configuration));
            if (outlastedOnlyShedLocksDeadline) {
                LOG.log(Level.WARNING, "the job " + quote(name()) + " has lost its lock: it has outlasted lockAtMostFor");
            }
        } catch (LockLostException e) {
            LOG.log(Level.WARNING, "the job " + quote(name()) + " has lost its lock, so another run may have overlapped: "
                    + e.getMessage());
        } catch (LeaseTooLongException e) { // an extension has asked for a delay, or the limit is new
            LOG.log(Level.WARNING, "the job " + quote(name()) + " stays locked until lockAtMostFor ends: " + e.getMessage());
        } finally {
            onRelease.run();
        }
    }

    private boolean isOverdue() {
        return !ClockProvider.now().isBefore(configuration.getLockAtMostUntil());
    }
}
