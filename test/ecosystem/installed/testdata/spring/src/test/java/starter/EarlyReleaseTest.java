package starter;

import static org.assertj.core.api.Assertions.assertThat;
import static org.assertj.core.api.Assertions.assertThatThrownBy;

import java.time.Duration;
import java.util.List;
import java.util.concurrent.locks.Lock;
import java.util.function.Consumer;
import org.junit.jupiter.api.Test;
import org.springframework.beans.factory.annotation.Autowired;
import org.springframework.jdbc.datasource.DataSourceUtils;
import org.springframework.jdbc.support.JdbcTransactionManager;
import org.springframework.transaction.PlatformTransactionManager;
import org.springframework.transaction.support.TransactionTemplate;
import ticketlock.Client;
import ticketlock.Held;
import ticketlock.LockRequest;

/** A lock of the client itself that begins and ends inside a transaction. */
class EarlyReleaseTest extends WithDatabase {
    @Autowired
    Client client;
    @Autowired
    PlatformTransactionManager manager;

    private static void under(LockRequest request, Consumer<Held> work) {
        try (Held held = request.acquire()) {
            work.accept(held);
        } catch (InterruptedException e) {
            throw new AssertionError(e);
        }
    }

    private void locked(Runnable work) {
        under(client.lock(KEY), held -> work.run());
    }

    private void increment() {
        jdbc.update("UPDATE counter SET total = total + 1 WHERE name = 'c'");
    }

    private void assertRolledBack(Runnable transaction) {
        assertThatThrownBy(transaction::run).isInstanceOf(IllegalStateException.class)
                .hasMessageContainingAll(KEY, "released before the commit", "mark it readOnly");
        assertThat(total()).isZero();
    }

    @Test
    void aTransactionThatHasUsedTheDatabaseUnderItIsRolledBack() {
        Runnable asMyBatis = () -> DataSourceUtils.getConnection(jdbc.getDataSource());
        for (Runnable work : List.<Runnable>of(this::increment, () -> counter().increment(), asMyBatis)) {
            assertRolledBack(() -> in.transaction(() -> locked(work)));
        }
        assertRolledBack(() -> in.transaction(() -> beforeCommit(() -> locked(this::increment))));
        assertRolledBack(() -> in.transaction(() -> locked(() -> {
            increment();
            under(client.lock("inner"), held -> { });
        })));
        assertRolledBack(() -> new TransactionTemplate(new JdbcTransactionManager(jdbc.getDataSource()))
                .executeWithoutResult(status -> locked(this::increment)));
        Lock view = client.lock(KEY).asLock();
        assertRolledBack(() -> in.transaction(() -> {
            view.lock();
            in.lock(KEY, this::increment);
            view.unlock();
        }));
    }

    @Test
    void aReaderIsRefusedUntilItIsMarkedReadOnly() {
        var transaction = new TransactionTemplate(manager);
        Runnable reader = () -> transaction.executeWithoutResult(status -> locked(() -> assertThat(total()).isEqualTo(counter().total())));
        assertRolledBack(reader);
        transaction.setReadOnly(true);
        reader.run();
    }

    @Test
    void aCorrectProgramCommits() {
        Duration hour = Duration.ofHours(1);
        List<Runnable> programs = List.of(
                () -> {
                    counter();
                    increment();
                    locked(WithDatabase::nothing); // it guards something else
                    total();
                },
                () -> locked(() -> in.newTransaction(this::increment)),
                () -> under(client.lock(KEY), held -> {
                    fence.claim(held);
                    increment();
                }),
                () -> under(client.lock("throttle/" + System.nanoTime()).atLeast(hour), held -> increment()),
                () -> job("report", this::increment),
                () -> afterCommit(() -> locked(() -> in.newTransaction(this::increment))));
        programs.forEach(in::transaction);
        locked(() -> in.transaction(this::increment));
        assertThat(total()).isEqualTo(programs.size() + 1);
    }
}
