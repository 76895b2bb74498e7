package ticketlock;

import static org.junit.jupiter.api.Assertions.assertEquals;
import static org.junit.jupiter.api.Assertions.assertTrue;

import java.lang.ref.WeakReference;
import java.time.Duration;
import java.util.List;
import java.util.Map;
import org.junit.jupiter.api.Test;

/** The rule "Not behind itself", and the warning for a handle that has become unreachable. */
class MisuseTest extends Scene {
    private static final String SELF_WAIT = "may be waiting for itself";
    private static final String DROPPED = "unreachable";

    private long nextToken = FakeServer.TOKEN;

    /** Has one thread make all these calls, of which only the last is not granted. */
    private void nest(LockRequest... requests) throws Exception {
        Caller.running(() -> {
            for (LockRequest request : requests) {
                request.acquire();
            }
        });
        for (int i = 1; i < requests.length; i++) {
            a.answer(a.expect('X'), 'A', nextToken++);
        }
        a.expect('X');
    }

    private LockRequest lock(String... names) {
        return client.lock(names).lease(HOUR);
    }

    @Test
    void aThreadBehindItsOwnLockWarnsAfterTenSecondsAndOnceForEachGrant() throws Exception {
        Caller.running(() -> {
            request().acquire();
            request().waitAtMost(Duration.ofSeconds(11)).tryAcquire();
            request().acquire();
        });
        a.answer(a.expect('X'), 'A');
        FakeServer.Frame inner = a.expect('X');
        passWaiting(10 * SECOND - 1);
        assertEquals(List.of(), warningsWith(SELF_WAIT));
        pass(1);
        assertTrue(warningsWith(SELF_WAIT).get(0).contains("\"k\""));
        pass(SECOND);
        a.answer(inner, 'T');
        a.expect('X');
        passWaiting(SECOND);
        passAlive(19 * SECOND, a);
        assertEquals(1, warningsWith(SELF_WAIT).size());
    }

    @Test
    void onlyAnOwnLockThatIsInTheWayCounts() throws Exception {
        nest(lock("upgrade").shared(), lock("upgrade"));
        nest(lock("downgrade"), lock("downgrade").shared());
        nest(lock("full").limit(2), lock("full").limit(2), lock("full").limit(2));
        nest(lock("a", "set"), lock("b", "set"));
        nest(lock("readers").shared(), lock("readers").shared());
        nest(lock("room").limit(2), lock("room").limit(2));
        nest(lock("one"), lock("other"));
        nest(lock("one")); // another thread
        passWaiting(5 * SECOND);
        nest(lock("later"), lock("later"));
        passWaiting(5 * SECOND);
        assertEquals(List.of("downgrade", "full", "set", "upgrade"), warnedKeys());
        passAlive(5 * SECOND, a);
        assertEquals(List.of("downgrade", "full", "later", "set", "upgrade"), warnedKeys());
    }

    private List<String> warnedKeys() throws Exception {
        return warningsWith(SELF_WAIT).stream().map(line -> line.replaceAll(".* for \"(.*)\".*", "$1")).sorted().toList();
    }

    @Test
    void aDroppedLockWarnsOnceAndGoesOnBeingRenewed() throws Exception {
        Held closed = hold(lock("closed"), a);
        release(closed, a);
        List<WeakReference<Held>> handles = List.of(new WeakReference<>(closed),
                new WeakReference<>(hold(lock("fixed").renewOnlyOnRequest(), a)),
                new WeakReference<>(hold(lock("dropped").lease(Duration.ofSeconds(9)), a)));
        closed = null;
        awaitCollection(handles);
        awaitWarning(DROPPED);
        pass(3 * SECOND);
        assertEquals("dropped", a.expect('P').text());
        assertEquals(List.of(true), warningsWith(DROPPED).stream().map(line -> line.contains("\"dropped\"")).toList());
    }

    @Test
    void interruptOnLossDoesNotKeepTheHandleReachable() throws Exception {
        Caller<WeakReference<Held>> caller = new Caller<>(() -> new WeakReference<>(request().interruptOnLoss().acquire()));
        a.answer(a.expect('X'), 'A');
        awaitCollection(List.of(caller.get()));
        awaitWarning(DROPPED);
    }

    /** Has one thread enter the view, make the call, and unlock. */
    private Caller<Void> inside(LockView outer, Caller.Action inner) throws Exception {
        Caller<Void> caller = Caller.running(() -> {
            outer.lock();
            try {
                inner.run();
            } finally {
                outer.unlock();
            }
        });
        a.answer(a.expect('X'), 'A');
        return caller;
    }

    @Test
    void aCallThatItsOwnViewKeepsOutForEverIsRefused() throws Exception {
        LockView writer = request().asLock();
        LockView reader = request().asReadWriteLock().readLock();
        Map<LockRequest, LockView> nestings = Map.of(request(), writer, request().shared(), writer, request().limit(2), writer,
                lock("a", "k"), writer, client.pool("a", "k").take(2), writer, lock("k"), reader);
        for (Map.Entry<LockRequest, LockView> nesting : nestings.entrySet()) {
            Caller<Void> caller = inside(nesting.getValue(), nesting.getKey()::acquire);
            a.answer(a.expect('R'), 'R');
            assertTrue(caller.failsWith(IllegalStateException.class).getMessage().startsWith("lock \"k\" is already held by the block"));
        }
    }

    @Test
    void aNestedCallThatCanEndIsSent() throws Exception {
        LockView writer = request().asLock();
        LockView reader = request().asReadWriteLock().readLock();
        Map<Caller.Action, LockView> nestings = Map.of(request()::tryAcquire, writer, request().waitAtMost(HOUR)::acquire, writer,
                lock("other")::acquire, writer, client.pool("a", "k")::acquire, writer, request().shared()::acquire, reader,
                request().limit(2)::acquire, reader, lock("k")::acquire, request().renewOnlyOnRequest().asLock());
        for (Map.Entry<Caller.Action, LockView> nesting : nestings.entrySet()) {
            Caller<Void> caller = inside(nesting.getValue(), nesting.getKey());
            a.refuse(a.next(), Reply.OBSTACLE_DENIED);
            a.answer(a.expect('R'), 'R');
            caller.failsWith(DeniedException.class);
        }
    }
}
