package ticketlock;

import static java.nio.charset.StandardCharsets.UTF_8;
import static java.util.stream.Collectors.joining;

import java.sql.Connection;
import java.sql.SQLException;
import java.util.Collection;
import java.util.HexFormat;
import java.util.List;
import java.util.Objects;
import java.util.stream.Stream;

/**
 * Makes PostgreSQL refuse a holder whose lock has passed to somebody else. The database needs the function {@code ticket_fence}, and
 * docs/FENCING.md has the rules. It covers locks, read locks, semaphores, and sets of names without a limit. For a pool, it claims
 * the keys that were granted.
 *
 * <p>The fence does not ask whether the lock is still valid. If it has been lost but no successor has claimed the key, the transaction
 * may commit, which is harmless. So the commit tells whether the work was done, even if closing the lock then reports a loss.
 */
public final class Fence {
    private static final String STALE_TOKEN = "TK001";
    private static final String SERIALIZATION_FAILURE = "40001";
    /** Claims all keys in one round trip, and returns the transaction's ID. It takes them in byte order, so two sets cannot deadlock. */
    private static final String CLAIM = """
            SELECT txid_current(), count(ticket_fence(key, ?, ?, ?))
            FROM (SELECT decode(unnest(string_to_array(?, ' ')), 'hex') AS key ORDER BY key) AS keys""";

    /** The reads and writes of one transaction. It must neither commit nor roll back. */
    @FunctionalInterface
    public interface Work<T> {
        /** Does the work on the connection that was given to {@link Fence#fenced}. */
        T run() throws SQLException;
    }

    /** What the fence needs to know of a Held or a Receipt. */
    private record Grant(List<String> keys, long token, int place, int limit, Object source) {
        static Grant of(Held held) {
            return new Grant(held.keys(), held.token(), held.place(), held.limit(), held);
        }

        static Grant of(Receipt receipt) {
            return new Grant(receipt.keys(), receipt.token(), receipt.place(), receipt.limit(), receipt);
        }
    }

    /** A lock on a parent key, with the names that it stands for. See {@link Fence#covering(Held, Collection)}. */
    public static final class Covering {
        private final Grant grant;

        private Covering(Grant parent, Collection<String> names) {
            if (parent.limit() != 1) {
                throw new IllegalArgumentException("only an exclusive lock can cover other names, and not the " + parent.source());
            }
            List<String> keys = Stream.concat(parent.keys().stream(), names.stream().map(Client::keyFor)).toList();
            grant = new Grant(keys, parent.token(), 0, 1, parent.source());
        }
    }

    private Fence() {
    }

    /**
     * Returns what a batch job gives to the fence in place of its lock on a parent key. The fence then also claims the keys of the names,
     * with that lock's token. It locks nothing: whoever locks one of the names must share the parent. The database refuses more than
     * 1,024 keys in one transaction. See docs/FENCING.md#lock-more-than-16-keys.
     *
     * @throws IllegalArgumentException unless the parent is exclusive
     */
    public static Covering covering(Held parent, Collection<String> names) {
        return new Covering(Grant.of(parent), names);
    }

    /** Is like {@link #covering(Held, Collection)}, for a receipt. */
    public static Covering covering(Receipt parent, Collection<String> names) {
        return new Covering(Grant.of(parent), names);
    }

    /**
     * Fences the open transaction, which must not have read anything yet. No other holder gets past the fence until it ends.
     *
     * @throws FencedOffException if a newer holder has claimed one of the keys
     * @throws IllegalStateException if the connection is in autocommit mode
     * @throws IllegalArgumentException if the lock has several names and a limit
     */
    public static void fence(Connection connection, Held held) throws SQLException {
        claim(connection, Grant.of(held));
    }

    /**
     * Is like {@link #fence(Connection, Held)}, for a lock with a holder ID. Once a holder that has entered again has passed the fence, its
     * earlier receipts are refused. Fence a read lock with the receipt of its acquire: that of a renewal counts as a writer's.
     */
    public static void fence(Connection connection, Receipt receipt) throws SQLException {
        claim(connection, Grant.of(receipt));
    }

    /** Is like {@link #fence(Connection, Held)}, for a batch job. */
    public static void fence(Connection connection, Covering covering) throws SQLException {
        claim(connection, covering.grant);
    }

