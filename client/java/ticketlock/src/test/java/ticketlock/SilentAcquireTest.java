package ticketlock;

import static org.junit.jupiter.api.Assertions.assertEquals;
import static org.junit.jupiter.api.Assertions.assertTrue;

import java.time.Duration;
import java.util.ArrayList;
import java.util.List;
import java.util.stream.IntStream;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.CsvSource;
import org.junit.jupiter.params.provider.NullSource;
import org.junit.jupiter.params.provider.ValueSource;
import ticketlock.FakeServer.Frame;

/** The silence of an acquire may mean that its key is held, or that nobody hears it. A probe tells these apart. */
class SilentAcquireTest extends Scene {
    private static final int KEYS_PER_PROBE = 256;

    private void startWaiter() throws Exception {
        new Caller<>(request()::acquire);
        a.expect('X');
    }

    private void sendBurst(LockRequest request) throws Exception {
        for (int i = 0; i < KEYS_PER_PROBE; i++) {
            new Caller<>(request::acquire);
            a.expect('X');
        }
    }

    private static String[] keys(int count) {
        return IntStream.range(0, count).mapToObj(i -> "k" + i).toArray(String[]::new);
    }

    private Frame expectProbeAfter(long time) throws Exception {
        pass(time - 1);
        a.expectNothing();
        pass(1);
        return a.expect('R');
    }

    @ParameterizedTest
    @NullSource
    @ValueSource(strings = {"PT1.001S", "PT1M"})
    void aCallThatMayWaitNoticesACutASecondAfterASingleTryWould(Duration wait) throws Exception {
        Caller<Held> caller = new Caller<>((wait == null ? request() : request().waitAtMost(wait))::acquire);
        a.expect('X');
        expectProbeAfter(Timers.ASK_AFTER);
        expectDialAfter(Timers.ANSWER_TIME);
        FakeServer second = a.another();
        second.answer(second.expect('R'), 'N');
        pass(Timers.ANSWER_TIME_AFTER_STALL);
        second.answer(second.expect('X'), 'A');
        assertTrue(caller.get().isValid());
    }

    @Test
    void aShortWaitGetsNoProbe() throws Exception {
        new Caller<>(request().waitAtMost(Duration.ofSeconds(1))::acquire);
        a.expect('X');
        pass(3 * SECOND);
        a.expectNothing();
    }

    @Test
    void waitersShareOneProbe() throws Exception {
        for (int i = 0; i < 50; i++) {
            startWaiter();
            pass(10 * MILLISECOND);
        }
        Frame probe = expectProbeAfter(500 * MILLISECOND);
        pass(SECOND);
        a.answer(probe, 'N');
        passAlive(60 * SECOND, a);
        a.expectNothing();
    }

    /** A new connection would be answered sooner, but only until the same acquires were repeated there. */
    @Test
    void aBurstOfAcquiresIsNotRepeatedAtAnOverloadedServer() throws Exception {
        List<Frame> probes = new ArrayList<>();
        for (int i = 0; i < 3; i++) {
            sendBurst(request());
            probes.add(a.expect('R'));
        }
        for (Frame probe : probes) {
            pass(Timers.ANSWER_TIME - 1);
            a.answer(probe, 'N');
        }
        passAlive(60 * SECOND, a);
        a.expectNothing();
        assertEquals(1, count("dial"));
    }

    @ParameterizedTest
    @CsvSource({"X, 16, 16", "X, 15, 18", "S, 64, 4"})
    void theProbeFollowsTheAcquireThatCompletes256Keys(char op, int size, int acquires) throws Exception {
        LockRequest request = op == 'S' ? client.pool(keys(size)) : client.lock(keys(size));
        for (int probes = 0; probes < 2; probes++) {
            for (int i = 0; i < acquires; i++) {
                new Caller<>(request::acquire);
                a.expect(op);
            }
            a.expect('R');
        }
    }

    @Test
    void theKeysOfSingleTriesAndOfRenewalsByIdCountToo() throws Exception {
        for (int i = 0; i < 8; i++) {
            new Caller<>(client.lock(keys(16)).tryOnce()::acquire);
            a.expect('X');
            new Caller<>(() -> client.renewAs("job", List.of(keys(16)), HOUR));
            a.expect('U');
        }
        startWaiter();
        a.expect('R');
    }

    @Test
    void theProbeWithinABurstCanBeLate() throws Exception {
        hold();
        sendBurst(request().waitAtMost(Duration.ofMillis(500)));
        a.expect('R');
        expectDialAfter(Timers.ANSWER_TIME);
    }

    @Test
    void aBurstOfSingleTriesGetsNoProbe() throws Exception {
        sendBurst(request().tryOnce());
        settle();
        a.expectNothing();
    }

    @Test
    void theAnswerToALaterRequestReplacesTheProbe() throws Exception {
        startWaiter();
        hold();
        passAlive(60 * SECOND, a);
        a.expectNothing();
    }

