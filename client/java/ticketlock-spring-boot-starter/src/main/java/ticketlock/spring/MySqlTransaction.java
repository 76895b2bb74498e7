package ticketlock.spring;

import static java.nio.charset.StandardCharsets.UTF_8;

import java.security.SecureRandom;
import java.sql.Connection;
import java.sql.PreparedStatement;
import java.sql.SQLException;
import java.sql.SQLTransactionRollbackException;
import java.util.Collections;
import java.util.Map;
import java.util.WeakHashMap;
import java.util.concurrent.ConcurrentHashMap;
import javax.sql.DataSource;
import ticketlock.FencedOffException;
import ticketlock.Held;

/**
 * A fenced transaction in MySQL or MariaDB, which have the procedure {@code ticket_fence}. The procedure refuses a stale token. This
 * class adds two things that PostgreSQL does by itself.
 *
 * <p>It refuses an old snapshot. Under repeatable read, which is the default, a transaction that has read anything before the fence goes
 * on reading the data of that moment, and would overwrite what the last holder has committed since. A locking read sees the latest
 * commit, and a plain read sees the snapshot, so the fence reads its own rows in both ways and compares them.
 *
 * <p>It notices a transaction that has been rolled back, as after a deadlock that the program has caught. The next statement silently
 * begins a new one, which has not passed the fence. So each transaction writes a random mark, and looks for it before the commit.
 *
 * <p>A key has two rows in {@code ticket_fences}. The one with the lock's place has the tokens. The counter row has the place
 * {@code -1 - place}: its {@code writer_token} rises with every transaction of a writer, and its {@code highest_token} is the mark.
 */
final class MySqlTransaction implements FencedTransaction {
    private static final String STALE_TOKEN = "TK001";
    private static final String SERIALIZATION_FAILURE = "40001";
    /** With {@code innodb_snapshot_isolation}, MariaDB itself refuses to lock a row that is newer than the snapshot. */
    private static final int RECORD_CHANGED = 1020;
    private static final SecureRandom MARKS = new SecureRandom();

    /** A locking read of a missing row would lock the gap around it, and the first claims of two keys could deadlock on that. */
    private static final String LOCK_ROWS = """
            INSERT INTO ticket_fences (lock_key, lock_place, writer_token, highest_token) VALUES (?, ?, 0, 0), (?, ?, 0, 0)
            ON DUPLICATE KEY UPDATE lock_place = lock_place""";
    private static final String READ_SNAPSHOT = """
            SELECT tokens.writer_token, tokens.highest_token, counter.writer_token, counter.highest_token
            FROM ticket_fences AS tokens, ticket_fences AS counter
            WHERE tokens.lock_key = ? AND tokens.lock_place = ? AND counter.lock_key = ? AND counter.lock_place = ?""";
    private static final String READ_LATEST = READ_SNAPSHOT + " FOR UPDATE";
    /** The procedure counts too, for the holders in other languages. But a database may still have an earlier one that does not. */
    private static final String COUNT_AND_MARK =
            "UPDATE ticket_fences SET writer_token = writer_token + ?, highest_token = ? WHERE lock_key = ? AND lock_place = ?";

    /** What each grant found in the rows of its keys before it first wrote them. */
    private static final Map<Held, Map<KeyInDatabase, Rows>> FOUND_BY_GRANT = Collections.synchronizedMap(new WeakHashMap<>());

    private final DataSource dataSource;
    private final long mark = MARKS.nextLong();
    /** A claim that fails, as in a deadlock, may roll the transaction back before there is a mark. So that is final, as in PostgreSQL. */
    private boolean claimFailed;

    /** What a key's two rows contain. */
    private record Rows(long writerToken, long highestToken, long writerTransactions, long mark) {
        boolean refuse(Held held) {
            return held.token() < (isShared(held) ? writerToken : highestToken);
        }

        /** A reader changes no data, so a snapshot may miss its transaction. */
        boolean includeTheWritersOf(Rows other) {
            return writerToken >= other.writerToken && writerTransactions >= other.writerTransactions;
        }
    }

    private record KeyInDatabase(DataSource dataSource, String key) {
    }

    MySqlTransaction(DataSource dataSource) {
        this.dataSource = dataSource;
    }