    /** Returns the transaction's ID. */
    private static long claim(Connection connection, Grant grant) throws SQLException {
        if (grant.limit() > 1 && grant.keys().size() > 1) {
            throw new IllegalArgumentException("the fence does not cover several names with a limit, as in the " + grant.source());
        }
        if (connection.getAutoCommit()) {
            throw new IllegalStateException("the fence does not work in autocommit mode: begin a transaction, or use Fence.fenced");
        }
        try (var claim = connection.prepareStatement(CLAIM)) {
            claim.setLong(1, grant.token());
            claim.setInt(2, Math.max(grant.place(), 0));
            claim.setBoolean(3, grant.limit() == 0);
            claim.setString(4, grant.keys().stream().map(key -> HexFormat.of().formatHex(key.getBytes(UTF_8))).collect(joining(" ")));
            try (var row = claim.executeQuery()) {
                row.next();
                return row.getLong(1);
            }
        } catch (SQLException e) {
            if (STALE_TOKEN.equals(e.getSQLState())) {
                throw new FencedOffException(grant.source().toString(), e);
            }
            throw e;
        }
    }

    /** Only claims the keys, in a transaction of its own, as {@link #fenced(Connection, Held, Work)} does. It begins a job of several. */
    public static void fenced(Connection connection, Held held) throws SQLException {
        fenced(connection, held, () -> null);
    }

    /** Is like {@link #fenced(Connection, Held)}, for a receipt. */
    public static void fenced(Connection connection, Receipt receipt) throws SQLException {
        fenced(connection, receipt, () -> null);
    }

    /** Is like {@link #fenced(Connection, Held)}, for a batch job. */
    public static void fenced(Connection connection, Covering covering) throws SQLException {
        fenced(connection, covering, () -> null);
    }

    /**
     * Runs the work in a fenced transaction of its own, and returns its result only if that transaction was committed. After a
     * serialization failure it runs the work again. The connection must be in autocommit mode, and is so again afterwards.
     *
     * @throws FencedOffException if a newer holder has claimed one of the keys
     * @throws IllegalStateException if a transaction may be open already, or the work has ended the fenced one
     */
    public static <T> T fenced(Connection connection, Held held, Work<T> work) throws SQLException {
        return inOwnTransaction(connection, Grant.of(held), work);
    }

    /** Is like {@link #fenced(Connection, Held, Work)}, for a receipt. See {@link #fence(Connection, Receipt)}. */
    public static <T> T fenced(Connection connection, Receipt receipt, Work<T> work) throws SQLException {
        return inOwnTransaction(connection, Grant.of(receipt), work);
    }

    /** Is like {@link #fenced(Connection, Held, Work)}, for a batch job. */
    public static <T> T fenced(Connection connection, Covering covering, Work<T> work) throws SQLException {
        return inOwnTransaction(connection, covering.grant, work);
    }

    private static <T> T inOwnTransaction(Connection connection, Grant grant, Work<T> work) throws SQLException {
        Objects.requireNonNull(work, "work");
        if (!connection.getAutoCommit()) {
            throw new IllegalStateException("the fence must come first, but autocommit is off, so a transaction may be open already;"
                    + " to join that, use Fence.fence");
        }
        connection.setAutoCommit(false);
        T result;
        try {
            result = commit(connection, grant, work);
        } catch (Throwable e) {
            try {
                connection.rollback(); // or turning autocommit on would commit half of the work
                connection.setAutoCommit(true);
            } catch (SQLException broken) {
                e.addSuppressed(broken);
            }
            throw e;
        }
        try {
            connection.setAutoCommit(true);
        } catch (SQLException broken) {
            // The work is committed, and a caller that got an error might repeat it. The connection's next use reports the failure.
        }
        return result;
    }

    private static <T> T commit(Connection connection, Grant grant, Work<T> work) throws SQLException {
        while (true) {
            try {
                long began = claim(connection, grant);
                T result = work.run();
                if (transactionId(connection) != began) {
                    throw new IllegalStateException("the work has ended the fenced transaction");
                }
                connection.commit();
                return result;
            } catch (SQLException e) {
                if (!SERIALIZATION_FAILURE.equals(e.getSQLState())) { // that one says nothing about the token
                    throw e;
                }
                connection.rollback();
            }
        }
    }

    /** Fails if the transaction is aborted, which commit() would roll back without an error. */
    private static long transactionId(Connection connection) throws SQLException {
        try (var query = connection.prepareStatement("SELECT txid_current()"); var row = query.executeQuery()) {
            row.next();
            return row.getLong(1);
        }
    }
}
