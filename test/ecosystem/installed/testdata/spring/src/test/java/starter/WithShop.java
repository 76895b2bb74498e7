package starter;

import example.shop.Refunds;
import example.shop.Shop.Cart;
import example.shop.Shop.Line;
import example.shop.Shop.Refund;
import java.util.List;
import java.util.stream.Stream;
import org.hibernate.Hibernate;
import org.hibernate.SessionFactory;
import org.hibernate.stat.Statistics;
import org.junit.jupiter.api.BeforeEach;
import org.springframework.beans.factory.annotation.Autowired;
import org.springframework.core.io.ClassPathResource;
import org.springframework.jdbc.datasource.init.ResourceDatabasePopulator;

/** The base of the tests that use the entities of the shop. Each begins with the rows of shop.sql. */
abstract class WithShop extends WithDatabase {
    @Autowired
    Refunds refunds;

    @BeforeEach
    void resetShop() {
        new ResourceDatabasePopulator(new ClassPathResource("shop.sql")).execute(jdbc.getDataSource());
    }

    void rival(String... statements) {
        elsewhere(() -> jdbc.batchUpdate(statements));
    }

    long number(String query) {
        return jdbc.queryForObject(query, Long.class);
    }

    List<String> texts(String query) {
        return jdbc.queryForList(query + " ORDER BY 1", String.class);
    }

    Refund refund() {
        return entities.find(Refund.class, 1L);
    }

    Cart wholeCart() {
        Cart cart = entities.find(Cart.class, 1L);
        Stream.of(cart.items, cart.stops, cart.prices, cart.refunds, cart.lines, cart.address.phones).forEach(Hibernate::initialize);
        return cart;
    }

    Line newLine(long id, Cart cart) {
        Line line = new Line();
        line.id = id;
        line.cart = cart;
        return line;
    }

    /** Returns Hibernate's counters, which begin at zero now. */
    Statistics statistics() {
        Statistics statistics = factory.unwrap(SessionFactory.class).getStatistics();
        statistics.setStatisticsEnabled(true);
        statistics.clear();
        return statistics;
    }
}
