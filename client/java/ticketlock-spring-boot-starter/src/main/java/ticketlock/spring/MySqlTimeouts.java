package ticketlock.spring;

import static java.util.stream.Collectors.joining;
import static java.util.stream.Collectors.toMap;

import java.sql.Connection;
import java.sql.SQLException;
import java.util.HashMap;
import java.util.List;
import java.util.Map;
import javax.sql.DataSource;
import org.apache.commons.logging.LogFactory;
import org.springframework.core.Ordered;
import org.springframework.jdbc.datasource.DataSourceUtils;
import org.springframework.transaction.support.TransactionSynchronization;
import org.springframework.transaction.support.TransactionSynchronizationManager;

/**
 * Lowers a connection's timeouts for one fenced transaction, so that a holder that stalls in it blocks the next one for ten seconds at
 * most. In MySQL and MariaDB such settings last for the whole session, so they are restored for the pool's next user.
 */
final class MySqlTimeouts implements TransactionSynchronization {
    private static final long STALL_LIMIT_SECONDS = 10;

    private final DataSource dataSource;
    /** This reference keeps Spring from giving the connection back to the pool before the timeouts are restored. */
    private final Connection connection;
    /** The timeouts that have been lowered, with the seconds that they had before. */
    private final Map<String, Long> original = new HashMap<>();
    private boolean restored;

    private MySqlTimeouts(DataSource dataSource) {
        this.dataSource = dataSource;
        connection = DataSourceUtils.getConnection(dataSource);
    }

    /** Call this before the procedure {@code ticket_fence}, which then finds the timeouts low enough, and changes none. */
    static void lowerForThisTransaction(DataSource dataSource, boolean isMariaDb) throws SQLException {
        var timeouts = new MySqlTimeouts(dataSource);
        TransactionSynchronizationManager.registerSynchronization(timeouts);
        // MySQL has no timeout for idle transactions, but only one for idle connections.
        timeouts.lower(List.of(isMariaDb ? "idle_transaction_timeout" : "wait_timeout", "net_read_timeout", "net_write_timeout"));
    }

    private void lower(List<String> names) throws SQLException {
        try (var statement = connection.createStatement();
                var row = statement.executeQuery("SELECT @@SESSION." + String.join(", @@SESSION.", names))) {
            row.next();
            for (int i = 0; i < names.size(); i++) {
                long seconds = row.getLong(i + 1);
                if (seconds == 0 || seconds > STALL_LIMIT_SECONDS) { // 0 means no limit
                    original.put(names.get(i), seconds);
                }
            }
        }
        set(original.keySet().stream().collect(toMap(name -> name, name -> STALL_LIMIT_SECONDS)));
    }

    private void set(Map<String, Long> timeouts) throws SQLException {
        if (!timeouts.isEmpty()) {
            try (var statement = connection.createStatement()) {
                statement.execute(timeouts.entrySet().stream().map(timeout -> timeout.getKey() + " = " + timeout.getValue())
                        .collect(joining(", ", "SET SESSION ", "")));
            }
        }
    }

    /** The application's own callbacks come later, and may take their time. */
    @Override
    public int getOrder() {
        return Ordered.HIGHEST_PRECEDENCE;
    }

    /** A holder can also stall just before its commit, so the timeouts are restored this early only if there is no later chance. */
    @Override
    public void beforeCompletion() {
        if (Libraries.HAS_JPA && JpaTransactions.commitReleasesConnection()) {
            restore();
        }
    }

    @Override
    public void afterCommit() {
        restore();
    }

    @Override
    public void afterCompletion(int status) {
        restore();
    }

    private void restore() {
        if (restored) {
            return;
        }
        restored = true;
        try {
            set(original);
        } catch (SQLException e) { // the connection is broken, and an error after a commit might make the caller repeat the work
            LogFactory.getLog(TransactionFence.class).warn("the fence could not restore the timeouts of its connection: " + e.getMessage());
        } finally {
            DataSourceUtils.releaseConnection(connection, dataSource);
        }
    }
}
