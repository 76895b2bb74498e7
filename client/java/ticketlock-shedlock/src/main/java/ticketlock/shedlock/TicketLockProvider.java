package ticketlock.shedlock;

import static ticketlock.Quoting.quote;

import java.lang.System.Logger;
import java.lang.System.Logger.Level;
import java.time.Duration;
import java.util.Objects;
import java.util.Optional;
import java.util.concurrent.atomic.AtomicBoolean;
import java.util.concurrent.atomic.AtomicInteger;
import net.javacrumbs.shedlock.core.ExtensibleLockProvider;
import net.javacrumbs.shedlock.core.LockConfiguration;
import net.javacrumbs.shedlock.core.SimpleLock;
import net.javacrumbs.shedlock.support.LockException;
import ticketlock.Client;
import ticketlock.Held;
import ticketlock.LockLostException;
import ticketlock.LockRequest;
import ticketlock.Names;

/**
 * Keeps ShedLock's locks on a lock server. A job finds its fencing token in {@link JobLock}.
 *
 * <pre>
 * &#64;Bean
 * LockProvider lockProvider() {
 *     return TicketLockProvider.fromEnvironment();
 * }
 * </pre>
 *
 * <p>{@code lockAtMostFor} is the lease, which is renewed only when ShedLock extends the lock. An extension cannot shorten the server's
 * lease. It returns empty only when the lock has ended, the server's {@code --max-lease} forbids it, or the thread is interrupted. After
 * ShedLock's own deadline, it releases the key and returns empty.
 */
public final class TicketLockProvider implements ExtensibleLockProvider, AutoCloseable {
    static final Logger LOG = System.getLogger("ticketlock.shedlock");

    /** A try may take this long even on a good day, for example if it is the first and has to connect. */
    private static final Duration USUAL_TRY = Duration.ofSeconds(1);

    private final Client client;
    private final String prefix;
    private final boolean ownsClient;
    /** Counts the jobs that hold or ask for a lock, and the provider itself until it is closed. The last closes a client of its own. */
    private final AtomicInteger users = new AtomicInteger(1);
    private final AtomicBoolean closed = new AtomicBoolean();

    /** Makes a provider that shares a client, which stays open when the provider is closed. */
    public TicketLockProvider(Client client) {
        this(client, "");
    }

    /** Makes a provider that shares a client, and puts the prefix before each job's name to keep applications apart. */
    public TicketLockProvider(Client client, String prefix) {
        this(client, prefix, false);
    }

    TicketLockProvider(Client client, String prefix, boolean ownsClient) {
        this.client = Objects.requireNonNull(client, "client");
        this.prefix = Objects.requireNonNull(prefix, "prefix");
        this.ownsClient = ownsClient;
    }

    /** Returns a provider with a client of its own, from {@link Client#fromEnvironment}. */
    public static TicketLockProvider fromEnvironment() {
        return new TicketLockProvider(Client.fromEnvironment(), "", true);
    }

    /**
     * Returns the key for a name in {@code @SchedulerLock}. That is the one of {@link Client#keyFor}, but no name is refused: it may be
     * longer than 64 KiB, and an unpaired surrogate becomes {@code _} in the key and counts as {@code ?} in the hash. If the provider
     * has a prefix, put it before the name.
     */
    public static String keyFor(String name) {
        return Names.keyForUnchecked(name);
    }

    /**
     * Tries once to get the lock.
     *
     * @throws LockException if no server answers, or it is in its waiting period, refuses the secret, or has a {@code --max-lease} below
     *     {@code lockAtMostFor}
     */
    @Override
    public Optional<SimpleLock> lock(LockConfiguration configuration) {
        if (closed.get() && JobLock.all().isEmpty()) { // a running job may still call another locked method
            throw new LockException("cannot lock the job " + quote(configuration.getName()) + ": the provider is closed");
        }
        users.incrementAndGet();
        Optional<SimpleLock> lock = Optional.empty();
        try {
            lock = begin(configuration);
            return lock;
        } finally {
            if (lock.isEmpty()) {
                leave();
            }
        }
    }

    private Optional<SimpleLock> begin(LockConfiguration configuration) {
        String name = configuration.getName();
        long began = System.nanoTime();
        try {
            Optional<Held> held = tryOnce(configuration, began);
            if (held.isEmpty()) {
                return Optional.empty();
            }
            Duration took = since(began);
            if (mayRepeatTick(took, configuration.getLockAtLeastFor())) {
                LOG.log(Level.WARNING, "skipping the job " + quote(name) + ": getting its lock took " + took.toMillis()
                        + " ms, so another host may have run it already");
                held.get().releaseAfter(Duration.ZERO);
                return Optional.empty();
            }
            JobLock job = new JobLock(configuration, keyFor(prefix + name), held.get(), this::leave);
            job.begin();
            return Optional.of(new Term(job));
        } catch (InterruptedException e) {
            Thread.currentThread().interrupt();
            throw new LockException("interrupted while locking the job " + quote(name), e);
        } catch (ticketlock.LockException e) {
            throw new LockException("cannot lock the job " + quote(name) + ": " + e.getMessage(), e);
        }
    }

    /**
     * If the client is the provider's own, this refuses new jobs, and closes the client once the running ones have unlocked. It does not
     * wait for them: Spring calls this when it shuts down, and may stop the scheduler only afterwards.
     */
    @Override
    public void close() {
        if (ownsClient && !closed.getAndSet(true)) {
            leave();
        }
    }

    private void leave() {
        if (users.decrementAndGet() == 0) {
            client.close();
        }
    }

    private Optional<Held> tryOnce(LockConfiguration configuration, long began) throws InterruptedException {
        LockRequest request = client.lock(keyFor(prefix + configuration.getName()))
                .lease(JobLock.leaseFor(configuration))
                .renewOnlyOnRequest()
                .atLeast(JobLock.delayFor(configuration)) // so that a delay above --max-lease is refused before the job runs
                .note("ShedLock: " + configuration.getName());
        while (true) {
            try {
                return request.tryAcquire();
            } catch (LockLostException e) { // a short lease can end before its grant arrives
                if (since(began).compareTo(USUAL_TRY) > 0) {
                    throw e;
                }
            }
        }
    }

    private static Duration since(long nanoTime) {
        return Duration.ofNanos(System.nanoTime() - nanoTime);
    }

    /**
     * A try that spans a leader change can be granted after another host has run the same tick, and its
     * lockAtLeastFor has ended. Half of that time is left for the difference between the hosts' schedulers.
     */
    static boolean mayRepeatTick(Duration took, Duration atLeast) {
        return atLeast.compareTo(Duration.ZERO) > 0
                && took.compareTo(USUAL_TRY) > 0
                && took.compareTo(atLeast.dividedBy(2)) > 0;
    }
}
