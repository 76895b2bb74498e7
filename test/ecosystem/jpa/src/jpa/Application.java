package jpa;

import com.zaxxer.hikari.HikariDataSource;
import jakarta.persistence.EntityManager;
import jakarta.persistence.EntityManagerFactory;
import java.sql.Connection;
import java.sql.SQLException;
import java.util.ArrayList;
import java.util.List;
import java.util.Set;
import java.util.TreeSet;
import java.util.concurrent.CompletableFuture;
import javax.sql.DataSource;
import org.springframework.boot.SpringApplication;
import org.springframework.boot.autoconfigure.AutoConfigurationPackage;
import org.springframework.boot.autoconfigure.EnableAutoConfiguration;
import org.springframework.context.ConfigurableApplicationContext;
import org.springframework.context.annotation.Import;
import org.springframework.context.support.GenericApplicationContext;
import org.springframework.jdbc.core.JdbcTemplate;
import org.springframework.jdbc.datasource.DriverManagerDataSource;
import org.springframework.orm.jpa.EntityManagerHolder;
import org.springframework.orm.jpa.SharedEntityManagerCreator;
import org.springframework.transaction.annotation.Propagation;
import org.springframework.transaction.annotation.Transactional;
import org.springframework.transaction.support.TransactionSynchronizationManager;
import ticketlock.Held;
import ticketlock.spring.TicketLock;
import ticketlock.spring.TransactionFence;
import ticketlock.test.LockServer;
import wallets.Wallet;

/** The Spring Boot application in which the programs run, with its lock server. Its database has the default isolation. */
final class Application implements AutoCloseable {
    /** For the program, a call with REQUIRES_NEW, and a rival. */
    private static final int CONNECTIONS = 3;

    final Driver driver = new Driver();
    final Methods methods;
    final EntityManager entities;
    final JdbcTemplate jdbc;
    final TransactionFence fence;
    private final LockServer server = LockServer.start();
    private final String url = System.getenv("SPRING_DATASOURCE_URL");
    private final ConfigurableApplicationContext context;
    private final EntityManagerFactory factory;
    private Set<String> knownSettings;

    @EnableAutoConfiguration
    @AutoConfigurationPackage(basePackageClasses = Wallet.class)
    @Import(Methods.class)
    static class Beans {
    }

    static class Methods {
        @Transactional
        public void transaction(Runnable work) {
            work.run();
        }

        @Transactional(readOnly = true)
        public void readOnlyTransaction(Runnable work) {
            work.run();
        }

        @TicketLock(key = "#p0", waitAtMost = "60s")
        @Transactional
        public void locked(String key, Runnable work) {
            work.run();
        }

        @TicketLock(key = "#p0", waitAtMost = "60s")
        @Transactional(propagation = Propagation.REQUIRES_NEW)
        public void lockedInNewTransaction(String key, Runnable work) {
            work.run();
        }
    }

    Application() {
        SpringApplication spring = new SpringApplication(Beans.class);
        spring.addInitializers((GenericApplicationContext beans) -> beans.registerBean(HikariDataSource.class, this::newPool));
        context = spring.run("--ticketlock.addresses=" + server.address(), "--spring.jpa.hibernate.ddl-auto=create",
                "--spring.main.banner-mode=off", "--logging.level.root=off");
        methods = context.getBean(Methods.class);
        factory = context.getBean(EntityManagerFactory.class);
        entities = SharedEntityManagerCreator.createSharedEntityManager(factory);
        jdbc = context.getBean(JdbcTemplate.class);
        fence = context.getBean(TransactionFence.class);
        knownSettings = settings();
    }

    private HikariDataSource newPool() {
        HikariDataSource pool = new HikariDataSource();
        pool.setDataSource(driver.watch(new DriverManagerDataSource(url, System.getenv("SPRING_DATASOURCE_USERNAME"),
                System.getenv("SPRING_DATASOURCE_PASSWORD"))));
        pool.setMaximumPoolSize(CONNECTIONS);
        pool.setMaxLifetime(0); // a new connection would add to the count of statements
        // Whoever waits for a row waits for a thread that stands still. PostgreSQL's own background work may also lock a table briefly.
        pool.setConnectionInitSql(isMariaDB() ? "SET innodb_lock_wait_timeout = 0" : "SET lock_timeout = '1s'");
        return pool;
    }

    boolean isMariaDB() {
        return url.startsWith("jdbc:mariadb:");
    }

    /** Leaves only these wallets in the database, as new. */
    void startOver(List<Key> wallets) {
        methods.transaction(() -> {
            Rows.deleteAll(jdbc);
            wallets.forEach(key -> entities.persist(key.newWallet()));
        });
    }

    /** With open-in-view, this does what Spring does for a web request: all its transactions share one persistence context. */
    void request(boolean openInView, Runnable work) {
        if (!openInView) {
            work.run();
            return;
        }
        try (EntityManager manager = factory.createEntityManager()) {
            TransactionSynchronizationManager.bindResource(factory, new EntityManagerHolder(manager));
            work.run();
        } finally {
            TransactionSynchronizationManager.unbindResource(factory);
        }
    }

    /** Returns when the holder has noticed. */
    void takeAway(Held held) {
        CompletableFuture<Void> noticed = new CompletableFuture<>();
        held.onLost(() -> noticed.complete(null));
        server.forceRelease(held.keys().get(0));
        noticed.join();
    }

    /** Returns the settings that a connection of the pool has now, and that none had at the last call. */
    Set<String> changedSettings() {
        Set<String> before = knownSettings;
        knownSettings = settings();
        Set<String> changed = new TreeSet<>(knownSettings);
        changed.removeAll(before);
        return changed;
    }

    private Set<String> settings() {
        String query = isMariaDB()
                ? "SELECT lower(variable_name), variable_value FROM information_schema.session_variables"
                        + " WHERE variable_name RLIKE 'timeout|isolation|sql_mode'"
                : "SELECT name, current_setting(name) FROM unnest(ARRAY['lock_timeout', 'idle_in_transaction_session_timeout']) AS name";
        Set<String> settings = new TreeSet<>();
        List<Connection> connections = new ArrayList<>();
        try {
            while (connections.size() < CONNECTIONS) {
                Connection connection = context.getBean(DataSource.class).getConnection();
                connections.add(connection);
                try (var statement = connection.createStatement(); var rows = statement.executeQuery(query)) {
                    while (rows.next()) {
                        settings.add(rows.getString(1) + " = " + rows.getString(2));
                    }
                }
            }
            for (Connection connection : connections) {
                connection.close();
            }
        } catch (SQLException e) {
            throw new IllegalStateException("cannot read the settings of all connections", e);
        }
        return settings;
    }

    @Override
    public void close() {
        try (server) {
            context.close();
        }
    }
}
