package starter;

import static java.nio.charset.StandardCharsets.UTF_8;
import static org.assertj.core.api.Assertions.assertThat;
import static org.assertj.core.api.Assertions.assertThatThrownBy;

import com.zaxxer.hikari.HikariDataSource;
import example.Application;
import java.io.IOException;
import java.util.List;
import java.util.Map;
import java.util.UUID;
import java.util.concurrent.CompletableFuture;
import java.util.function.Consumer;
import org.junit.jupiter.api.BeforeEach;
import org.junit.jupiter.api.Nested;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.condition.DisabledIf;
import org.junit.jupiter.api.condition.EnabledIf;
import org.springframework.beans.factory.annotation.Autowired;
import org.springframework.boot.test.context.SpringBootTest;
import org.springframework.core.io.ClassPathResource;
import org.springframework.dao.ConcurrencyFailureException;
import org.springframework.dao.DataAccessException;
import org.springframework.jdbc.core.JdbcTemplate;
import org.springframework.jdbc.datasource.init.ResourceDatabasePopulator;
import org.springframework.jdbc.support.JdbcTransactionManager;
import org.springframework.test.context.TestPropertySource;
import org.springframework.transaction.IllegalTransactionStateException;
import org.springframework.transaction.PlatformTransactionManager;
import org.springframework.transaction.TransactionDefinition;
import org.springframework.transaction.support.TransactionTemplate;
import ticketlock.FencedOffException;
import ticketlock.Held;
import ticketlock.LockRequest;
import ticketlock.spring.TransactionFence;

/** What the fence promises alike in each database, although MySQL and MariaDB need help with it. */
@SpringBootTest(classes = Application.class)
class DatabaseFenceTest extends WithServer {
    static final String KEY = "counter/d";

    @Autowired
    TransactionFence fence;
    @Autowired
    JdbcTemplate jdbc;
    @Autowired
    PlatformTransactionManager manager;

    @BeforeEach
    void resetCounter() {
        jdbc.batchUpdate("DELETE FROM counter WHERE name = 'd'", "INSERT INTO counter VALUES ('d', 0)");
    }

    private long total() {
        return jdbc.queryForObject("SELECT total FROM counter WHERE name = 'd'", Long.class);
    }

    private void increment() {
        jdbc.update("UPDATE counter SET total = ? WHERE name = 'd'", total() + 1);
    }

    private void fencedIncrement(Held held) {
        fence.claim(held);
        increment();
    }

    /** Runs the work under repeatable read, which only MySQL and MariaDB have by default. */
    private void transaction(Runnable work) {
        var template = new TransactionTemplate(manager);
        if (Database.isPostgreSQL()) {
            template.setIsolationLevel(TransactionDefinition.ISOLATION_REPEATABLE_READ);
        }
        template.executeWithoutResult(status -> work.run());
    }

    private void otherTransaction(Runnable work) {
        CompletableFuture.runAsync(() -> transaction(work), task -> new Thread(task).start()).join();
    }

    private static Held acquire(LockRequest request) {
        try {
            return request.acquire();
        } catch (InterruptedException e) {
            throw new AssertionError(e);
        }
    }

    private static void holding(String name, Consumer<Held> work) {
        try (Held held = acquire(SERVER.client().lock(name))) {
            work.accept(held);
        }
    }

    /** Returns a grant whose successor has claimed the key and added 1. */
    private Held staleGrant() {
        Held stale = acquire(SERVER.client().lock(KEY));
        stale.close();
        holding(KEY, held -> transaction(() -> fencedIncrement(held)));
        return stale;
    }

    /** The last holder runs two transactions, and the next one's snapshot falls between them, so the stored tokens do not differ. */
    private void assertAMissedSecondTransactionIsNoticed(Consumer<Held> lastHolder) {
        Held last = acquire(SERVER.client().lock(KEY));
        transaction(() -> lastHolder.accept(last));
        assertThatThrownBy(() -> transaction(() -> {
            total();
            otherTransaction(() -> lastHolder.accept(last));
            last.close();
            holding(KEY, this::fencedIncrement);
        })).isInstanceOf(ConcurrencyFailureException.class);
        assertThat(total()).isEqualTo(2);
    }

    @Test
    void aSnapshotFromBeforeTheLastHoldersCommitIsRefused() {
        String neverClaimed = KEY + "/new";
        for (String name : List.of(neverClaimed, neverClaimed)) {
            assertThatThrownBy(() -> transaction(() -> {
                total();
                otherTransaction(() -> holding(name, this::fencedIncrement));
                holding(name, this::fencedIncrement);
            })).isInstanceOf(ConcurrencyFailureException.class);
        }
        assertThat(total()).isEqualTo(2);
    }

    @Test
    void aSnapshotBetweenTwoTransactionsOfTheLastHolderIsRefused() {
        assertAMissedSecondTransactionIsNoticed(this::fencedIncrement);
    }

    @Test
    void anOldSnapshotThatHasMissedNoHolderPasses() {
        holding(KEY, held -> transaction(() -> fencedIncrement(held)));
        transaction(() -> {
            total();
            otherTransaction(() -> holding(KEY + "/other", fence::claim));
            holding(KEY, this::fencedIncrement);
            holding(KEY, this::fencedIncrement);
        });
        assertThat(total()).isEqualTo(3);
    }

