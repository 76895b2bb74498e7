package ticketlock;

import static org.junit.jupiter.api.Assertions.assertEquals;
import static org.junit.jupiter.api.Assertions.assertFalse;
import static org.junit.jupiter.api.Assertions.assertThrows;
import static org.junit.jupiter.api.Assertions.assertTrue;

import java.io.IOException;
import java.time.Duration;
import java.util.HashSet;
import java.util.List;
import java.util.Map;
import java.util.Set;
import java.util.concurrent.CountDownLatch;
import java.util.concurrent.FutureTask;
import java.util.concurrent.Semaphore;
import org.junit.jupiter.api.AfterEach;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.Timeout;
import ticketlock.FakeServer.Frame;
import ticketlock.LockLostException.Reason;

/** What the conformance suite does not state: interrupts, threads, clocks, and renewal on request. */
@Timeout(120)
class ClientTest {
    private static final Duration HOUR = Duration.ofHours(1);

    private final Set<Thread> threadsBefore = Thread.getAllStackTraces().keySet();
    private final TestClock clock = new TestClock();
    private FakeServer server;
    private Client client;

    private LockRequest request() throws IOException {
        server = new FakeServer();
        client = server.client().build(new Platform(clock));
        return client.lock("k").lease(HOUR);
    }

    private Held hold(LockRequest request) throws Exception {
        Caller<Held> caller = new Caller<>(request::acquire);
        server.answer(server.expect('X'), 'A');
        return caller.get();
    }

    /** Lets the pause before a dial pass, but slowly enough for no time limit to be reached. */
    private void passTimeUntil(Caller<?> caller) throws InterruptedException {
        while (!caller.isDone()) {
            clock.now += Limits.MILLISECOND / 4;
            caller.thread.join(10);
        }
    }

    @AfterEach
    void closingLeavesNoThread() throws Exception {
        clock.close(client);
        server.close();
        Set<Thread> left = new HashSet<>(Thread.getAllStackTraces().keySet());
        left.removeAll(threadsBefore);
        for (Thread thread : left) {
            if (thread.getName().equals("ticketlock-log")) { // closing waits only so long for a handler, and the JVM's first is slow
                thread.join(60_000);
            }
        }
        left.removeIf(thread -> !thread.isAlive());
        assertEquals(List.of(), left.stream().map(Thread::getName).filter(name -> name.startsWith("ticketlock")).toList());
    }

    @Test
    void onlyARefusalAfterAWaitHasAStackTrace() throws Exception {
        LockRequest request = request();
        for (Duration wait : List.of(Duration.ZERO, Duration.ofSeconds(1))) {
            Caller<Held> caller = new Caller<>(request.waitAtMost(wait)::acquire);
            server.refuse(server.expect('X'), Reply.OBSTACLE_HELD);
            LockHeldException refusal = caller.failsWith(LockHeldException.class);
            assertEquals(wait.isZero(), refusal.getStackTrace().length == 0);
            assertEquals("ticketlock.LockHeldException: \"k\" has been held for 0 s", refusal.toString());
        }
    }

    @Test
    void aLockWithoutANoteNamesTheProcess() throws Exception {
        LockRequest request = request();
        new Caller<>(request::acquire);
        String text = server.expect('X').text();
        assertTrue(text.matches("k [^ @]+@[^ @]+ pid " + ProcessHandle.current().pid()), text);
        new Caller<>(request.note("")::acquire);
        assertEquals("k", server.expect('X').text());
    }

    @Test
    void aRetryKeepsItsNumber() throws Exception {
        Caller<Held> caller = new Caller<>(request()::acquire);
        long number = server.expect('X').id();
        assertEquals(number, nextTry().id());
        Frame last = nextTry();
        assertEquals(number, last.id());
        server.answer(last, 'A');
        caller.get();
    }

    private Frame nextTry() throws Exception {
        server.hangUp();
        Caller<Frame> repeated = new Caller<>(() -> server.expect('X'));
        passTimeUntil(repeated);
        return repeated.get();
    }

