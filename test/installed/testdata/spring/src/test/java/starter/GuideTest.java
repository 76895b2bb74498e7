package starter;

import static org.assertj.core.api.Assertions.assertThat;
import static org.assertj.core.api.Assertions.assertThatThrownBy;

import example.bank.Account;
import example.bank.AccountRepository;
import example.bank.Bank;
import jakarta.persistence.OptimisticLockException;
import java.util.function.Consumer;
import java.util.stream.Stream;
import org.junit.jupiter.api.BeforeEach;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.Arguments;
import org.junit.jupiter.params.provider.MethodSource;
import org.springframework.beans.factory.annotation.Autowired;
import org.springframework.dao.OptimisticLockingFailureException;
import org.springframework.test.context.TestPropertySource;

/** The example of docs/SPRING.md with the isolation that it recommends, and what it says happens if its rule is broken. */
@TestPropertySource(properties = "spring.datasource.hikari.transaction-isolation=TRANSACTION_READ_COMMITTED")
class GuideTest extends WithDatabase {
    private static final int REQUESTS = 40;

    @Autowired
    Bank bank;
    @Autowired
    AccountRepository accounts;

    /** What a request does. Each shape deposits 2. */
    enum Shape { ONLY_A_DEPOSIT, AN_EARLIER_READ, AN_EARLIER_READ_IN_THE_TRANSACTION, TWO_DEPOSITS_IN_ONE_TRANSACTION }

    @BeforeEach
    void resetAccount() {
        jdbc.execute("CREATE TABLE IF NOT EXISTS account (name varchar(20) PRIMARY KEY, version bigint, balance bigint)");
        jdbc.update("DELETE FROM account");
        accounts.save(new Account("alice", 0));
    }

    private long balance() {
        return jdbc.queryForObject("SELECT balance FROM account", Long.class);
    }

    private Account alice() {
        return accounts.findById("alice").orElseThrow();
    }

    private void rivalDeposits100() {
        elsewhere(() -> bank.deposit("alice", 100));
    }

    static Stream<Arguments> requests() {
        return Stream.of(Shape.values()).flatMap(shape -> Stream.of(Arguments.of(shape, true), Arguments.of(shape, false)));
    }

    private void request(Shape shape, boolean openInView, Runnable beforeTheLock) {
        Runnable readAndDeposit = () -> {
            alice();
            beforeTheLock.run();
            bank.deposit("alice", 2);
        };
        Runnable work = switch (shape) {
            case ONLY_A_DEPOSIT -> () -> {
                beforeTheLock.run();
                bank.deposit("alice", 2);
            };
            case AN_EARLIER_READ -> readAndDeposit;
            case AN_EARLIER_READ_IN_THE_TRANSACTION -> () -> in.transaction(readAndDeposit);
            case TWO_DEPOSITS_IN_ONE_TRANSACTION -> () -> in.transaction(() -> {
                alice();
                beforeTheLock.run();
                bank.deposit("alice", 1);
                bank.deposit("alice", 1);
            });
        };
        if (openInView) {
            inRequest(work);
        } else {
            work.run();
        }
    }

    @ParameterizedTest(name = "{0}, open-in-view {1}")
    @MethodSource("requests")
    void aRivalsDepositJustBeforeTheLockIsKept(Shape shape, boolean openInView) {
        request(shape, openInView, this::rivalDeposits100);
        assertThat(balance()).isEqualTo(102);
    }

    @ParameterizedTest(name = "{0}, open-in-view {1}")
    @MethodSource("requests")
    void concurrentRequestsAllCommitAndLoseNothing(Shape shape, boolean openInView) throws Exception {
        concurrently(REQUESTS, () -> request(shape, openInView, WithDatabase::nothing));
        assertThat(balance()).isEqualTo(2 * REQUESTS);
    }

    /** Breaks the rule: it reads the account before the claim, and does not refresh it. */
    private void withStaleAccount(Consumer<Account> work) {
        in.transaction(() -> {
            alice();
            rivalDeposits100();
            in.lock("account/alice", () -> {
                fence.claim();
                work.accept(alice());
            });
        });
    }

    @Test
    void theVersionCatchesAStaleWrite() {
        assertThatThrownBy(() -> withStaleAccount(account -> account.add(1))).isInstanceOf(OptimisticLockingFailureException.class);
        assertThat(balance()).isEqualTo(100);
    }

    @Test
    void theVersionDoesNotCatchAStaleRead() {
        withStaleAccount(account -> assertThat(account.balance()).isZero());
        assertThat(balance()).isEqualTo(100);
    }

    @Test
    void theVersionCatchesAChangeThatWasMadeBeforeTheRefresh() {
        assertThatThrownBy(() -> in.transaction(() -> {
            alice().add(1);
            rivalDeposits100();
            bank.deposit("alice", 2);
        })).isInstanceOfAny(OptimisticLockingFailureException.class, OptimisticLockException.class);
        assertThat(balance()).isEqualTo(100);
    }

    @Test
    void theVersionDoesNotCatchADecisionThatWasMadeBeforeTheRefresh() {
        bank.deposit("alice", 100);
        in.transaction(() -> {
            long available = alice().balance();
            elsewhere(() -> bank.deposit("alice", -100));
            bank.deposit("alice", -available);
        });
        assertThat(balance()).isEqualTo(-100);
    }

    @Test
    void withoutAVersionTheFlushOfAnEarlierChangeLosesAnUpdate() {
        in.transaction(() -> {
            counter().increment();
            elsewhere(this::fencedIncrement);
            in.lock(KEY, () -> {
                fence.claim();
                entities.flush();
                entities.refresh(counter());
            });
        });
        assertThat(total()).isOne();
    }

    @Test
    void withoutAVersionAStaleWriteLosesAnUpdate() {
        in.transaction(() -> {
            counter();
            elsewhere(this::fencedIncrement);
            fencedIncrement();
        });
        assertThat(total()).isOne();
    }
}
