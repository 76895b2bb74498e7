package ticketlock.spring;

import java.sql.Connection;
import java.sql.DatabaseMetaData;
import java.sql.SQLException;
import javax.sql.DataSource;
import ticketlock.Held;

/** What the fence does in one database transaction. Each kind of database has its own statements for that. */
sealed interface FencedTransaction permits PostgreSqlTransaction, MySqlTransaction {
    /** Begins to follow the transaction that is open on this connection of the data source. */
    static FencedTransaction on(DataSource dataSource, Connection connection) throws SQLException {
        DatabaseMetaData database = connection.getMetaData();
        String product = database.getDatabaseProductName();
        if (product.equals("MariaDB") || product.equals("MySQL")) {
            // MySQL's driver calls every server MySQL, and only the version tells them apart.
            boolean isMariaDb = product.equals("MariaDB") || database.getDatabaseProductVersion().contains("MariaDB");
            MySqlTimeouts.lowerForThisTransaction(dataSource, isMariaDb);
            return new MySqlTransaction(dataSource);
        }
        return new PostgreSqlTransaction(connection); // the databases that are built on PostgreSQL have names of their own
    }

    /**
     * Claims the lock's keys until the transaction ends.
     *
     * @throws ticketlock.FencedOffException if a newer holder has claimed one of them
     */
    void claim(Connection connection, Held held) throws SQLException;

    /** Reports whether a commit would now be protected by the claim. It would not if the transaction has been ended meanwhile. */
    boolean stillHasClaim(Connection connection, Held held) throws SQLException;
}