    /** PostgreSQL refuses both under repeatable read, which is not its default. */
    @Test
    @DisabledIf("starter.Database#isPostgreSQL")
    void aSnapshotMayMissTheHoldersOwnTransactionButThatHidesNoEarlierHolder() {
        Consumer<Held> fenceInTwoTransactions = held -> {
            otherTransaction(() -> fence.claim(held));
            fencedIncrement(held);
        };
        transaction(() -> {
            total();
            holding(KEY, fenceInTwoTransactions);
        });
        assertThatThrownBy(() -> transaction(() -> {
            total();
            otherTransaction(() -> holding(KEY, this::fencedIncrement));
            holding(KEY, fenceInTwoTransactions);
        })).isInstanceOf(ConcurrencyFailureException.class);
        assertThat(total()).isEqualTo(2);
    }

    @Test
    void aRefusalThatTheProgramHasCaughtCommitsNothing() {
        Held stale = staleGrant();
        assertThatThrownBy(() -> transaction(() -> {
            increment();
            assertThatThrownBy(() -> fence.claim(stale)).isInstanceOf(FencedOffException.class);
        })).isInstanceOfAny(FencedOffException.class, DataAccessException.class);
        assertThatThrownBy(() -> transaction(() -> {
            jdbc.update("INSERT INTO counter VALUES ('never', ?)", total());
            otherTransaction(() -> holding(KEY, this::fencedIncrement));
            holding(KEY, held -> assertThatThrownBy(() -> fence.claim(held)).isInstanceOf(ConcurrencyFailureException.class));
        })).isInstanceOf(DataAccessException.class);
        assertThat(total()).isEqualTo(2);
        assertThat(jdbc.queryForList("SELECT name FROM counter WHERE name = 'never'")).isEmpty();
    }

    /** A deadlock has the effect of this ROLLBACK in MySQL and MariaDB. */
    @Test
    void workThatGoesOnAfterARollbackCommitsNothing() {
        for (PlatformTransactionManager each : List.of(manager, new JdbcTransactionManager(jdbc.getDataSource()))) {
            for (Consumer<Held> goOn : List.<Consumer<Held>>of(held -> increment(), this::fencedIncrement)) {
                assertThatThrownBy(() -> holding(KEY, held -> new TransactionTemplate(each).executeWithoutResult(status -> {
                    fencedIncrement(held);
                    jdbc.execute("ROLLBACK");
                    goOn.accept(held);
                }))).isInstanceOf(IllegalTransactionStateException.class);
                assertThat(((HikariDataSource) jdbc.getDataSource()).getHikariPoolMXBean().getActiveConnections()).isZero();
                assertThat(total()).isZero();
            }
        }
    }

    /** InnoDB ends a deadlock by rolling back the transaction that has written less, so the rival writes more. */
    @Test
    @DisabledIf("starter.Database#isPostgreSQL")
    void aTransactionWhoseClaimHasDeadlockedCommitsNothing() {
        List<Consumer<Held>> waysToGoOn = List.of(held -> increment(), this::fencedIncrement);
        waysToGoOn.forEach(goOn -> assertThatThrownBy(() -> holding(KEY, held -> transaction(() -> {
            increment();
            var rivalHasClaimed = new CompletableFuture<Void>();
            var rival = CompletableFuture.runAsync(() -> transaction(() -> {
                fence.claim(held);
                for (int i = 0; i < 20; i++) {
                    jdbc.update("INSERT INTO counter VALUES (?, 0)", UUID.randomUUID().toString());
                }
                rivalHasClaimed.complete(null);
                jdbc.queryForList("SELECT total FROM counter WHERE name = 'd' FOR UPDATE");
            }), task -> new Thread(task).start());
            CompletableFuture.anyOf(rivalHasClaimed, rival).join();
            assertThatThrownBy(() -> fence.claim(held)).hasMessageContaining("Deadlock");
            rival.join();
            goOn.accept(held);
        }))).isInstanceOf(IllegalTransactionStateException.class));
        assertThat(total()).isZero();
    }

    /** Spring has savepoints only with JDBC's transaction manager. */
    @Test
    void theFenceWorksInsideAndAroundNestedTransactions() {
        var nested = new TransactionTemplate(new JdbcTransactionManager(jdbc.getDataSource()));
        nested.setPropagationBehavior(TransactionDefinition.PROPAGATION_NESTED);
        holding(KEY, held -> nested.executeWithoutResult(outer -> {
            nested.executeWithoutResult(kept -> fencedIncrement(held));
            nested.executeWithoutResult(undone -> {
                fencedIncrement(held);
                undone.setRollbackOnly();
            });
            increment();
        }));
        assertThat(total()).isEqualTo(2);
    }

