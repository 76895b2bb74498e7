package ticketlock.shedlock;

import static java.time.Duration.ZERO;
import static java.time.Duration.ofDays;
import static java.time.Duration.ofHours;
import static java.time.Duration.ofMillis;
import static java.time.Duration.ofMinutes;
import static java.time.Duration.ofSeconds;
import static org.junit.jupiter.api.Assertions.assertEquals;
import static org.junit.jupiter.api.Assertions.assertFalse;
import static org.junit.jupiter.api.Assertions.assertThrows;
import static org.junit.jupiter.api.Assertions.assertTrue;

import java.nio.file.Path;
import java.time.Clock;
import java.time.Duration;
import java.time.ZoneOffset;
import java.util.List;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.CopyOnWriteArrayList;
import java.util.concurrent.TimeUnit;
import java.util.concurrent.TimeoutException;
import java.util.logging.Logger;
import net.javacrumbs.shedlock.core.ClockProvider;
import net.javacrumbs.shedlock.core.DefaultLockingTaskExecutor;
import net.javacrumbs.shedlock.core.LockConfiguration;
import net.javacrumbs.shedlock.core.LockExtender;
import net.javacrumbs.shedlock.core.SimpleLock;
import net.javacrumbs.shedlock.support.LockException;
import org.junit.jupiter.api.AfterEach;
import org.junit.jupiter.api.BeforeEach;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.io.TempDir;
import ticketlock.Client;
import ticketlock.ClientClosedException;
import ticketlock.Holder;
import ticketlock.LockHeldException;
import ticketlock.test.LimitedServer;
import ticketlock.test.LockServer;

/** ShedLock's clock stands still in these tests, unless they move it. */
class TicketLockProviderTest {
    private static final Duration HOUR = ofHours(1);

    private final LockServer server = LockServer.start();
    private final TicketLockProvider provider = new TicketLockProvider(server.client());
    private final Logger logger = Logger.getLogger("ticketlock.shedlock");
    private final List<String> warnings = new CopyOnWriteArrayList<>();

    @BeforeEach
    void stopClockAndCatchWarnings() {
        advanceClock(ZERO);
        logger.setFilter(record -> !warnings.add(record.getMessage()));
    }

    @AfterEach
    void cleanUp() {
        server.close();
        logger.setFilter(null);
        ClockProvider.setClock(Clock.systemUTC());
    }

    @Test
    void eachJobFindsItsOwnToken() {
        run("outer job", () -> {
            JobLock outer = JobLock.current();
            assertEquals(TicketLockProvider.keyFor("outer job"), outer.key());
            assertEquals("ShedLock: outer job", holder(outer.key()).note());
            run("inner", () -> {
                long token = JobLock.current().token();
                assertTrue(token > outer.token());
                LockExtender.extendActiveLock(HOUR, ZERO);
                assertEquals(token, JobLock.current().token());
                assertEquals(outer, JobLock.current("outer job"));
            });
            assertEquals(outer, JobLock.current());
            assertThrows(IllegalStateException.class, () -> JobLock.current("inner"));
        });
        assertThrows(IllegalStateException.class, () -> JobLock.current("outer job"));
        assertEquals(List.of(), warnings);
    }

    @Test
    void anotherThreadMayUnlock() {
        CompletableFuture.runAsync(lock(HOUR, ZERO)::unlock).join();
        assertThrows(IllegalStateException.class, () -> JobLock.current("job"));
        lock(HOUR, ZERO).unlock();
    }

    @Test
    void theLeaseIsNotRenewedAndItsLossIsOnlyLogged() throws Exception {
        SimpleLock lock = lock(ofSeconds(1), ZERO);
        server.client().lock("job").waitAtMost(ofMinutes(1)).acquire().close();
        assertFalse(JobLock.current().isValid());
        lock.unlock();
        assertWarned("has lost its lock");
    }

    @Test
    void theLeaseIsKeptWithinTheServersLimits() {
        assertEquals(ofMillis(50), JobLock.leaseFor(configuration("job", ZERO, ZERO)));
        SimpleLock lock = lock(ofDays(365), ofDays(100));
        assertRemaining(ofDays(49));
        lock.extend(ofDays(365), ofDays(100)).orElseThrow().unlock();
        assertRemaining(ofDays(49));
    }

