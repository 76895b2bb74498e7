package ticketlock;

import static org.junit.jupiter.api.Assertions.assertEquals;
import static org.junit.jupiter.api.Assertions.assertFalse;
import static org.junit.jupiter.api.Assertions.assertTrue;

import java.time.Duration;
import java.util.List;
import java.util.concurrent.Callable;
import java.util.concurrent.locks.LockSupport;
import java.util.function.BooleanSupplier;
import org.junit.jupiter.api.AfterEach;
import org.junit.jupiter.api.BeforeEach;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.CsvSource;
import org.junit.jupiter.params.provider.EnumSource;
import org.junit.jupiter.params.provider.ValueSource;
import ticketlock.RelayingCluster.Greeting;
import ticketlock.RelayingCluster.Member;
import ticketlock.RelayingCluster.Session;

/** A client that does not reach the leader is served through a follower, and goes back to a direct connection when it can. */
class RelayTest extends Scene {
    private static final long MINUTE = 60 * SECOND;
    /** By then, a client has a connection to each member. */
    private static final long ALL_CONNECTED = 90 * SECOND;
    /** The clock moves by whole seconds while there is a current connection, so a dial takes a few. */
    private static final long SLACK = 10 * SECOND;

    private RelayingCluster cluster;
    private Member first;
    private Member second;
    private Member third;
    private Held held;

    @BeforeEach
    void startCluster() throws Exception {
        dialsInLoop = true;
        cluster = new RelayingCluster(this);
        first = cluster.members.get(0);
        second = cluster.members.get(1);
        third = cluster.members.get(2);
        give(cluster.members);
    }

    @AfterEach
    void closeCluster() throws Exception {
        boolean isKept = held == null || held.isValid();
        cluster.close();
        assertTrue(isKept, "the lock was lost");
    }

    private void give(List<Member> members) throws Exception {
        client.close();
        client = newClient(members.stream().map(member -> member.address).toArray(String[]::new));
    }

    /** Lets the client and the cluster do all that takes no time. */
    private void exchange() throws Exception {
        do {
            settle();
        } while (cluster.serve());
    }

    /** Lets time pass until the condition holds or the time is over, and reports whether it holds. */
    private boolean runUntil(BooleanSupplier condition, long time) throws Exception {
        Pool pool = pool();
        long end = clock.now + time;
        for (exchange(); !condition.getAsBoolean() && clock.now < end; exchange()) {
            boolean searches = router().loop.getLocked(() -> pool.current() == null || pool.search.isUnderWay());
            clock.now = Math.min(end, clock.now + (searches ? 25 * MILLISECOND : SECOND));
        }
        return condition.getAsBoolean();
    }

    private void run(long time) throws Exception {
        runUntil(() -> false, time);
    }

    /** Returns once the call has submitted its request. */
    private <T> Caller<T> call(Callable<T> call) throws Exception {
        Caller<T> caller = new Caller<>(call);
        await(() -> {
            Object blocker = LockSupport.getBlocker(caller.thread);
            return blocker instanceof Router || blocker instanceof Request || caller.isDone();
        });
        return caller;
    }

    private Held take(String key, long within) throws Exception {
        return take(key, Duration.ofSeconds(30), within);
    }

    private Held take(String key, Duration lease, long within) throws Exception {
        int grants = cluster.grants;
        Caller<Held> caller = call(client.lock(key).lease(lease).tryOnce()::acquire);
        assertTrue(runUntil(() -> cluster.grants > grants, within), "a free key was not granted in time");
        return caller.get();
    }

    private void holdALock() throws Exception {
        held = take("k", 2 * SECOND);
    }

    private void useAFreeKey(long within) throws Exception {
        Held free = take("free", within);
        Caller<Void> closing = call(() -> {
            free.close();
            return null;
        });
        exchange();
        closing.get();
    }

    private String errorOfAFreeKey() throws Exception {
        Caller<Held> caller = call(client.lock("free").tryOnce()::acquire);
        run(Timers.RETRY_TIME + SECOND);
        return caller.failsWith(UnavailableException.class).getMessage();
    }

    private Caller<Held> waitForAHeldKey() throws Exception {
        Caller<Held> waiter = call(client.lock("held")::acquire);
        assertTrue(runUntil(() -> waiters() == 1, 2 * SECOND));
        return waiter;
    }

    private void sendKeepAlives() throws Exception {
        for (Session session : cluster.open()) {
            session.send("\n");
        }
        exchange();
    }

    private int waiters() {
        return cluster.sessions.stream().mapToInt(session -> session.waiters).sum();
    }

    private void assertRelays(int count) {
        assertEquals(count, cluster.relays().size());
    }