    @Test
    void anInterruptWithdrawsTheAcquire() throws Exception {
        Caller<Held> caller = new Caller<>(request()::acquire);
        Frame acquire = server.expect('X');
        caller.thread.interrupt();
        caller.failsWith(InterruptedException.class);
        Frame withdrawal = server.expect('W');
        assertEquals(acquire.id(), withdrawal.id());
        server.answer(withdrawal, 'W');
    }

    @Test
    void anInterruptedThreadStillReleasesAndLeavesTheConnectionOpen() throws Exception {
        LockRequest request = request();
        Held held = hold(request);
        Caller<Boolean> caller = new Caller<>(() -> {
            Thread.currentThread().interrupt();
            held.close();
            return Thread.interrupted();
        });
        server.answer(server.expect('R'), 'R');
        assertTrue(caller.get());
        held.close();
        assertTrue(hold(request).isValid());
    }

    @Test
    void closingTheClientEndsAWaitAndTellsHolders() throws Exception {
        LockRequest request = request();
        CountDownLatch told = new CountDownLatch(1);
        hold(request).onLost(told::countDown);
        Caller<Held> waiter = new Caller<>(request::acquire);
        server.expect('X');
        Caller<Void> closing = Caller.running(client::close);
        waiter.failsWith(ClientClosedException.class);
        server.answer(server.expect('W'), 'W');
        closing.get();
        told.await();
        assertThrows(ClientClosedException.class, request::acquire);
    }

    @Test
    void validityIsAskedOfTheClock() throws Exception {
        Held held = hold(request().renewOnlyOnRequest());
        assertTrue(held.remaining().compareTo(HOUR.minusSeconds(7)) < 0, "the lease must be shortened for drift");
        clock.now += held.remaining().toNanos() - 1;
        assertTrue(held.isValid());
        clock.now++;
        assertFalse(held.isValid());
        assertEquals(Reason.NOT_RENEWED, assertThrows(LockLostException.class, () -> held.renew(HOUR)).reason());
        assertThrows(LockLostException.class, held::close);
        server.expectEnd(); // the connection has been silent for an hour
        server.hangUp();
        server.answer(server.expect('R'), 'N'); // no renewal came before it
    }

    @Test
    void aRenewalOnRequestCountsFromWhenItWasSent() throws Exception {
        Held held = hold(request().renewOnlyOnRequest());
        Caller<Duration> caller = new Caller<>(() -> {
            held.renew(HOUR.multipliedBy(2));
            return held.remaining();
        });
        Frame renewal = server.expect('P');
        clock.now += Limits.SECOND;
        server.answer(renewal, 'K');
        assertEquals(Limits.guaranteedPart(2 * HOUR.toNanos()) - Limits.SECOND, caller.get().toNanos());
    }

    @Test
    void aLateRenewalStillCounts() throws Exception {
        Held held = hold(request().renewOnlyOnRequest());
        Caller<Duration> caller = new Caller<>(() -> {
            held.renew(HOUR.multipliedBy(2));
            return held.remaining();
        });
        Frame renewal = server.expect('P');
        clock.now += Timers.ANSWER_TIME;
        Caller<Void> redial = new Caller<>(() -> {
            server.stallNextDial().close();
            return null;
        });
        passTimeUntil(redial);
        server.answer(renewal, 'K');
        assertTrue(caller.get().compareTo(HOUR) > 0);
    }

    @Test
    void aBreakChecksALockOnRequestWithoutProlongingIt() throws Exception {
        Held held = hold(request().renewOnlyOnRequest());
        CountDownLatch lost = new CountDownLatch(1);
        held.onLost(lost::countDown);
        server.hangUp();
        Caller<Frame> check = new Caller<>(() -> server.expect('P'));
        passTimeUntil(check);
        assertEquals(50, check.get().header().getInt(8));
        server.answer(check.get(), 'N');
        lost.await();
        assertEquals(Reason.NOT_HELD, assertThrows(LockLostException.class, held::check).reason());
    }

    @Test
    void aJumpOfTheWallClockLosesNothingIfTheServerConfirms() throws Exception {
        Held held = hold(request());
        clock.wall += 2 * HOUR.toNanos();
        assertFalse(held.isValid());
        Caller<Void> checking = Caller.running(held::check);
        server.answer(server.expect('P'), 'K');
        checking.get();
        assertTrue(held.isValid());
    }