    @Test
    void timesAboveMaxLeaseAreRefusedAndNeverShortened(@TempDir Path directory) throws Exception {
        try (LockServer limited = LimitedServer.start(directory, HOUR)) {
            TicketLockProvider bounded = new TicketLockProvider(limited.client());
            for (Duration atLeast : List.of(ZERO, ofHours(2))) { // ShedLock allows no lockAtLeastFor above lockAtMostFor
                String message = assertThrows(LockException.class, () -> bounded.lock(configuration("job", ofHours(2), atLeast)))
                        .getMessage();
                assertTrue(message.contains("\"job\"") && message.contains("3600 s (--max-lease)"), message);
            }
            SimpleLock lock = bounded.lock(configuration("job", HOUR, HOUR)).orElseThrow();
            assertTrue(lock.extend(ofHours(2), ofHours(2)).isEmpty());
            assertTrue(JobLock.current().isValid());
            lock.unlock();
            assertWarned("--max-lease");
            assertTrue(bounded.lock(configuration("job", HOUR, ZERO)).isEmpty()); // the first lockAtLeastFor still counts
        }
    }

    @Test
    void atLeastEndsAtShedLocksTime() {
        SimpleLock lock = lock(ofHours(10), ofHours(3));
        advanceClock(HOUR);
        lock.unlock();
        assertRemaining(ofHours(2));
        assertTrue(provider.lock(configuration("job", HOUR, ZERO)).isEmpty());
    }

    @Test
    void anExtensionMovesBothTimes() {
        SimpleLock first = lock(HOUR, HOUR);
        SimpleLock second = first.extend(ofHours(5), ofHours(4)).orElseThrow();
        assertRemaining(ofHours(5));
        assertThrows(IllegalStateException.class, first::unlock);
        advanceClock(ofHours(2));
        assertTrue(JobLock.current().isValid());
        second.unlock();
        assertRemaining(ofHours(2));
    }

    @Test
    void anExtensionAfterShedLocksDeadlineReleasesTheKey() {
        SimpleLock lock = lock(HOUR, HOUR);
        advanceClock(HOUR);
        assertFalse(JobLock.current().isValid());
        assertTrue(lock.extend(HOUR, ZERO).isEmpty());
        lock(HOUR, ZERO).unlock();
        lock.unlock();
        assertWarned("has outlasted lockAtMostFor");
    }

    @Test
    void aJobWhoseExtensionFailsKeepsItsTokenAndItsOwnError() {
        assertThrows(LockExtender.LockCanNotBeExtendedException.class, () -> run("job", () -> {
            long token = JobLock.current().token();
            server.forceRelease("job");
            try {
                LockExtender.extendActiveLock(HOUR, ZERO);
            } finally {
                assertEquals(token, JobLock.current().token());
            }
        }));
        assertWarned("has lost its lock");
    }

    @Test
    void anInterruptedThreadUnlocksButDoesNotLock() {
        SimpleLock lock = lock(HOUR, ZERO);
        Thread.currentThread().interrupt();
        lock.unlock();
        assertThrows(LockException.class, () -> lock(HOUR, ZERO));
        assertTrue(Thread.interrupted());
        lock(HOUR, ZERO).unlock();
    }

    @Test
    void aFailureIsNotTakenForAHeldLock() {
        Client closed = Client.builder().addresses(server.address()).build();
        closed.close();
        assertThrows(LockException.class, () -> new TicketLockProvider(closed).lock(configuration("job", HOUR, ZERO)));
    }

    @Test
    void aSharedClientStaysOpen() {
        provider.close();
        lock(HOUR, ZERO).unlock();
    }

    @Test
    void closingLetsRunningJobsFinishBeforeItClosesItsOwnClient() {
        Client own = Client.builder().addresses(server.address()).build();
        TicketLockProvider owner = new TicketLockProvider(own, "", true);
        SimpleLock running = owner.lock(configuration("job", HOUR, ZERO)).orElseThrow();
        assertTrue(owner.lock(configuration("job", HOUR, ZERO)).isEmpty());
        owner.close();
        owner.close();
        CompletableFuture.runAsync(() -> assertThrows(LockException.class, () -> owner.lock(configuration("new", HOUR, ZERO)))).join();
        owner.lock(configuration("inner", HOUR, ZERO)).orElseThrow().unlock();
        running.extend(HOUR, ZERO).orElseThrow().unlock();
        lock(HOUR, ZERO).unlock();
        assertThrows(ClientClosedException.class, own.lock("job")::tryAcquire);
    }

    @Test
    void closingWithoutJobsClosesItsOwnClientAtOnce() {
        Client own = Client.builder().addresses(server.address()).build();
        new TicketLockProvider(own, "", true).close();
        assertThrows(ClientClosedException.class, own.lock("job")::tryAcquire);
    }