    private void assertRelayEndsWithin(long time) throws Exception {
        assertRelays(1);
        assertTrue(runUntil(() -> cluster.relays().isEmpty(), time + SLACK), "the client is still relayed");
        int asked = cluster.asked.size();
        useAFreeKey(0);
        assertEquals(asked, cluster.asked.size());
    }

    @Test
    void oneAddressOfAFollowerServesWhileTheLeaderMoves() throws Exception {
        give(List.of(second));
        useAFreeKey(1500 * MILLISECOND);
        assertEquals(1, cluster.asked.size());
        assertTrue(cluster.asked.get(0).at() >= Timers.RELAY_AFTER);
        assertFalse(cluster.asked.get(0).wantsReserve());
        holdALock();
        for (Member leader : List.of(third, first, second, third)) {
            cluster.elect(leader);
            run(MINUTE);
            assertRelays(leader == second ? 0 : 1);
        }
        assertTrue(cluster.asked.getLast().wantsReserve());
    }

    /** A redirect would only lead back to the silent leader, and cost a short lease its last second. */
    @Test
    void afterALateAnswerTheFirstFollowerThatIsReachedIsAskedForARelay() throws Exception {
        Caller<Held> caller = call(client.lock("k").lease(Duration.ofSeconds(6)).stopBefore(Duration.ZERO)::acquire);
        assertTrue(runUntil(() -> cluster.grants > 0, SECOND));
        held = caller.get();
        assertTrue(runUntil(() -> cluster.open().size() == 2, SECOND));
        Member withSpare = cluster.open().get(1).member;
        Member reachable = withSpare == second ? third : second;
        first.cut();
        withSpare.cut(); // the probe on its spare takes the search's first half second
        run(10 * SECOND);
        Session used = cluster.sessions.stream().filter(each -> each.member == reachable && each.requests > 0).findFirst().orElseThrow();
        assertEquals('Y', used.firstOp);
    }

    @Test
    void aStallOfAllMembersPilesUpNoRequestsForARelay() throws Exception {
        held = take("k", Duration.ofMinutes(5), 2 * SECOND);
        run(99 * SECOND);
        cluster.stalls = true;
        call(client.lock("held")::acquire);
        run(MINUTE);
        assertTrue(cluster.open().size() <= 15, cluster.open().size() + " connections are open");
    }

    @ParameterizedTest
    @ValueSource(longs = {SECOND, ALL_CONNECTED})
    void aHolderThatIsCutFromTheLeaderIsRelayedUntilTheRepair(long age) throws Exception {
        holdALock();
        run(age);
        first.cut();
        run(3 * MINUTE);
        useAFreeKey(0);
        first.repair();
        assertRelayEndsWithin(Timers.DIAL_LIMIT + Timers.FURTHER_SPARE_DELAY_MAX);
    }

    /** Neither the spares, which the search passes over until their next keep-alives, nor the dial to the leader may hold it up. */
    @Test
    void aLateRenewalIsRelayedWithinASecond() throws Exception {
        holdALock();
        run(ALL_CONNECTED);
        sendKeepAlives();
        assertEquals(3, cluster.open().size());
        cluster.sendsKeepAlives = false;
        first.cut();
        Pool pool = pool();
        assertTrue(runUntil(() -> pool.current() == null, Timers.SILENCE_LIMIT));
        assertTrue(runUntil(() -> !cluster.relays().isEmpty(), SECOND));
    }

    @ParameterizedTest
    @ValueSource(booleans = {true, false})
    void aCallerThatIsCutFromTheLeaderIsServedAlthoughAFollowerIsFrozen(boolean isRefused) throws Exception {
        if (isRefused) {
            first.refuseDials();
        } else {
            first.cut();
        }
        second.greeting = Greeting.NONE;
        useAFreeKey(2 * SECOND);
    }

    @ParameterizedTest
    @ValueSource(longs = {SECOND, ALL_CONNECTED})
    void aHolderThatKnowsOnlyTheFollowersKeepsItsLockWhenTheRelayingOneFreezes(long age) throws Exception {
        give(List.of(second, third));
        held = take("k", Duration.ofSeconds(15), 2 * SECOND);
        run(age);
        cluster.relays().get(0).member.isFrozen = true;
        run(MINUTE);
        assertTrue(held.isValid());
    }