    @Test
    void aSuspendIsNoticedWithoutBeingAskedAndACallbackThatBlocksStopsNoRenewal() throws Exception {
        LockRequest request = request();
        Semaphore entered = new Semaphore(0);
        Semaphore mayReturn = new Semaphore(0);
        hold(request).onLost(() -> {
            entered.release();
            mayReturn.acquireUninterruptibly();
        });
        clock.wall += 2 * HOUR.toNanos();
        server.answer(server.expect('P'), 'N');
        entered.acquire();
        hold(request);
        clock.now += HOUR.toNanos() / 1000;
        clock.wall += HOUR.toNanos();
        server.answer(server.expect('P'), 'K');
        mayReturn.release();
    }

    @Test
    void aRenewalOnRequestIsNotRepeatedAfterAReleaseLater() throws Exception {
        Held held = hold(request());
        Caller<Void> renewing = new Caller<>(() -> {
            held.renew(HOUR);
            return null;
        });
        server.expect('P');
        Caller<Void> releasing = Caller.running(() -> held.releaseAfter(HOUR));
        server.expect('D');
        server.hangUp();
        Caller<Frame> repeated = new Caller<>(() -> server.expect('D'));
        passTimeUntil(repeated);
        server.answer(repeated.get(), 'R');
        releasing.get();
        assertEquals(Reason.RELEASED, renewing.failsWith(LockLostException.class).reason());
    }

    @Test
    void closingTheClientGivesBackAGrantThatNoCallerHasYet() throws Exception {
        Caller<Held> caller = new Caller<>(request()::acquire);
        Frame acquire = server.expect('X');
        Semaphore entered = new Semaphore(0);
        Semaphore mayGoOn = new Semaphore(0);
        clock.onReading = () -> { // the caller's first step with a grant is to read the clock
            if (Thread.currentThread() == caller.thread) {
                entered.release();
                mayGoOn.acquireUninterruptibly();
            }
        };
        server.answer(acquire, 'A');
        entered.acquire();
        clock.onReading = () -> { };
        Caller<Void> closing = Caller.running(client::close);
        while (closing.thread.isAlive() && closing.thread.getState() != Thread.State.TIMED_WAITING) {
            closing.thread.join(1);
        }
        closing.thread.join(200); // a client that does not wait for the caller has ended by now
        mayGoOn.release();
        caller.failsWith(ClientClosedException.class);
        server.answer(server.expect('R'), 'R');
        closing.get();
    }

    /** An interrupt closes the channel that its thread is using, and a FileChannel then waits for the disk. */
    @Test
    void anInterruptThatBlocksStopsNoOtherLock() throws Exception {
        LockRequest request = request();
        Semaphore entered = new Semaphore(0);
        Semaphore mayReturn = new Semaphore(0);
        FutureTask<Held> acquiring = new FutureTask<>(request.interruptOnLoss()::acquire);
        new Thread(acquiring) {
            @Override
            public void interrupt() {
                entered.release();
                mayReturn.acquireUninterruptibly();
            }
        }.start();
        server.answer(server.expect('X'), 'A');
        acquiring.get();
        clock.wall += 2 * HOUR.toNanos();
        server.answer(server.expect('P'), 'N');
        entered.acquire();
        try {
            assertTrue(hold(request).isValid());
        } finally {
            mayReturn.release();
        }
    }

    @Test
    void anUnsetVariableKeepsTheAddressesThatWereGivenInCode() throws Exception {
        server = new FakeServer();
        Client.Builder builder = server.client();
        Environment.apply(Map.of("TICKET_ADDR", " "), builder);
        client = builder.build(new Platform(clock));
        var addresses = Client.Builder.class.getDeclaredField("addresses"); // a dial would go to the default port if this failed
        addresses.setAccessible(true);
        assertEquals(addresses.get(server.client()), addresses.get(builder));
    }

    @Test
    void aMalformedFrameFailsTheCall() throws Exception {
        Caller<Held> caller = new Caller<>(request()::acquire);
        server.expect('X');
        server.send("?\n");
        assertTrue(caller.failsWith(LockException.class).getMessage().startsWith("protocol error"));
    }
}