    /** KeepAliveLockProvider would never extend the lock again. */
    @Test
    void anExtensionOutlastsAnOutageOfMoreThanSixSeconds() throws Exception {
        SimpleLock lock = lock(HOUR, ZERO);
        // The server's threads go on answering until one of them has been scheduled to take the signal.
        withServerPid("kill -STOP $1 && while grep -qs '^State:.[RSD]' /proc/$1/task/*/status; do :; done");
        var extended = CompletableFuture.supplyAsync(() -> lock.extend(ofHours(5), ZERO));
        try {
            assertThrows(TimeoutException.class, () -> extended.get(7, TimeUnit.SECONDS));
        } finally {
            withServerPid("kill -CONT $1");
        }
        SimpleLock next = extended.get().orElseThrow();
        assertRemaining(ofHours(5));
        next.unlock();
    }

    @Test
    void anExtensionInAnOutageFailsOnlyWhenTheLockEnds() {
        SimpleLock lock = lock(ofSeconds(2), ZERO);
        server.stop();
        assertTrue(lock.extend(HOUR, ZERO).isEmpty());
        assertFalse(JobLock.current().isValid());
        lock.unlock();
    }

    @Test
    void onlyASlowTryCanRepeatATick() {
        assertTrue(TicketLockProvider.mayRepeatTick(ofMillis(1001), ofMillis(1500)));
        assertTrue(TicketLockProvider.mayRepeatTick(ofSeconds(3), ofSeconds(5)));
        assertFalse(TicketLockProvider.mayRepeatTick(ofSeconds(2), ofSeconds(5)));
        assertFalse(TicketLockProvider.mayRepeatTick(ofMillis(900), ofMillis(5)));
        assertFalse(TicketLockProvider.mayRepeatTick(ofSeconds(5), ZERO));
    }

    @Test
    void aGrantThatComesTooLateIsGivenBack() {
        server.stop();
        var outage = CompletableFuture.runAsync(server::restart, CompletableFuture.delayedExecutor(2, TimeUnit.SECONDS));
        assertTrue(provider.lock(configuration("job", HOUR, ofSeconds(1))).isEmpty());
        outage.join();
        assertWarned("skipping the job \"job\"");
        lock(HOUR, ZERO).unlock();
    }

    @Test
    void messagesEscapeTheName() {
        String name = "a\nb";
        String quoted = "\"a\\nb\"";
        SimpleLock lock = provider.lock(configuration(name, HOUR, ZERO)).orElseThrow();
        server.forceRelease(TicketLockProvider.keyFor(name));
        assertTrue(lock.extend(HOUR, ZERO).isEmpty()); // a release alone may miss the loss, if it has to be repeated
        assertWarned("cannot extend the lock of the job " + quoted);
        lock.unlock();
        assertWarned("the job " + quoted + " has lost its lock");
        assertTrue(assertThrows(IllegalStateException.class, lock::unlock).getMessage().contains(quoted));
        assertTrue(assertThrows(IllegalStateException.class, () -> JobLock.current(name)).getMessage().contains(quoted));
    }

    private static void withServerPid(String script) throws Exception {
        ProcessHandle process = ProcessHandle.current().descendants()
                .filter(child -> child.info().command().orElse("").endsWith("ticketd")).findAny().orElseThrow();
        assertEquals(0, new ProcessBuilder("sh", "-c", script, "sh", Long.toString(process.pid())).start().waitFor());
    }

    private static LockConfiguration configuration(String name, Duration atMost, Duration atLeast) {
        return new LockConfiguration(ClockProvider.now(), name, atMost, atLeast);
    }

    private static void advanceClock(Duration time) {
        ClockProvider.setClock(Clock.fixed(ClockProvider.now().plus(time), ZoneOffset.UTC));
    }

    private SimpleLock lock(Duration atMost, Duration atLeast) {
        return provider.lock(configuration("job", atMost, atLeast)).orElseThrow();
    }

    private void run(String name, Runnable job) {
        new DefaultLockingTaskExecutor(provider).executeWithLock(job, configuration(name, HOUR, ZERO));
    }

    private Holder holder(String key) {
        return assertThrows(LockHeldException.class, () -> server.client().lock(key).tryOnce().acquire()).holder().orElseThrow();
    }

    private void assertRemaining(Duration expected) {
        Duration remaining = holder("job").remaining();
        assertTrue(expected.minus(remaining).abs().compareTo(expected.dividedBy(100)) < 0, remaining + " remain, not " + expected);
    }

    private void assertWarned(String text) {
        assertEquals(1, warnings.stream().filter(warning -> warning.contains(text)).count(), warnings::toString);
    }
}
