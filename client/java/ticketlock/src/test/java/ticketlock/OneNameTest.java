package ticketlock;

import static org.junit.jupiter.api.Assertions.assertEquals;
import static org.junit.jupiter.api.Assertions.assertTrue;

import org.junit.jupiter.api.Test;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.ValueSource;
import ticketlock.FakeServer.Frame;

/** Lookups, the spare and announcements, for a client that knows the cluster by one name. */
class OneNameTest extends Scene {
    @Test
    void aNameWithOneAddressIsLookedUpOnceAMinuteEvenAfterAFailure() throws Exception {
        hold();
        hosts.remove(NAME);
        for (int minutes = 1; minutes <= 2; minutes++) {
            passAlive(60 * SECOND, a);
            assertEquals(1 + minutes, count("lookup"));
        }
    }

    @Test
    void aLeaderThatReturnsToTheNameIsNoSecondMember() throws Exception {
        hold();
        setName(c);
        passAlive(60 * SECOND, a);
        c.awaitConnection();
        awaitConnections(2);
        c.hangUp();
        setName(a, b);
        pass(5 * SECOND);
        b.awaitConnection();
    }

    @Test
    void theLookupOfAnOlderLeaderNeitherDelaysNorOverridesANewerOne() throws Exception {
        client.close();
        client = newClient(address(NAME), address("b.test"));
        holdWithSpare(request());
        setName(a, b, c);
        pass(SECOND);
        a.close();
        awaitWarning("could not connect");
        stalledHost = "c.test";
        announce(b, address("c.test"));
        settle();
        announce(b, address("b.test"));
        Frame check = b.expect('P');
        int dials = count("dial");
        stallIsOver.complete(null);
        settle();
        b.answer(check, 'K');
        hold(request(), b);
        assertEquals(dials, count("dial"));
    }

    @ParameterizedTest
    @ValueSource(strings = {"all.test:PORT", "a.test:1", "a.test"})
    void aWaiterLeavesALeaderThatHasVanishedAsSoonAsItsSuccessorAnswers(String address) throws Exception {
        holdWithSpare(request());
        Caller<Held> waiter = new Caller<>(request()::acquire);
        a.expect('X');
        announce(b, address.replace("PORT", String.valueOf(a.port())));
        a.expect('R');
        pass(Timers.ANSWER_TIME_MIN);
        b.answer(b.expect('R'), 'N');
        b.answer(b.expect('P'), 'K');
        b.answer(b.expect('X'), 'A');
        a.expectReset();
        assertTrue(waiter.get().isValid());
        assertEquals(2, count("dial"));
    }
}