    @Test
    void readersSemaphoresAndSetsAreFenced() {
        Held first = acquire(SERVER.client().lock(KEY).shared());
        try (Held second = acquire(SERVER.client().lock(KEY).shared())) {
            transaction(() -> fence.claim(second));
            transaction(() -> fence.claim(first));
        }
        first.close();
        try (Held set = acquire(SERVER.client().lock(List.of(KEY, KEY + "/other")))) {
            transaction(() -> fence.claim(set));
        }
        assertThatThrownBy(() -> transaction(() -> fence.claim(first))).isInstanceOf(FencedOffException.class);

        LockRequest semaphore = SERVER.client().lock(KEY + "/semaphore").limit(2);
        try (Held older = acquire(semaphore); Held newer = acquire(semaphore)) {
            transaction(() -> fence.claim(newer));
            transaction(() -> fence.claim(older));
        }
    }

    @Test
    @EnabledIf("starter.Database#isPostgreSQL")
    void springsScriptsInstallTheFunctionFromTheJar() {
        jdbc.execute("DROP FUNCTION ticket_fence");
        var scripts = new ResourceDatabasePopulator(new ClassPathResource("ticketlock/fencing/postgresql.sql"));
        scripts.setSeparator("^^^ END OF SCRIPT ^^^");
        scripts.execute(jdbc.getDataSource());
        assertThatThrownBy(() -> {
            Held stale = staleGrant();
            transaction(() -> fence.claim(stale));
        }).isInstanceOf(FencedOffException.class);
    }

    @Test
    @DisabledIf("starter.Database#isPostgreSQL")
    void aHolderThatOnlyCallsTheProcedureIsNotMissed() {
        Map<String, Object> before = timeouts(jdbc);
        assertAMissedSecondTransactionIsNoticed(held -> {
            jdbc.update("CALL ticket_fence(?, ?, 0, false)", KEY.getBytes(UTF_8), held.token());
            increment();
            before.forEach((name, value) -> jdbc.execute("SET SESSION " + name + " = " + value)); // other tests get this connection
        });
    }

    /** Upgrading the starter does not replace the procedure that a database has. */
    @Test
    @DisabledIf("starter.Database#isPostgreSQL")
    void aProcedureThatDoesNotCountTransactionsWillDo() throws IOException {
        String script = new ClassPathResource("ticketlock/fencing/" + (isMariaDbServer(jdbc) ? "mariadb" : "mysql") + ".sql")
                .getContentAsString(UTF_8);
        String procedure = script.substring(script.indexOf("DELIMITER //") + "DELIMITER //".length(), script.lastIndexOf("//"));
        assertThat(procedure).contains("IF NOT shared THEN");
        try {
            jdbc.batchUpdate("DROP PROCEDURE ticket_fence", procedure.replace("IF NOT shared THEN", "IF false THEN"));
            assertAMissedSecondTransactionIsNoticed(this::fencedIncrement);
        } finally {
            jdbc.batchUpdate("DROP PROCEDURE IF EXISTS ticket_fence", procedure);
        }
    }

    private static boolean isMariaDbServer(JdbcTemplate jdbc) {
        return jdbc.queryForObject("SELECT version()", String.class).contains("MariaDB");
    }

    private static Map<String, Object> timeouts(JdbcTemplate jdbc) {
        String idle = isMariaDbServer(jdbc) ? "idle_transaction_timeout" : "wait_timeout";
        return jdbc.queryForMap("SELECT @@%s AS %1$s, @@net_read_timeout AS net_read_timeout, @@net_write_timeout AS net_write_timeout"
                .formatted(idle));
    }

    /** The pool has one connection, so that each statement sees what the one before has left on it. */
    @Nested
    @DisabledIf("starter.Database#isPostgreSQL")
    @TestPropertySource(properties = "spring.datasource.hikari.maximum-pool-size=1")
    class Timeouts {
        @Autowired
        TransactionFence ownFence;
        @Autowired
        JdbcTemplate ownJdbc;
        @Autowired
        TransactionTemplate transactions;

        @Test
        void areLowInAFencedTransactionAndRestoredHoweverItEnds() {
            Held stale = staleGrant();
            ownJdbc.execute("SET SESSION net_read_timeout = 7, net_write_timeout = 77");
            Map<String, Object> before = timeouts(ownJdbc);
            for (boolean rollBack : List.of(false, true)) {
                transactions.executeWithoutResult(status -> {
                    holding(KEY, ownFence::claim);
                    holding(KEY + "/other", ownFence::claim);
                    assertThat(timeouts(ownJdbc).values()).map(String::valueOf).containsExactly("10", "7", "10");
                    if (rollBack) {
                        status.setRollbackOnly();
                    }
                });
                assertThat(timeouts(ownJdbc)).isEqualTo(before);
            }
            assertThatThrownBy(() -> transactions.executeWithoutResult(status -> ownFence.claim(stale)))
                    .isInstanceOf(FencedOffException.class);
            assertThat(timeouts(ownJdbc)).isEqualTo(before);
        }
    }

    @Nested
    @DisabledIf("starter.Database#isPostgreSQL")
    @TestPropertySource(properties =
            "spring.jpa.properties.hibernate.connection.handling_mode=DELAYED_ACQUISITION_AND_RELEASE_AFTER_TRANSACTION")
    class TimeoutsIfHibernateReleasesAtTheCommit extends Timeouts {
    }
}
