package ticketlock;

import static org.junit.jupiter.api.Assertions.assertEquals;
import static org.junit.jupiter.api.Assertions.assertSame;
import static org.junit.jupiter.api.Assertions.assertTrue;

import java.io.IOException;
import java.net.InetAddress;
import java.net.UnknownHostException;
import java.time.Duration;
import java.util.Arrays;
import java.util.List;
import java.util.Map;
import java.util.concurrent.BlockingQueue;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.ConcurrentHashMap;
import java.util.concurrent.CountDownLatch;
import java.util.concurrent.LinkedBlockingQueue;
import java.util.concurrent.atomic.AtomicInteger;
import org.junit.jupiter.api.AfterEach;
import org.junit.jupiter.api.BeforeEach;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.Timeout;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.ValueSource;
import ticketlock.FakeServer.Frame;

/** The client knows the cluster by one name. The members have one port on several loopback addresses, and a leads. */
@Timeout(120)
class OneNameTest {
    private static final String NAME = "locks.test";

    private final TestClock clock = new TestClock();
    private final Map<String, List<FakeServer>> hosts = new ConcurrentHashMap<>();
    private final AtomicInteger lookups = new AtomicInteger();
    /** The members other than the leader, each when the client has connected to it. */
    private final BlockingQueue<FakeServer> dialled = new LinkedBlockingQueue<>();
    private final CompletableFuture<Void> stallIsOver = new CompletableFuture<>();
    private volatile String stalledHost;
    private volatile boolean outOfThreads;
    /** The jobs that have got no thread. */
    private final BlockingQueue<String> refused = new LinkedBlockingQueue<>();
    private FakeServer a;
    private FakeServer b;
    private FakeServer c;
    private Client client;

    /** Fails as the JVM does when the process is at its limit on threads. */
    private final class ScarceThreads extends Threads {
        @Override
        Thread start(String job, Runnable body) {
            if (outOfThreads) {
                refused.add(job);
                throw new OutOfMemoryError("unable to create native thread");
            }
            return super.start(job, body);
        }
    }

    @BeforeEach
    void startMembers() throws IOException {
        a = new FakeServer(".d.q");
        b = startFollower("127.0.0.2");
        c = startFollower("127.0.0.3");
        hosts.putAll(Map.of("a.test", List.of(a), "b.test", List.of(b), "all.test", List.of(a, b)));
        client = Client.builder().addresses(NAME + ":" + a.port()).build(clock, this::lookUp, new ScarceThreads());
    }

    @AfterEach
    void closeAll() throws Exception {
        stallIsOver.complete(null);
        clock.close(client);
        for (FakeServer member : List.of(a, b, c)) {
            member.close();
        }
    }

    private FakeServer startFollower(String ip) throws IOException {
        FakeServer follower = new FakeServer(".d.q", InetAddress.getByName(ip), a.port());
        new Caller<>(() -> {
            follower.awaitConnection();
            return dialled.add(follower);
        });
        return follower;
    }

    private InetAddress[] lookUp(String host) throws UnknownHostException {
        lookups.incrementAndGet();
        if (host.equals(stalledHost)) {
            stallIsOver.join();
        }
        List<FakeServer> members = hosts.get(host);
        if (members == null) {
            throw new UnknownHostException(host);
        }
        return members.stream().map(FakeServer::ip).toArray(InetAddress[]::new);
    }

    private void setName(FakeServer... members) {
        hosts.put(NAME, Arrays.asList(members));
    }

    private LockRequest request() {
        return client.lock("k").lease(Duration.ofHours(1));
    }

    /** Gets a lock over the first connection to the leader. By then the client has done all that was due. */
    private Held hold() throws Exception {
        Caller<Held> caller = new Caller<>(request()::acquire);
        a.answer(a.expect('X'), 'A');
        return caller.get();
    }

    /** Its result is whether the lock is valid afterwards. */
    private static Caller<Boolean> startRenewal(Held held) {
        return new Caller<>(() -> {
            held.renew(Duration.ofHours(1));
            return held.isValid();
        });
    }

    private void pass(long time) throws Exception {
        clock.now += time;
        hold();
    }

    /** Takes steps that are too short for the leader to count as silent. */
    private void passMinute() throws Exception {
        for (int i = 0; i < 3; i++) {
            pass(20 * Limits.SECOND);
        }
    }

