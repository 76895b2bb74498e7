package ticketlock;

import static org.junit.jupiter.api.Assertions.assertEquals;
import static org.junit.jupiter.api.Assertions.assertInstanceOf;
import static org.junit.jupiter.api.Assertions.assertThrows;
import static org.junit.jupiter.api.Assertions.assertTrue;

import java.time.Duration;
import java.util.List;
import java.util.Optional;
import java.util.concurrent.BlockingQueue;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.LinkedBlockingQueue;
import org.junit.jupiter.api.Test;
import ticketlock.FakeServer.Frame;
import ticketlock.LockEvent.Kind;
import ticketlock.LockEvent.Outcome;

/** The rule "Observable". The observer throws after each event, which must change nothing. */
class ObserverTest extends Scene {
    private record Seen(LockEvent event, Thread thread) {
    }

    private final BlockingQueue<Seen> seen = new LinkedBlockingQueue<>();
    private volatile CompletableFuture<Void> mayReturn = CompletableFuture.completedFuture(null);

    @Override
    Client.Builder builder() {
        return Client.builder().observer(event -> {
            seen.add(new Seen(event, Thread.currentThread()));
            mayReturn.join();
            throw new IllegalStateException("on purpose");
        });
    }

    private Seen expect(Outcome outcome) throws InterruptedException {
        Seen next = seen.take();
        assertEquals(outcome, next.event.outcome());
        return next;
    }

    private void expectNoMore() throws Exception {
        clock.close(client);
        assertEquals(List.of(), List.copyOf(seen));
    }

    private static LockEvent event(Kind kind, Outcome outcome, int waited, int held) {
        return new LockEvent(kind, List.of("k"), outcome, Duration.ofSeconds(waited), Duration.ofSeconds(held), Optional.empty());
    }

    @Test
    void bothEventsComeOnTheCallersThreadsWithTheirTimes() throws Exception {
        Caller<Held> caller = new Caller<>(request()::acquire);
        Frame acquire = a.expect('X');
        passWaiting(2 * SECOND);
        a.answer(acquire, 'A');
        Held held = caller.get();
        assertEquals(new Seen(event(Kind.ACQUIRE, Outcome.ACQUIRED, 2, 0), caller.thread), seen.poll());
        pass(5 * SECOND);
        Caller<Void> closing = Caller.running(held::close);
        Frame release = a.expect('R');
        pass(SECOND);
        a.answer(release, 'R');
        closing.get();
        assertEquals(new Seen(event(Kind.END, Outcome.RELEASED, 2, 5), closing.thread), seen.poll());
        held.close();
        awaitWarning("the observer of locks has failed: java.lang.IllegalStateException: on purpose");
        expectNoMore();
    }

    @Test
    void eachCallWithoutALockHasOneEvent() throws Exception {
        new Caller<>(request()::tryAcquire);
        a.answer(a.expect('X'), 'T');
        assertEquals(Optional.empty(), expect(Outcome.HELD).event.error());
        Caller<Held> caller = new Caller<>(request().tryOnce()::acquire);
        a.answer(a.expect('X'), 'T');
        assertEquals(Optional.of(caller.failsWith(LockHeldException.class)), expect(Outcome.HELD).event.error());
        caller = new Caller<>(request()::acquire);
        a.answer(a.expect('X'), 'B');
        assertEquals(Optional.of(caller.failsWith(BusyException.class)), expect(Outcome.FAILED).event.error());
        caller = new Caller<>(request()::acquire);
        a.expect('X');
        caller.thread.interrupt();
        expect(Outcome.CANCELLED);
        expectNoMore();
    }

    @Test
    void aFixedLeaseExpiresWithoutBeingClosed() throws Exception {
        Held held = hold(request().lease(Duration.ofSeconds(2)).renewOnlyOnRequest(), a);
        expect(Outcome.ACQUIRED);
        pass(5 * SECOND);
        Seen end = expect(Outcome.EXPIRED);
        assertEquals("ticketlock-callbacks", end.thread.getName());
        assertEquals(Limits.guaranteedPart(2 * SECOND), end.event.held().toNanos());
        assertThrows(LockLostException.class, held::close);
        expectNoMore();
    }

    @Test
    void aReleaseThatIsNotHeldIsALoss() throws Exception {
        Caller<Void> closing = Caller.running(hold()::close);
        expect(Outcome.ACQUIRED);
        a.answer(a.expect('R'), 'N');
        assertEquals(Optional.of(closing.failsWith(LockLostException.class)), expect(Outcome.LOST).event.error());
    }

    @Test
    void detachingAndClosingTheClientAreEndsToo() throws Exception {
        hold().detach();
        expect(Outcome.ACQUIRED);
        expect(Outcome.DETACHED);
        hold();
        expect(Outcome.ACQUIRED);
        client.close();
        assertInstanceOf(ClientClosedException.class, expect(Outcome.LOST).event.error().orElseThrow());
        expectNoMore();
    }

    @Test
    void aSlowObserverDelaysNoRenewalAndLetsNoWorkStartLate() throws Exception {
        mayReturn = new CompletableFuture<>();
        Caller<Held> caller = new Caller<>(request().lease(Duration.ofSeconds(9)).interruptOnLoss()::acquire);
        a.answer(a.expect('X'), 'A');
        expect(Outcome.ACQUIRED);
        pass(3 * SECOND);
        a.answer(a.expect('P'), 'N');
        settle();
        assertTrue(seen.isEmpty(), "the end must not overtake the acquire");
        mayReturn.complete(null);
        caller.failsWith(LockLostException.class);
        expect(Outcome.LOST);
        expectNoMore();
    }

    @Test
    void aGrantWatcherThatThrowsLeavesNoKeyHeld() throws Exception {
        client = Client.builder().addresses("127.0.0.1:" + a.port()).grantWatcher(held -> {
            throw new ArithmeticException();
        }).build(new Platform(clock));
        Caller<Held> caller = new Caller<>(request()::acquire);
        a.answer(a.expect('X'), 'A');
        a.answer(a.expect('R'), 'R');
        caller.failsWith(ArithmeticException.class);
    }
}
