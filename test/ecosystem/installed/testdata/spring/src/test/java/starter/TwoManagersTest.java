package starter;

import static org.assertj.core.api.Assertions.assertThat;
import static org.assertj.core.api.Assertions.assertThatThrownBy;

import java.util.ArrayList;
import java.util.List;
import java.util.concurrent.locks.Lock;
import java.util.function.BiConsumer;
import java.util.function.Consumer;
import javax.sql.DataSource;
import org.junit.jupiter.api.Test;
import org.springframework.context.ApplicationContext;
import org.springframework.context.annotation.Bean;
import org.springframework.context.annotation.Primary;
import org.springframework.jdbc.datasource.ConnectionHolder;
import org.springframework.jdbc.datasource.DriverManagerDataSource;
import org.springframework.jdbc.support.JdbcTransactionManager;
import org.springframework.jdbc.support.JdbcUtils;
import org.springframework.transaction.IllegalTransactionStateException;
import org.springframework.transaction.annotation.EnableTransactionManagement;
import org.springframework.transaction.annotation.Propagation;
import org.springframework.transaction.annotation.Transactional;
import org.springframework.transaction.support.TransactionSynchronizationManager;
import ticketlock.Held;
import ticketlock.LockLostException;
import ticketlock.spring.CurrentLock;
import ticketlock.spring.TicketLock;
import ticketlock.spring.TicketLockRegistry;
import ticketlock.spring.TransactionFence;

/** A transaction of one manager inside one of another. The thread can write to both. */
class TwoManagersTest extends WithServer {
    private static final String KEY = "two-managers";

    @EnableTransactionManagement
    static class Managers {
        @Bean
        @Primary
        JdbcTransactionManager orders() {
            return new JdbcTransactionManager(newDataSource());
        }

        @Bean
        JdbcTransactionManager audit() {
            return new JdbcTransactionManager(newDataSource());
        }

        private static DataSource newDataSource() {
            return new DriverManagerDataSource(System.getenv("SPRING_DATASOURCE_URL"), System.getenv("SPRING_DATASOURCE_USERNAME"),
                    System.getenv("SPRING_DATASOURCE_PASSWORD"));
        }
    }

    static class Scopes {
        @Transactional
        public void orders(Runnable work) {
            work.run();
        }

        @Transactional(propagation = Propagation.REQUIRES_NEW)
        public void newOrders(Runnable work) {
            work.run();
        }

        @Transactional("audit")
        public void audit(Runnable work) {
            work.run();
        }

        @TicketLock(key = "'" + KEY + "'")
        @Transactional
        public void lockForOrders(Runnable work) {
            work.run();
        }

        @TicketLock(key = "'" + KEY + "'")
        @Transactional("audit")
        public void lockForAudit() {
        }

        @TicketLock(key = "'" + KEY + "'")
        public void lock() {
        }
    }

    private static void withScopes(BiConsumer<Scopes, ApplicationContext> test) {
        starter().withUserConfiguration(Managers.class).withBean(Scopes.class)
                .run(context -> test.accept(context.getBean(Scopes.class), context));
        assertThat(isHeld(KEY)).isFalse();
    }

    @Test
    void aLockOutlastsEveryTransactionThatItsWorkMayHaveJoined() {
        withScopes((in, context) -> {
            Lock lock = context.getBean(TicketLockRegistry.class).obtain(KEY);
            List<Runnable> calls = List.of(() -> in.lockForOrders(WithDatabase::nothing), in::lock, () -> {
                lock.lock();
                lock.unlock();
            });
            for (Runnable call : calls) {
                in.orders(() -> {
                    in.audit(call);
                    assertThat(isHeld(KEY)).isTrue();
                    in.audit(call);
                    assertThatThrownBy(() -> in.newOrders(call)).isInstanceOf(IllegalTransactionStateException.class);
                });
                assertThat(isHeld(KEY)).isFalse();
            }
        });
    }

    @Test
    void aLockDoesNotWaitForATransactionThatItsWorkHasNotJoined() {
        withScopes((in, context) -> in.orders(() -> {
            in.audit(in::lockForAudit);
            assertThat(isHeld(KEY)).isFalse();
            in.newOrders(() -> in.audit(in::lock));
            assertThat(isHeld(KEY)).isFalse();
        }));
    }

    @Test
    void aTransactionThatWasAbandonedKeepsNoLock() {
        withScopes((in, context) -> WithDatabase.elsewhere(() -> {
            var orders = context.getBean("orders", JdbcTransactionManager.class);
            orders.getTransaction(null);
            var holder = (ConnectionHolder) TransactionSynchronizationManager.unbindResource(orders.getDataSource());
            JdbcUtils.closeConnection(holder.getConnection());
            TransactionSynchronizationManager.clear();
            in.lock();
        }));
    }

    @Test
    void aLossBetweenTheTwoCommitsRollsTheOuterBackUnlessThatIsFenced() {
        withScopes((in, context) -> {
            Consumer<Runnable> lose = work -> in.orders(() -> {
                List<Held> held = new ArrayList<>();
                in.audit(() -> in.lockForOrders(() -> {
                    work.run();
                    held.add(CurrentLock.held());
                }));
                takeAway(held.get(0));
            });
            assertThatThrownBy(() -> lose.accept(WithDatabase::nothing)).isExactlyInstanceOf(LockLostException.class);
            lose.accept(new TransactionFence(context.getBean("orders", JdbcTransactionManager.class).getDataSource())::claim);
        });
    }
}
