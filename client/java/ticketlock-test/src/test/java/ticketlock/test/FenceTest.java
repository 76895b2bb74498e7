package ticketlock.test;

import static java.nio.charset.StandardCharsets.UTF_8;
import static org.junit.jupiter.api.Assertions.assertEquals;
import static org.junit.jupiter.api.Assertions.assertFalse;
import static org.junit.jupiter.api.Assertions.assertSame;
import static org.junit.jupiter.api.Assertions.assertThrows;
import static org.junit.jupiter.api.Assertions.assertTrue;

import java.lang.reflect.Method;
import java.lang.reflect.Proxy;
import java.sql.Connection;
import java.sql.PreparedStatement;
import java.sql.ResultSet;
import java.sql.SQLException;
import java.util.ArrayList;
import java.util.HexFormat;
import java.util.List;
import org.junit.jupiter.api.AfterAll;
import org.junit.jupiter.api.Test;
import ticketlock.Client;
import ticketlock.Fence;
import ticketlock.Held;

/**
 * What the fence asks of a connection, and failures that are hard to cause in a database. test/ecosystem/fencing/recipes uses a
 * real one.
 */
class FenceTest {
    private static final LockServer SERVER = LockServer.start();

    private final Client client = SERVER.client();
    private final List<Object> arguments = new ArrayList<>();
    private final List<String> endings = new ArrayList<>();
    private final Connection connection = fake(Connection.class);
    private boolean autoCommit = true;
    private boolean broken;
    private boolean breaksAfterCommit;

    @AfterAll
    static void stop() {
        SERVER.close();
    }

    private <T> T fake(Class<T> type) {
        return type.cast(Proxy.newProxyInstance(type.getClassLoader(), new Class<?>[] {type},
                (proxy, method, values) -> answer(method, values)));
    }

    private Object answer(Method method, Object[] values) throws SQLException {
        if (broken) {
            throw new SQLException("the connection is broken", "08006");
        }
        switch (method.getName()) {
            case "setString" -> {
                for (String key : ((String) values[1]).split(" ")) {
                    arguments.add(new String(HexFormat.of().parseHex(key), UTF_8));
                }
            }
            case "setLong", "setInt", "setBoolean" -> arguments.add(values[1]);
            case "setAutoCommit" -> autoCommit = (Boolean) values[0];
            case "commit", "rollback" -> {
                endings.add(method.getName());
                broken = breaksAfterCommit;
            }
            default -> { }
        }
        return switch (method.getName()) {
            case "getAutoCommit" -> autoCommit;
            case "prepareStatement" -> fake(PreparedStatement.class);
            case "executeQuery" -> fake(ResultSet.class);
            case "getLong" -> (long) endings.size();
            case "next" -> true;
            default -> null;
        };
    }

    private List<Object> argumentsFor(Held held) throws SQLException {
        autoCommit = false;
        arguments.clear();
        Fence.fence(connection, held);
        return arguments;
    }

    @Test
    void itClaimsEachKeyWithItsPlaceAndMode() throws Exception {
        try (Held set = client.lock("z", "a b").acquire(); Held reader = client.lock("r").shared().acquire();
                Held first = client.lock("s").limit(2).acquire(); Held second = client.lock("s").limit(2).acquire()) {
            assertEquals(List.of(set.token(), 0, false, Client.keyFor("a b"), "z"), argumentsFor(set));
            assertEquals(List.of(reader.token(), 0, true, "r"), argumentsFor(reader));
            assertEquals(List.of(first.token(), 0, false, "s"), argumentsFor(first));
            assertEquals(List.of(second.token(), 1, false, "s"), argumentsFor(second));
            assertEquals(List.of(), endings);
        }
    }

    @Test
    void whatItCannotProtectIsRefused() throws Exception {
        try (Held held = client.lock("k").acquire(); Held limitedSet = client.lock("x", "y").limit(2).acquire()) {
            assertThrows(IllegalStateException.class, () -> Fence.fence(connection, held));
            autoCommit = false;
            assertThrows(IllegalStateException.class, () -> Fence.fenced(connection, held, () -> null));
            assertThrows(IllegalArgumentException.class, () -> Fence.fence(connection, limitedSet));
            assertEquals(List.of(), arguments);
            assertFalse(autoCommit);
        }
    }

    @Test
    void withoutWorkTheClaimIsCommitted() throws Exception {
        try (Held held = client.lock("k").acquire()) {
            Fence.fenced(connection, held);
            assertEquals(List.of(held.token(), 0, false, "k"), arguments);
            assertEquals(List.of("commit"), endings);
        }
    }

    @Test
    void aSerializationFailureRepeatsTheTransaction() throws Exception {
        try (Held held = client.lock("k").acquire()) {
            assertEquals("done", Fence.fenced(connection, held, () -> {
                if (endings.isEmpty()) {
                    throw new SQLException("could not serialize access", "40001");
                }
                return "done";
            }));
            assertEquals(List.of("rollback", "commit"), endings);
            assertEquals(List.of(held.token(), 0, false, "k", held.token(), 0, false, "k"), arguments);
            assertTrue(autoCommit);
        }
    }

    @Test
    void aBrokenConnectionHidesNeitherACommitNorTheWorksFailure() throws Exception {
        try (Held held = client.lock("k").acquire()) {
            breaksAfterCommit = true;
            assertEquals("done", Fence.fenced(connection, held, () -> "done"));

            broken = false;
            autoCommit = true;
            var failure = new ArithmeticException();
            assertSame(failure, assertThrows(ArithmeticException.class, () -> Fence.fenced(connection, held, () -> {
                broken = true;
                throw failure;
            })));
        }
    }
}
