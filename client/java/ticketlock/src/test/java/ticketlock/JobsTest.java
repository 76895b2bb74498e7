package ticketlock;

import static org.junit.jupiter.api.Assertions.assertEquals;
import static org.junit.jupiter.api.Assertions.assertTrue;

import java.time.Duration;
import java.util.List;
import java.util.Map;
import java.util.concurrent.CopyOnWriteArrayList;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.ValueSource;
import ticketlock.FakeServer.Frame;

/** What the conformance suite cannot see of pools and holder IDs: the clocks, the observer, and a server that breaks the rules. */
class JobsTest extends Scene {
    private static final Duration GUARANTEED_HOUR = Duration.ofNanos(Limits.guaranteedPart(HOUR.toNanos()));

    private final List<LockEvent> events = new CopyOnWriteArrayList<>();
    private volatile long observerTime;

    @Override
    Client.Builder builder() {
        return Client.builder().observer(event -> {
            events.add(event);
            clock.wall += observerTime;
        });
    }

    private Caller<Receipt> acquireAsJob() {
        return new Caller<>(() -> request().acquireAs("job"));
    }

    private List<String> outcomesAndKeys() {
        return events.stream().map(event -> event.outcome() + " " + event.keys()).toList();
    }

    @Test
    void aPoolBecomesALockOnTheKeysThatItGot() throws Exception {
        String key = Client.keyFor("gpu 1");
        Caller<Held> caller = new Caller<>(client.lock("gpu 1", "gpu 0").take(1).lease(HOUR)::acquire);
        a.receipt(a.expect('S'), key, HOUR);
        Held held = caller.get();
        assertEquals(List.of(List.of(key), List.of("gpu 1"), 0), List.of(held.keys(), held.names(), held.place()));
        release(held, a);
        assertEquals(List.of("ACQUIRED [" + key + "]", "RELEASED [" + key + "]"), outcomesAndKeys());
        passAlive(Timers.IDLE_TIME, a);
        a.expectEnd();
    }

    @Test
    void theGrantOfAPoolIsGivenBackByItsOwnKey() throws Exception {
        Caller<Held> caller = new Caller<>(client.pool("k", "l").lease(Duration.ofSeconds(9))::acquire);
        Frame acquire = a.expect('S');
        passWaiting(SECOND);
        a.receipt(acquire, "l", Duration.ofSeconds(9));
        assertEquals("l", a.expect('P').text());
        caller.thread.interrupt();
        caller.failsWith(InterruptedException.class);
        assertEquals("l", a.expect('R').text());
    }

    @ParameterizedTest
    @ValueSource(strings = {"k", "k x", "k l m"})
    void aGrantOfOtherKeysIsAProtocolError(String keys) throws Exception {
        Caller<Held> caller = new Caller<>(client.pool("k", "l", "m").take(2)::acquire);
        a.receipt(a.expect('S'), keys, HOUR);
        assertTrue(caller.failsWith(LockException.class).getMessage().contains("protocol error"));
    }

    @Test
    void aReceiptAllowsForASuspendAndKeepsNoConnection() throws Exception {
        Caller<Receipt> caller = acquireAsJob();
        Frame acquire = a.expect('S');
        clock.wall += 60 * SECOND;
        a.receipt(acquire, "k", HOUR);
        assertEquals(GUARANTEED_HOUR.minusSeconds(60), caller.get().remaining());
        passAlive(Timers.IDLE_TIME, a);
        a.expectEnd();
        assertEquals(List.of("ACQUIRED [k]"), outcomesAndKeys());
    }

    @Test
    void theRenewalAfterAWaitDoesNotShortenAReceipt() throws Exception {
        Caller<Receipt> caller = new Caller<>(() -> request().lease(Duration.ofSeconds(9)).acquireAs("job"));
        Frame acquire = a.expect('S');
        passWaiting(SECOND);
        a.receipt(acquire, "k", HOUR);
        a.answer(a.expect('P'), 'K');
        assertEquals(GUARANTEED_HOUR.minusSeconds(1), caller.get().remaining());
    }

    @Test
    void anObserverThatOutlastsTheLeaseFailsTheCall() throws Exception {
        observerTime = HOUR.toNanos();
        Caller<Receipt> caller = acquireAsJob();
        a.receipt(a.expect('S'), "k", HOUR);
        caller.failsWith(LockLostException.class);
        a.expect('W');
    }

    @Test
    void onlyNothingHeldCountsAsReleased() throws Exception {
        int unknown = 99;
        Map<Integer, Class<?>> errors = Map.of(Reply.OBSTACLE_DENIED, DeniedException.class,
                Reply.OBSTACLE_WAITING_PERIOD, UnavailableException.class, unknown, LockException.class);
        for (var error : errors.entrySet()) {
            Caller<Boolean> caller = new Caller<>(() -> client.releaseAs("job", "k"));
            a.refuse(a.expect('O'), error.getKey());
            assertEquals(error.getValue(), caller.failsWith(LockException.class).getClass());
        }
    }

    @Test
    void aRenewalAboveTheLimitNamesIt() throws Exception {
        a.nonceSuffix = FakeServer.withMaxLease(60_000);
        Caller<Receipt> caller = new Caller<>(() -> client.renewAs("job", "k", HOUR));
        a.answer(a.expect('U'), 'B');
        assertEquals(Duration.ofMinutes(1), caller.failsWith(LeaseTooLongException.class).maxLease());
    }

    @Test
    void anInterruptedThreadStillReleasesById() throws Exception {
        Caller<Boolean> caller = new Caller<>(() -> {
            Thread.currentThread().interrupt();
            return client.releaseAs("job", List.of("k", "l")) && Thread.interrupted();
        });
        a.receipt(a.expect('O'), "l", HOUR);
        Frame release = a.expect('R');
        assertEquals(List.of(FakeServer.TOKEN, "l"), List.of(release.id(), release.text()));
        a.answer(release, 'N');
        assertTrue(caller.get());
    }

    @Test
    void aPoolWaitsBehindItselfOnlyIfItNeedsItsOwnKeys() throws Exception {
        for (int take = 1; take <= 2; take++) {
            String own = "own" + take;
            LockRequest pool = client.pool(own, "other").take(take);
            Caller.running(() -> {
                Held held = client.lock(own).lease(HOUR).acquire();
                pool.acquire();
                held.close();
            });
            a.answer(a.expect('X'), 'A', FakeServer.TOKEN + take);
            a.expect('S');
        }
        passAlive(11 * SECOND, a);
        List<String> found = warningsWith("waiting for itself");
        assertEquals(1, found.size(), found::toString);
        assertTrue(found.get(0).contains("own2"), found::toString);
    }
}