    /** If its spares are silent, it dials. One of the two orders has the leader next, and that dial gets its short head start. */
    @ParameterizedTest
    @CsvSource({"true, true", "true, false", "false, true", "false, false"})
    void aHolderWhoseRelayFallsSilentAsksTheOtherFollowerAtOnce(boolean isReversed, boolean hearsSpares) throws Exception {
        give(isReversed ? List.of(first, third, second) : cluster.members);
        first.cut();
        holdALock();
        run(ALL_CONNECTED);
        Session relay = cluster.relays().get(0);
        // The client probes its spare at random times, and could not ask it meanwhile. All below is over before the next of them.
        Session spare = cluster.open().stream().filter(session -> session != relay).findAny().orElseThrow();
        int probes = spare.requests;
        assertTrue(runUntil(() -> spare.requests > probes, MINUTE));
        int requests = relay.requests;
        assertTrue(runUntil(() -> relay.requests > requests, MINUTE));
        relay.member.isFrozen = true;
        sendKeepAlives();
        cluster.sendsKeepAlives = false;
        cluster.asked.clear();
        assertTrue(runUntil(() -> relay.requests > requests + 1, MINUTE));
        run(SECOND);
        if (hearsSpares) {
            sendKeepAlives();
        }
        run(Timers.ANSWER_TIME - SECOND + (hearsSpares ? 0 : Timers.RELAY_AFTER + 100 * MILLISECOND));
        assertEquals(1, cluster.asked.size());
    }

    @ParameterizedTest
    @ValueSource(booleans = {true, false})
    void aLeaderWhoseHandshakesHangIsReachedThroughARelay(boolean isCutAfterOneDial) throws Exception {
        first.greeting = Greeting.NONE;
        Caller<Held> caller = call(request()::acquire);
        assertTrue(runUntil(() -> !cluster.sessions.isEmpty(), SECOND));
        if (isCutAfterOneDial) {
            first.cut();
        }
        long within = (isCutAfterOneDial ? Timers.SECOND_DIAL_TIME : Timers.DIAL_LIMIT) + 2 * Timers.BACKOFF_MAX;
        assertTrue(runUntil(() -> cluster.grants > 0, within));
        assertTrue(caller.get().isValid());
    }

    /** Begins a call whose first dial takes this long to connect to the leader, and gets no greeting. */
    private void connectJustBeforeACut(long connectTime) throws Exception {
        first.greeting = Greeting.NONE;
        long connectsAt = clock.now + connectTime;
        clock.onReading = () -> { // a dial on the loopback takes no time of its own
            if (count("dial") > 0) {
                clock.now = connectsAt;
            }
        };
        call(request()::acquire);
        exchange();
        clock.onReading = () -> { };
        assertEquals(first, cluster.sessions.get(0).member);
        first.cut();
    }

    /** The first dial to the leader has lost its SYNs. */
    @Test
    void aDialThatWasSlowToConnectDelaysNoRelay() throws Exception {
        connectJustBeforeACut(3 * SECOND);
        assertTrue(runUntil(() -> cluster.grants > 0, 2 * Timers.BACKOFF_MAX));
    }

    /** The second dial to a distant leader takes a while to connect, which is no sign of a cut until it has had twice as long. */
    @ParameterizedTest
    @ValueSource(longs = {300 * MILLISECOND, SECOND})
    void aLeaderThatIsSlowAndDistantGetsNoRelayedClients(long roundTrip) throws Exception {
        connectJustBeforeACut(roundTrip);
        run(Timers.SECOND_DIAL_TIME - roundTrip - 1);
        int dials = count("dial");
        assertTrue(runUntil(() -> count("dial") > dials, 2 * Timers.BACKOFF_MAX));
        run(2 * roundTrip - 1);
        assertEquals(List.of(), cluster.asked);
        assertTrue(runUntil(() -> cluster.grants > 0, 2 * Timers.BACKOFF_MAX));
    }

    @Test
    void aLeaderCountsAsSlowAgainOnceADialHasEndedOtherwise() throws Exception {
        first.greeting = Greeting.NONE;
        cluster.refusal = "it is Monday";
        call(request()::acquire);
        assertTrue(runUntil(() -> !cluster.asked.isEmpty(), Timers.DIAL_LIMIT + 2 * Timers.BACKOFF_MAX));
        for (Session session : cluster.open()) {
            if (session.member == first) {
                session.send("sha256 nonce" + FakeServer.TODAY + "\nEauth_failed\n");
            }
        }
        run(2 * Timers.BACKOFF_MAX);
        cluster.asked.clear();
        run(Timers.DIAL_LIMIT / 2);
        assertEquals(List.of(), cluster.asked);
    }

    @ParameterizedTest
    @EnumSource(names = {"FULL", "NONE"})
    void aLeaderThatIsFullOrSlowGetsNoRelayedClients(Greeting greeting) throws Exception {
        first.greeting = greeting;
        errorOfAFreeKey();
        assertEquals(List.of(), cluster.asked);
    }

    @Test
    void aFollowerThatWasFullIsAskedOnceItHasRoom() throws Exception {
        give(List.of(second));
        second.greeting = Greeting.FULL;
        errorOfAFreeKey();
        second.greeting = Greeting.CHALLENGE;
        useAFreeKey(2 * SECOND);
    }

