package starter;

import static org.assertj.core.api.Assertions.assertThat;
import static org.assertj.core.api.Assertions.assertThatThrownBy;

import org.apache.ibatis.annotations.Select;
import org.apache.ibatis.annotations.Update;
import org.apache.ibatis.mapping.Environment;
import org.apache.ibatis.session.Configuration;
import org.apache.ibatis.session.SqlSessionFactoryBuilder;
import org.jooq.DSLContext;
import org.jooq.Field;
import org.jooq.SQLDialect;
import org.jooq.impl.DSL;
import org.junit.jupiter.api.BeforeEach;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.EnumSource;
import org.mybatis.spring.SqlSessionTemplate;
import org.mybatis.spring.transaction.SpringManagedTransactionFactory;
import org.springframework.jdbc.datasource.TransactionAwareDataSourceProxy;
import org.springframework.jdbc.support.JdbcTransactionManager;
import org.springframework.transaction.TransactionDefinition;
import org.springframework.transaction.support.TransactionTemplate;
import ticketlock.FencedOffException;
import ticketlock.spring.CurrentLock;

/** The claim in transactions without JPA. The libraries are joined to Spring's transactions as their starters would join them. */
class SqlLibrariesTest extends WithDatabase {
    private static final int INCREMENTS = 40;

    private TransactionTemplate transactions;
    private DSLContext jooq;
    private SqlSessionTemplate myBatis;

    enum Library { JDBC_TEMPLATE, JOOQ, MYBATIS }

    interface CounterMapper {
        @Select("SELECT total FROM counter WHERE name = 'c'")
        long total();

        @Update("UPDATE counter SET total = #{total} WHERE name = 'c'")
        void setTotal(long total);
    }

    @BeforeEach
    void setUpLibraries() {
        transactions = new TransactionTemplate(new JdbcTransactionManager(jdbc.getDataSource()));
        transactions.setIsolationLevel(TransactionDefinition.ISOLATION_READ_COMMITTED);
        jooq = DSL.using(new TransactionAwareDataSourceProxy(jdbc.getDataSource()),
                Database.isPostgreSQL() ? SQLDialect.POSTGRES : SQLDialect.MARIADB);
        var configuration = new Configuration(new Environment("test", new SpringManagedTransactionFactory(), jdbc.getDataSource()));
        configuration.addMapper(CounterMapper.class);
        myBatis = new SqlSessionTemplate(new SqlSessionFactoryBuilder().build(configuration));
    }

    private CounterMapper mapper() {
        return myBatis.getMapper(CounterMapper.class);
    }

    /** Reads and writes in two statements, so that only the lock prevents a lost update. */
    private void increment(Library library) {
        switch (library) {
            case JDBC_TEMPLATE -> jdbc.update("UPDATE counter SET total = ? WHERE name = 'c'", total() + 1);
            case JOOQ -> {
                Field<Long> total = DSL.field("total", Long.class);
                long before = jooq.select(total).from("counter").where("name = 'c'").fetchSingle(total);
                jooq.update(DSL.table("counter")).set(total, before + 1).where("name = 'c'").execute();
            }
            case MYBATIS -> mapper().setTotal(mapper().total() + 1);
            default -> throw new AssertionError(library);
        }
    }

    private void transaction(Runnable work) {
        transactions.executeWithoutResult(status -> work.run());
    }

    private void lockAndIncrement(Library library) {
        in.lock(KEY, () -> transaction(() -> {
            fence.claim();
            increment(library);
        }));
    }

    @ParameterizedTest
    @EnumSource
    void concurrentHoldersLoseNothing(Library library) throws Exception {
        concurrently(INCREMENTS, () -> lockAndIncrement(library));
        assertThat(total()).isEqualTo(INCREMENTS);
    }

    /** The first write shows that the library works in the transaction that is refused. */
    @ParameterizedTest
    @EnumSource
    void aFormerHolderCommitsNothing(Library library) {
        assertThatThrownBy(() -> in.lock(KEY, () -> transaction(() -> {
            takeAway(CurrentLock.held());
            elsewhere(() -> lockAndIncrement(library));
            increment(library);
            fence.claim();
        }))).isInstanceOf(FencedOffException.class);
        assertThat(total()).isOne();
    }

    private void incrementAfterAnEarlierRead(Runnable afterTheClaim) {
        transaction(() -> {
            mapper().total();
            elsewhere(() -> lockAndIncrement(Library.MYBATIS));
            in.lock(KEY, () -> {
                fence.claim();
                afterTheClaim.run();
                increment(Library.MYBATIS);
            });
        });
    }

    @Test
    void myBatisLosesAnUpdateIfItsCacheHasAnEarlierRead() {
        incrementAfterAnEarlierRead(WithDatabase::nothing);
        assertThat(total()).isOne();
    }

    @Test
    void myBatisLosesNothingIfItsCacheIsClearedAfterTheClaim() {
        incrementAfterAnEarlierRead(myBatis::clearCache);
        assertThat(total()).isEqualTo(2);
    }
}
