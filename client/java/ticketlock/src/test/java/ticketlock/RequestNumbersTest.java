package ticketlock;

import static org.junit.jupiter.api.Assertions.assertEquals;

import java.lang.reflect.Field;
import java.util.List;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.Timeout;
import ticketlock.FakeServer.Frame;

@Timeout(120)
class RequestNumbersTest {
    private final RequestNumbers snapshot = new RequestNumbers();

    @Test
    void copiesOfAProcessUseDifferentNumbers() throws Exception {
        long first = numberOfCopy("", 0, 0);
        assertEquals(first, numberOfCopy("", 0, 0), "the copies differ in something that this test does not control");
        // Copies that have inherited a connection have the same nonce.
        List<Long> numbers = List.of(first, numberOfCopy("2", 0, 0), numberOfCopy("", 1, 0), numberOfCopy("", 0, 1), numberOfCopy("", 1, 1),
                numberOfCopy("", 1, -1));
        assertEquals(numbers.stream().distinct().toList(), numbers);
    }

    /** Returns the number of the first acquire of a client that is restored from the snapshot, and whose clocks have moved on so far. */
    private long numberOfCopy(String random, long elapsed, long elapsedOnWall) throws Exception {
        TestClock clock = new TestClock();
        try (FakeServer server = new FakeServer()) {
            server.nonceSuffix = random + FakeServer.TODAY;
            Client client = server.client().build(new Platform(clock));
            Object numbers = field(Router.class, "numbers").get(field(Client.class, "router").get(client));
            for (Field field : RequestNumbers.class.getDeclaredFields()) {
                field.setAccessible(true);
                field.set(numbers, field.get(snapshot));
            }
            clock.now += elapsed;
            clock.wall += elapsedOnWall;
            Caller<Held> caller = new Caller<>(client.lock("k")::acquire);
            Frame acquire = server.expect('X');
            server.answer(acquire, 'A');
            caller.get();
            clock.close(client);
            return acquire.id();
        }
    }

    private static Field field(Class<?> type, String name) throws Exception {
        Field field = type.getDeclaredField(name);
        field.setAccessible(true);
        return field;
    }
}
