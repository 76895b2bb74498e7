package starter;

import static org.assertj.core.api.Assertions.assertThat;
import static org.assertj.core.api.Assertions.assertThatThrownBy;

import example.bank.Account;
import example.bank.AccountRepository;
import example.bank.Bank;
import example.bank.Booking;
import example.bank.RefreshingBank;
import jakarta.persistence.OptimisticLockException;
import java.util.List;
import java.util.function.Consumer;
import java.util.function.ObjLongConsumer;
import java.util.stream.Stream;
import org.junit.jupiter.api.BeforeEach;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.Arguments;
import org.junit.jupiter.params.provider.EnumSource;
import org.junit.jupiter.params.provider.MethodSource;
import org.springframework.beans.factory.annotation.Autowired;
import org.springframework.dao.OptimisticLockingFailureException;
import org.springframework.test.context.TestPropertySource;

/** The two examples of docs/SPRING.md with the isolation that it recommends, and what it says happens if its rule is broken. */
@TestPropertySource(properties = "spring.datasource.hikari.transaction-isolation=TRANSACTION_READ_COMMITTED")
class GuideTest extends WithDatabase {
    private static final int REQUESTS = 40;

    @Autowired
    Bank bank;
    @Autowired
    RefreshingBank refreshingBank;
    @Autowired
    AccountRepository accounts;

    /** What a request does. Each shape deposits 2. */
    enum Shape { ONLY_A_DEPOSIT, AN_EARLIER_READ, AN_EARLIER_READ_IN_THE_TRANSACTION, TWO_DEPOSITS_IN_ONE_TRANSACTION }

    /** What a caller does with the account's bookings, before and after a deposit. There is no rival, so each is a correct program. */
    enum Use { ADD_TO_A_KEPT_LIST, REMOVE_FROM_A_KEPT_LIST, CLEAR_A_FILTERED_LIST, ADD_TO_THE_LIST_OF_AFTERWARDS }