    /** It may have been under way when a cut began. */
    @Test
    void theAnswerToAnEarlierRequestDoesNot() throws Exception {
        Caller.running(client::ping);
        Frame earlier = a.expect('R');
        startWaiter();
        a.answer(earlier, 'N');
        expectProbeAfter(Timers.ASK_AFTER);
    }

    @Test
    void anEarlierProbeDoesNotEitherButItsAnswerGivesTheNextMoreTime() throws Exception {
        startWaiter();
        Frame earlier = expectProbeAfter(Timers.ASK_AFTER);
        startWaiter();
        expectProbeAfter(Timers.ASK_AFTER);
        pass(SECOND);
        a.answer(earlier, 'N');
        expectDialAfter(Timers.ANSWER_TIME);
    }

    /** The answer to an earlier request ends the doubt. It does not show that the waiter behind that request has arrived. */
    @Test
    void aLateProbeIsStillAwaitedWhenItsDoubtHasEnded() throws Exception {
        Caller<Held> caller = new Caller<>(request().tryOnce()::acquire);
        Frame earlier = a.expect('X');
        startWaiter();
        expectProbeAfter(Timers.ASK_AFTER);
        pass(Timers.ANSWER_TIME);
        FakeServer second = a.another();
        second.expect('R');
        pass(SECOND);
        a.answer(earlier, 'A');
        assertTrue(caller.get().isValid());
        second.hangUp();
        awaitConnections(1);
        expectDialAfter(Timers.ANSWER_TIME);
        FakeServer third = a.another();
        third.answer(third.expect('R'), 'N');
        pass(Timers.ANSWER_TIME_AFTER_STALL);
        a.expectReset();
    }

    /** That one is never late, so it would not notice a cut. */
    @Test
    void theProbeOfASearchDoesNotEither() throws Exception {
        long sixth = 300 * MILLISECOND;
        hold(request().lease(Duration.ofNanos(6 * sixth)), a);
        pass(2 * sixth);
        Frame late = a.expect('P');
        pass(sixth - MILLISECOND);
        startWaiter();
        pass(MILLISECOND);
        FakeServer second = a.another();
        second.answer(second.expect('P'), 'K');
        settle();
        a.answer(late, 'K');
        pass(2 * sixth);
        pass(sixth); // the renewal on the second connection is late too
        a.expect('R');
        expectProbeAfter(Timers.ASK_AFTER - MILLISECOND - 3 * sixth);
    }

    /** The probe for an announcement is late after 200 ms, and leaves no grace. */
    @Test
    void theProbeDoesNotInheritTheHurryOfAnAnnouncement() throws Exception {
        startWaiter();
        pass(Timers.ASK_AFTER - MILLISECOND);
        announce(a, "unknown.test:1");
        Frame challenge = a.expect('R');
        startWaiter();
        pass(Timers.ASK_AFTER);
        a.expect('R');
        FakeServer second = a.another();
        second.expect('R');
        a.answer(challenge, 'N');
        settle();
        second.hangUp();
        awaitConnections(1);
        expectDialAfter(Timers.ANSWER_TIME);
    }

    /** The answer to the earlier probe may have left the former leader before the election. */
    @Test
    void anAnnouncementGetsAProbeOfItsOwn() throws Exception {
        startWaiter();
        Frame earlier = expectProbeAfter(Timers.ASK_AFTER);
        announce(a, "unknown.test:1");
        a.answer(earlier, 'N');
        expectDialAfter(Timers.ANSWER_TIME_MIN);
    }

    @Test
    void theProbeOutlastsAnErrorInTheLoop() throws Exception {
        startWaiter();
        router().loop.damaged(new OutOfMemoryError());
        expectProbeAfter(Timers.ASK_AFTER);
    }

    /** A member announces a leader only to the clients that it has at that moment. */
    @Test
    void waitersCheckTheirConnectionWhenAnotherOpens() throws Exception {
        holdWithSpare(request());
        startWaiter();
        passWaiting(Timers.ASK_AFTER);
        b.hangUp();
        pass(Timers.SPARE_DELAY_MAX);
        a.expectNothing();
        b.awaitConnection();
        expectOrdinaryProbe();
    }

    /** Its machine may have restarted, which leaves the old connection silent. */
    @Test
    void waitersCheckTheirConnectionWhenAnotherAnnouncesItsLeader() throws Exception {
        client.close();
        client = newClient(address("a.test"), address("b.test"));
        holdWithSpare(request());
        announce(b, address("a.test")); // nobody waits yet
        settle();
        startWaiter();
        passWaiting(Timers.ASK_AFTER);
        announce(a, address("a.test"));
        settle();
        a.expectNothing();
        announce(b, address("a.test"));
        expectOrdinaryProbe();
    }

    /** Expects a probe at a that is late after the usual time, which the search shows by asking b. */
    private void expectOrdinaryProbe() throws Exception {
        a.expect('R');
        passAlive(Timers.ANSWER_TIME - 1, b);
        b.expectNothing();
        pass(1);
        b.expect('R');
    }
}