    @Override
    public void claim(Connection connection, Held held) throws SQLException {
        if (held.limit() > 1 && held.keys().size() > 1) {
            throw new IllegalArgumentException("the fence does not cover several names with a limit, as in the " + held);
        }
        if (connection.getAutoCommit()) {
            throw new IllegalStateException("the fence does not work in autocommit mode");
        }
        try {
            // The first plain read takes the snapshot if there is none, so it comes when no former holder can commit any more.
            for (String key : held.keys()) { // they are in byte order, so two sets cannot deadlock
                try (var lock = prepareForBothRows(connection, LOCK_ROWS, key, held)) {
                    lock.execute();
                }
            }
            for (String key : held.keys()) {
                claimKey(connection, key, held);
            }
        } catch (SQLException e) {
            claimFailed = true;
            if (STALE_TOKEN.equals(e.getSQLState())) {
                throw new FencedOffException(held, e);
            }
            throw e.getErrorCode() == RECORD_CHANGED ? oldSnapshot(held, e) : e;
        }
    }

    private void claimKey(Connection connection, String key, Held held) throws SQLException {
        // This comes before the procedure, because a transaction sees a row that it has written itself whatever its snapshot is.
        // A stale token is left to the procedure, whose error does not invite another try.
        Rows latest = read(connection, READ_LATEST, key, held);
        if (!latest.refuse(held) && !read(connection, READ_SNAPSHOT, key, held).includeTheWritersOf(leftByLastHolder(latest, key, held))) {
            throw oldSnapshot(held, null);
        }
        try (var call = connection.prepareStatement("CALL ticket_fence(?, ?, ?, ?)")) {
            call.setBytes(1, key.getBytes(UTF_8));
            call.setLong(2, held.token());
            call.setInt(3, place(held));
            call.setBoolean(4, isShared(held));
            call.execute();
        }
        try (var update = connection.prepareStatement(COUNT_AND_MARK)) {
            update.setInt(1, isShared(held) ? 0 : 1);
            update.setLong(2, mark);
            update.setBytes(3, key.getBytes(UTF_8));
            update.setInt(4, counterPlace(held));
            update.execute();
        }
    }

    /** A snapshot may miss the holder's own transactions, such as one with REQUIRES_NEW, as it does without the fence. */
    private Rows leftByLastHolder(Rows latest, String key, Held held) {
        Map<KeyInDatabase, Rows> found = FOUND_BY_GRANT.computeIfAbsent(held, grant -> new ConcurrentHashMap<>());
        boolean isOwn = latest.writerToken() == held.token();
        return found.merge(new KeyInDatabase(dataSource, key), latest, (first, now) -> isOwn ? first : now);
    }

    /** Has the SQLSTATE with which PostgreSQL refuses the same, so that Spring turns both into a ConcurrencyFailureException. */
    private static SQLException oldSnapshot(Held held, SQLException cause) {
        return new SQLTransactionRollbackException("this transaction began to read before the last holder of the " + held + " committed,"
                + " so it would work with old data; repeat the transaction, or lock before it begins", SERIALIZATION_FAILURE, cause);
    }

    /** The mark survives a commit by the program, which is harmless until another holder claims the key and so replaces the mark. */
    @Override
    public boolean stillHasClaim(Connection connection, Held held) throws SQLException {
        if (claimFailed) {
            return false;
        }
        for (String key : held.keys()) {
            if (read(connection, READ_LATEST, key, held).mark() != mark) {
                return false;
            }
        }
        return true;
    }

    private static Rows read(Connection connection, String sql, String key, Held held) throws SQLException {
        try (var query = prepareForBothRows(connection, sql, key, held); var row = query.executeQuery()) {
            return row.next() ? new Rows(row.getLong(1), row.getLong(2), row.getLong(3), row.getLong(4)) : new Rows(0, 0, 0, 0);
        }
    }

    private static PreparedStatement prepareForBothRows(Connection connection, String sql, String key, Held held) throws SQLException {
        PreparedStatement statement = connection.prepareStatement(sql);
        statement.setBytes(1, key.getBytes(UTF_8));
        statement.setInt(2, place(held));
        statement.setBytes(3, key.getBytes(UTF_8));
        statement.setInt(4, counterPlace(held));
        return statement;
    }

    private static boolean isShared(Held held) {
        return held.limit() == 0;
    }

    /** Readers meet the writers in one row, whatever place the lock server gave them. */
    private static int place(Held held) {
        return isShared(held) ? 0 : Math.max(held.place(), 0);
    }

    private static int counterPlace(Held held) {
        return -1 - place(held);
    }
}
