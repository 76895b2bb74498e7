package ticketlock;

import static org.junit.jupiter.api.Assertions.assertEquals;
import static org.junit.jupiter.api.Assertions.assertTrue;

import org.junit.jupiter.api.BeforeEach;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.ValueSource;

/** The client has two addresses, and tries a first, which is a standalone server. */
class SeparateServersTest extends Scene {
    private static final String FIRST_STORE = FakeServer.standalone(-1);
    private static final String SECOND_STORE = FakeServer.standalone(2);

    @BeforeEach
    void giveBoth() {
        a.nonceSuffix = FIRST_STORE;
        b.nonceSuffix = SECOND_STORE;
        setName(a, b);
    }

    /** Returns an acquire once a has greeted the client. */
    private Caller<Held> firstAcquire() throws Exception {
        Caller<Held> caller = new Caller<>(request()::acquire);
        a.awaitConnection();
        awaitConnections(1);
        return caller;
    }

    private Held grant(Caller<Held> caller) throws Exception {
        a.answer(a.expect('X'), 'A');
        return caller.get();
    }

    /** Lets the pauses of the search pass. */
    private void passUntilDone(Caller<?> caller) throws Exception {
        while (!caller.isDone()) {
            pass(MILLISECOND);
            caller.thread.join(1);
        }
        caller.get();
    }

    private void assertRefused(Caller<Held> caller, FakeServer standalone, FakeServer other) {
        String message = caller.failsWith(UnavailableException.class).getMessage();
        assertTrue(message.startsWith(address(standalone.ip().getHostAddress()) + " is a standalone server, and "
                + address(other.ip().getHostAddress()) + " is another server"), message);
    }

    @ParameterizedTest
    @ValueSource(booleans = {false, true})
    void anotherServerIsRefusedEvenOnceItHasGone(boolean isMember) throws Exception {
        b.nonceSuffix = isMember ? FakeServer.TODAY : SECOND_STORE;
        Caller<Held> caller = firstAcquire();
        b.awaitConnection();
        assertRefused(caller, a, b);
        b.close();
        awaitConnections(1);
        assertRefused(new Caller<>(client.pool("k", "l")::acquire), a, b);
        a.expectNothing();
    }

    @Test
    void aRefusedAddressCostsNoTime() throws Exception {
        b.close();
        hold();
    }

    @Test
    void aNameThatIsStillBeingLookedUpIsWaitedFor() throws Exception {
        stalledHost = "b.test";
        client = newClient(address("a.test"), address("b.test"));
        Caller<Held> caller = new Caller<>(request()::acquire);
        while (count("dial") == 0) {
            pass(MILLISECOND);
        }
        a.awaitConnection();
        awaitConnections(1);
        settle();
        stallIsOver.complete(null);
        b.awaitConnection();
        assertRefused(caller, a, b);
    }

    @Test
    void aServerThatHasBecomeAMemberIsNotChecked() throws Exception {
        Caller<Held> caller = firstAcquire();
        b.awaitConnection();
        assertRefused(caller, a, b);
        a.nonceSuffix = FakeServer.TODAY;
        b.close();
        a.hangUp();
        awaitConnections(0);
        Caller<Held> later = new Caller<>(request()::acquire);
        passUntilDone(new Caller<>(() -> grant(later)));
    }

    @Test
    void theStoreAndTheLimitAreToldApart() {
        String nonce = "a1m2.ijsa8861204457713095512m60000.d.q";
        assertEquals("8861204457713095512", Features.store(nonce));
        assertEquals(60 * SECOND, Features.maxLease(nonce));
        assertEquals(Features.NO_STORE, Features.store("a1" + FakeServer.TODAY));
    }
}
