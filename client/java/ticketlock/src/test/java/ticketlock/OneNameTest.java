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
    void theSpareFindsAMemberThatIsAddedToTheName() throws Exception {
        hold();
        setName(a, b);
        passAlive(60 * SECOND, a);
        b.awaitConnection();
    }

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
    void theSpareAvoidsAnAddressThatHasLeftTheName() throws Exception {
        setName(a, b);
        hold();
        setName(a, c);
        pass(SECOND);
        c.awaitConnection();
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
    void aLookupThatHangsStopsNeitherARenewalNorTheSpare() throws Exception {
        setName(a, b);
        hold();
        stalledHost = NAME;
        pass(SECOND);
        pass(50 * MILLISECOND);
        b.awaitConnection();
        awaitConnections(2); // a dial that opened during the search would get the renewal
        a.hangUp();
        a.answer(a.expect('P'), 'K');
    }

    @Test
    void aRedirectByAMembersOwnNameLeadsStraightToIt() throws Exception {
        setName(a, b, c);
        Caller<Held> caller = new Caller<>(request()::acquire);
        a.expect('X');
        a.send("M" + address("c.test") + "\n");
        c.answer(c.expect('X'), 'A');
        caller.get();
        assertEquals(2, count("dial"));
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

    /** A member that restarts announces the leader when it learns of it. */
    @Test
    void aSlowLeaderThatIsAnnouncedByItsOwnNameCostsNoPosition() throws Exception {
        holdWithSpare(request());
        Caller<Held> waiter = new Caller<>(request()::acquire);
        Frame acquire = a.expect('X');
        announce(b, address("a.test"));
        Frame probe = a.expect('R');
        pass(2 * Timers.ANSWER_TIME_MIN);
        FakeServer second = a.another();
        Frame rival = second.expect('R');
        a.answer(probe, 'N');
        settle();
        second.answer(rival, 'N');
        pass(SECOND);
        a.answer(acquire, 'A');
        assertTrue(waiter.get().isValid());
    }

    @ParameterizedTest
    @ValueSource(strings = {"b.test:PORT", NAME + ":PORT", "all.test:PORT", "a.test:1", "unknown.test:PORT", "a.test"})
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