    @Test
    void aServerThatOffersNoRelayIsNotAsked() throws Exception {
        give(List.of(second));
        second.nonceSuffix = FakeServer.TODAY.replace("r", "");
        errorOfAFreeKey();
        assertEquals(List.of(), cluster.asked);
    }

    @ParameterizedTest
    @ValueSource(ints = {1, 2, 3})
    void theErrorSaysWhyARelayWasRefused(int addresses) throws Exception {
        give(cluster.members.subList(3 - addresses, 3));
        cluster.refusal = "it is Monday";
        first.cut();
        String message = errorOfAFreeKey();
        assertEquals(2, message.split("a relay was refused: it is Monday", -1).length, message);
        assertEquals(addresses == 3, message.contains(first.address + ": could not connect"), message);
    }

    @Test
    void aRelayWhoseProbeIsRefusedIsClosed() throws Exception {
        first.refuseDials();
        cluster.answerAfterRelay = "Eno_leader\n";
        call(request()::acquire);
        assertTrue(runUntil(() -> !cluster.asked.isEmpty(), 2 * SECOND));
        assertRelays(0);
    }

    @ParameterizedTest
    @ValueSource(strings = {"", " it is Monday"})
    void aReplyAboutARelayThatNobodyAskedForIsAProtocolError(String refusal) throws Exception {
        Caller<Held> waiter = waitForAHeldKey();
        cluster.sessions.get(0).send("Y" + second.address + refusal + "\n");
        exchange();
        assertTrue(waiter.failsWith(LockException.class).getMessage().contains("matches no request"));
    }

    @Test
    void aHealthyClientAsksForNoRelayInAChangeOfLeader() throws Exception {
        holdALock();
        for (Member leader : List.of(second, third, first)) {
            run(ALL_CONNECTED);
            int dials = count("dial");
            cluster.elect(leader);
            exchange();
            useAFreeKey(0);
            assertEquals(dials, count("dial"));
        }
        assertEquals(List.of(), cluster.asked);
    }

    @Test
    void theAnnouncementOfItsLeaderLeavesARelayAlone() throws Exception {
        first.cut();
        holdALock();
        Session relay = cluster.relays().get(0);
        int requests = relay.requests;
        relay.send("L" + first.address + "\n");
        exchange();
        assertEquals(requests, relay.requests);
        useAFreeKey(0);
        assertEquals(1, cluster.asked.size());
    }

    @Test
    void aWaiterLeavesAVanishedRelayWhenTheSameLeaderIsElectedAgain() throws Exception {
        first.cut();
        waitForAHeldKey();
        run(2 * MINUTE);
        sendKeepAlives();
        Member vanished = cluster.relays().get(0).member;
        vanished.cut();
        for (Session session : cluster.open()) {
            session.send("L" + first.address + "\n");
        }
        assertTrue(runUntil(() -> waiters() == 2, Timers.ANSWER_TIME + 3 * SECOND));
    }

    /** A balancer may tie the connection that asks for a relay to a member that is cut off from the others. */
    @Test
    void aBalancerIsDialledAnewAfterNoLeaderInPlaceOfARelay() throws Exception {
        give(List.of(second));
        third.knowsLeader = false;
        call(request()::acquire);
        run(Timers.RELAY_AFTER - 25 * MILLISECOND);
        second.balanced.addAll(List.of(third, third, first));
        assertTrue(runUntil(() -> cluster.grants > 0, Timers.RETRY_TIME));
        assertFalse(cluster.asked.isEmpty());
    }

    /** The client may have probed the new leader's spare just before the election, and have been relayed just after it. */
    @Test
    void aRelayEndsIfASpareThatHasRefusedAProbeLeads() throws Exception {
        holdALock();
        first.cut();
        run(3 * MINUTE);
        cluster.leader = cluster.relays().get(0).member == second ? third : second;
        assertRelayEndsWithin(Timers.RELAY_CHECK_MAX);
    }

    @Test
    void aRelayEndsWhenABalancerPicksTheLeader() throws Exception {
        give(List.of(second));
        holdALock();
        assertFalse(runUntil(() -> cluster.open().size() > 2, 5 * Timers.RELAY_CHECK_MAX), "connections pile up");
        second.balanced.addAll(List.of(third, first));
        assertRelayEndsWithin(2 * Timers.RELAY_CHECK_MAX);
    }

    @Test
    void aWaiterKeepsItsRelayWhenTheClientFindsTheLeader() throws Exception {
        first.cut();
        Caller<Held> waiter = waitForAHeldKey();
        useAFreeKey(0);
        first.repair();
        run(3 * MINUTE);
        assertFalse(pool().current().isRelayed());
        assertRelays(1);
        assertEquals(1, waiters());
        waiter.thread.interrupt();
        waiter.failsWith(InterruptedException.class);
        exchange();
        assertRelays(0);
    }
}