    @BeforeEach
    void resetAccount() {
        jdbc.execute("CREATE TABLE IF NOT EXISTS account (name varchar(20) PRIMARY KEY, version bigint, balance bigint)");
        jdbc.execute("CREATE TABLE IF NOT EXISTS booking (id bigint PRIMARY KEY, account_name varchar(20))");
        jdbc.batchUpdate("DELETE FROM booking", "DELETE FROM account");
        accounts.save(new Account("alice", 0));
        jdbc.update("INSERT INTO booking VALUES (1, 'alice'), (2, 'alice')");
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

    private void request(ObjLongConsumer<String> deposit, Shape shape, boolean openInView, Runnable beforeTheLock) {
        Runnable readAndDeposit = () -> {
            alice();
            beforeTheLock.run();
            deposit.accept("alice", 2);
        };
        Runnable work = switch (shape) {
            case ONLY_A_DEPOSIT -> () -> {
                beforeTheLock.run();
                deposit.accept("alice", 2);
            };
            case AN_EARLIER_READ -> readAndDeposit;
            case AN_EARLIER_READ_IN_THE_TRANSACTION -> () -> in.transaction(readAndDeposit);
            case TWO_DEPOSITS_IN_ONE_TRANSACTION -> () -> in.transaction(() -> {
                alice();
                beforeTheLock.run();
                deposit.accept("alice", 1);
                deposit.accept("alice", 1);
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
    void withoutARivalEveryRequestCommits(Shape shape, boolean openInView) {
        request(bank::deposit, shape, openInView, WithDatabase::nothing);
        assertThat(balance()).isEqualTo(2);
    }

    @ParameterizedTest(name = "{0}, open-in-view {1}")
    @MethodSource("requests")
    void aRequestWithAnOutdatedAccountFailsAndLosesNothing(Shape shape, boolean openInView) {
        Runnable request = () -> request(bank::deposit, shape, openInView, this::rivalDeposits100);
        boolean keepsTheAccount = shape == Shape.AN_EARLIER_READ ? openInView : shape != Shape.ONLY_A_DEPOSIT;
        if (keepsTheAccount) {
            assertThatThrownBy(request::run).isInstanceOf(OptimisticLockingFailureException.class);
            assertThat(balance()).isEqualTo(100);
        } else {
            request.run();
            assertThat(balance()).isEqualTo(102);
        }
    }

    @Test
    void concurrentDepositsAllCommitAndLoseNothing() throws Exception {
        concurrently(REQUESTS, () -> bank.deposit("alice", 2));
        assertThat(balance()).isEqualTo(2 * REQUESTS);
    }

    /** Returns the numbers of the bookings that are stored in the end. */
    private List<Long> bookingsAfter(Use use, Runnable deposit) {
        resetAccount();
        in.transaction(() -> {
            Account account = use == Use.CLEAR_A_FILTERED_LIST ? aliceWithHerFirstBooking() : alice();
            List<Booking> kept = account.bookings();
            assertThat(kept).isNotEmpty(); // this loads it
            deposit.run();
            switch (use) {
                case ADD_TO_A_KEPT_LIST -> kept.add(new Booking(3, account));
                case REMOVE_FROM_A_KEPT_LIST -> kept.remove(entities.find(Booking.class, 1L));
                case CLEAR_A_FILTERED_LIST -> account.bookings().clear();
                case ADD_TO_THE_LIST_OF_AFTERWARDS -> account.bookings().add(new Booking(3, account));
                default -> throw new AssertionError(use);
            }
        });
        assertThat(balance()).isEqualTo(2);
        return jdbc.queryForList("SELECT id FROM booking ORDER BY id", Long.class);
    }

    private Account aliceWithHerFirstBooking() {
        return entities.createQuery("SELECT a FROM Account a JOIN FETCH a.bookings b WHERE b.id = 1", Account.class).getSingleResult();
    }

    @ParameterizedTest
    @EnumSource
    void theFirstExampleChangesNothingThatACallerStores(Use use) {
        List<Long> withoutALock = bookingsAfter(use, () -> alice().add(2));
        assertThat(withoutALock).isNotEqualTo(List.of(1L, 2L));
        assertThat(bookingsAfter(use, () -> bank.deposit("alice", 2))).isEqualTo(withoutALock);
    }

    @Test
    void theRefreshReplacesTheCollectionsAsTheGuideSays() {
        Runnable deposit = () -> refreshingBank.deposit("alice", 2);
        assertThat(bookingsAfter(Use.ADD_TO_A_KEPT_LIST, deposit)).containsExactly(1L, 2L);
        assertThat(bookingsAfter(Use.ADD_TO_THE_LIST_OF_AFTERWARDS, deposit)).containsExactly(1L, 2L, 3L);
        assertThat(bookingsAfter(Use.CLEAR_A_FILTERED_LIST, deposit)).isEmpty();
    }

    @ParameterizedTest(name = "{0}, open-in-view {1}")
    @MethodSource("requests")
    void withTheRefreshARequestCommitsBesideARivalsDeposit(Shape shape, boolean openInView) {
        request(refreshingBank::deposit, shape, openInView, this::rivalDeposits100);
        assertThat(balance()).isEqualTo(102);
    }

    @ParameterizedTest(name = "{0}, open-in-view {1}")
    @MethodSource("requests")
    void withTheRefreshConcurrentRequestsAllCommit(Shape shape, boolean openInView) throws Exception {
        concurrently(REQUESTS, () -> request(refreshingBank::deposit, shape, openInView, WithDatabase::nothing));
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
            refreshingBank.deposit("alice", 2);
        })).isInstanceOfAny(OptimisticLockingFailureException.class, OptimisticLockException.class);
        assertThat(balance()).isEqualTo(100);
    }

    @Test
    void theVersionDoesNotCatchADecisionThatWasMadeBeforeTheRefresh() {
        bank.deposit("alice", 100);
        in.transaction(() -> {
            long available = alice().balance();
            elsewhere(() -> bank.deposit("alice", -100));
            refreshingBank.deposit("alice", -available);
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