    /** Returns when the lookups that have begun are over, and the client has acted on them. */
    private void finishLookups() throws Exception {
        for (Thread thread : Thread.getAllStackTraces().keySet()) {
            if (thread.getName().equals("ticketlock-lookup")) {
                thread.join();
            }
        }
        hold();
    }

    private void connectToTwoMembers() throws Exception {
        setName(a, b);
        hold();
        pass(Limits.SECOND);
        assertSame(b, dialled.take());
    }

    /** Has the second member announce a leader, and returns the probe that the present one gets. */
    private Frame announce(String address) throws IOException {
        b.send("L" + address.replace("PORT", String.valueOf(a.port())) + "\n");
        return a.expect('R');
    }

    private void awaitRefusalOf(String job) throws InterruptedException {
        String next;
        do {
            next = refused.take();
        } while (!next.equals(job));
    }

    private void expectLeaderToBeLeft() {
        clock.now += Limits.ANSWER_TIME_MIN;
        a.expectReset();
    }

    @Test
    void theSecondConnectionFindsAMemberThatIsAddedToTheName() throws Exception {
        setName(a);
        hold();
        setName(a, b);
        passMinute();
        finishLookups();
        pass(Limits.SECOND);
        assertSame(b, dialled.take());
    }

    @Test
    void aNameWithOneAddressIsLookedUpOnceAMinuteEvenAfterAFailure() throws Exception {
        setName(a);
        hold();
        hosts.remove(NAME);
        for (int minutes = 1; minutes <= 2; minutes++) {
            passMinute();
            finishLookups();
            assertEquals(1 + minutes, lookups.get());
        }
    }

    @Test
    void theSecondConnectionAvoidsAnAddressThatHasLeftTheName() throws Exception {
        setName(a, b);
        hold();
        setName(a, c);
        pass(Limits.SECOND);
        assertSame(c, dialled.take());
    }

    @Test
    void aLeaderThatReturnsToTheNameIsNoSecondMember() throws Exception {
        setName(a);
        hold();
        setName(c);
        passMinute();
        finishLookups();
        setName(a, b);
        pass(Limits.SECOND);
        assertSame(b, dialled.take());
    }

    @Test
    void aLookupThatHangsStopsNeitherARenewalNorTheSecondConnection() throws Exception {
        setName(a, b);
        Held held = hold();
        stalledHost = NAME;
        pass(Limits.SECOND);
        Caller<Boolean> renewing = startRenewal(held);
        a.answer(a.expect('P'), 'K');
        assertTrue(renewing.get());
        pass(Limits.SECOND);
        assertSame(b, dialled.take());
    }

    @Test
    void aLookupThatGetsNoThreadCostsNoLockAndIsTriedAgain() throws Exception {
        setName(a);
        Held held = hold();
        outOfThreads = true;
        passMinute();
        assertTrue(held.isValid());
        outOfThreads = false;
        passMinute();
        finishLookups();
        assertEquals(2, lookups.get());
    }

    @Test
    void anAnnouncementWhoseLookupGetsNoThreadCostsNoLock() throws Exception {
        connectToTwoMembers();
        Held held = hold();
        outOfThreads = true;
        a.answer(announce("a.test:PORT"), 'N');
        hold();
        assertTrue(held.isValid());
    }

    @Test
    void aDialThatGetsNoThreadCostsNoLockAndIsTriedAgain() throws Exception {
        setName(a, b);
        Held held = hold();
        outOfThreads = true;
        clock.now += Limits.SECOND;
        awaitRefusalOf("dial");
        assertTrue(held.isValid());
        hold();
        outOfThreads = false;
        pass(5 * Limits.SECOND);
        finishLookups();
        pass(Limits.SECOND);
        assertSame(b, dialled.take());
    }

    /** Such a failure is logged, and the log gets no thread either. */
    @Test
    void aCallOutlastsADialOfTheLeaderThatGetsNoThread() throws Exception {
        setName(a);
        stalledHost = NAME;
        Caller<Held> caller = new Caller<>(request()::acquire);
        while (lookups.get() == 0) {
            Thread.yield();
        }
        outOfThreads = true;
        stallIsOver.complete(null);
        awaitRefusalOf("dial");
        awaitRefusalOf("log");
        outOfThreads = false;
        clock.now += Limits.SECOND;
        a.answer(a.expect('X'), 'A');
        assertTrue(caller.get().isValid());
    }

