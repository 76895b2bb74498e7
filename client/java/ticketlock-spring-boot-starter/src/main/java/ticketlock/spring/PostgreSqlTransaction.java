package ticketlock.spring;

import java.sql.Connection;
import java.sql.SQLException;
import ticketlock.Fence;
import ticketlock.Held;

/** A fenced transaction in PostgreSQL, which has the function {@code ticket_fence}. */
final class PostgreSqlTransaction implements FencedTransaction {
    private final long id;

    PostgreSqlTransaction(Connection connection) throws SQLException {
        id = currentId(connection);
    }

    @Override
    public void claim(Connection connection, Held held) throws SQLException {
        Fence.fence(connection, held);
    }

    /** Also fails if a statement has aborted the transaction, which the commit would roll back without an error. */
    @Override
    public boolean stillHasClaim(Connection connection, Held held) throws SQLException {
        return currentId(connection) == id;
    }

    private static long currentId(Connection connection) throws SQLException {
        try (var query = connection.prepareStatement("SELECT txid_current()"); var row = query.executeQuery()) {
            row.next();
            return row.getLong(1);
        }
    }
}