    @Test
    void aCallbackThatGetsNoThreadCostsNoOtherLockAndIsTriedAgain() throws Exception {
        setName(a);
        Held kept = hold();
        Caller<Held> caller = new Caller<>(request().lease(Duration.ofSeconds(3))::acquire);
        a.answer(a.expect('X'), 'A');
        CountDownLatch told = new CountDownLatch(1);
        caller.get().onLost(told::countDown);
        outOfThreads = true;
        clock.now += Limits.SECOND;
        a.answer(a.expect('P'), 'N');
        for (int i = 0; i < 2; i++) {
            awaitRefusalOf("callbacks");
            hold();
            outOfThreads = i == 0;
            pass(Limits.SECOND);
        }
        told.await();
        assertTrue(kept.isValid());
    }

    /** The callback blocks, which must not keep close from returning. */
    @Test
    void closingRunsACallbackThatGetsNoThread() throws Exception {
        setName(a);
        CountDownLatch told = new CountDownLatch(1);
        hold().onLost(() -> {
            told.countDown();
            stallIsOver.join();
        });
        outOfThreads = true;
        clock.close(client);
        told.await();
    }

    @Test
    void aCallbackThatIsAddedAfterClosingAndGetsNoThreadRunsAtOnce() throws Exception {
        setName(a);
        Held held = hold();
        clock.close(client);
        outOfThreads = true;
        CountDownLatch told = new CountDownLatch(1);
        Caller.running(() -> held.onLost(told::countDown)).get();
        told.await();
    }

    /** A member that restarts announces the leader when it learns of it. */
    @Test
    void aSlowLeaderThatIsAnnouncedByItsOwnNameCostsNoPosition() throws Exception {
        connectToTwoMembers();
        Caller<Held> waiter = new Caller<>(request()::acquire);
        Frame acquire = a.expect('X');
        Frame probe = announce("a.test:PORT");
        finishLookups();
        pass(2 * Limits.ANSWER_TIME_MIN);
        a.answer(probe, 'N');
        a.answer(acquire, 'A');
        assertTrue(waiter.get().isValid());
    }

    @Test
    void aLeaderThatWasSparedIsStillLeftWhenOnlyAnotherConnectionAnswers() throws Exception {
        connectToTwoMembers();
        Held held = hold();
        Caller<Held> waiter = new Caller<>(request()::acquire);
        a.expect('X');
        announce("a.test:PORT");
        finishLookups();
        Caller<Boolean> renewing = startRenewal(held);
        a.expect('P');

        clock.now += Limits.ANSWER_TIME;
        Frame renewal = b.expect('P');
        b.answer(b.expect('R'), 'N');
        b.answer(renewal, 'K');
        assertTrue(renewing.get());
        clock.now += Limits.ANSWER_TIME_AFTER_STALL;
        b.answer(b.expect('X'), 'A');
        assertTrue(waiter.get().isValid());
    }

    @ParameterizedTest
    @ValueSource(strings = {"b.test:PORT", "all.test:PORT", "a.test:1", "unknown.test:PORT", "a.test"})
    void aSlowLeaderIsLeftUnlessTheAnnouncedAddressIsItsOwn(String address) throws Exception {
        connectToTwoMembers();
        announce(address);
        finishLookups();
        expectLeaderToBeLeft();
    }

    /** Each announcement of the name makes the client presume its next address, so the second comes back to the leader's. */
    @Test
    void aSlowLeaderIsLeftWhenTheNameOfAllMembersIsAnnouncedAgain() throws Exception {
        connectToTwoMembers();
        Caller<Held> waiter = new Caller<>(request()::acquire);
        Frame acquire = a.expect('X');
        a.answer(announce(NAME + ":PORT"), 'N');
        a.answer(acquire, 'A');
        waiter.get();
        announce(NAME + ":PORT");
        finishLookups();
        expectLeaderToBeLeft();
    }

    @Test
    void aLateLookupDoesNotSpareALeaderWhoseSuccessorHasBeenAnnouncedSince() throws Exception {
        connectToTwoMembers();
        stalledHost = "a.test";
        a.answer(announce("a.test:PORT"), 'N');
        hold();
        announce("b.test:PORT");
        stallIsOver.complete(null);
        finishLookups();
        expectLeaderToBeLeft();
    }
}
