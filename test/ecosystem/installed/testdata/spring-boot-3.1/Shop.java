package older;

import jakarta.persistence.Embeddable;
import jakarta.persistence.Embedded;
import jakarta.persistence.Entity;
import jakarta.persistence.EntityManager;
import jakarta.persistence.Id;
import jakarta.persistence.PersistenceContext;
import jakarta.persistence.Version;
import org.springframework.beans.factory.annotation.Autowired;
import org.springframework.boot.SpringApplication;
import org.springframework.boot.autoconfigure.EnableAutoConfiguration;
import org.springframework.jdbc.core.JdbcTemplate;
import org.springframework.transaction.support.TransactionTemplate;
import ticketlock.spring.TicketLock;
import ticketlock.spring.TransactionFence;

/** Loads two entities, changes their rows behind Hibernate's back, and prints what it sees after claim() and after fence(). */
@EnableAutoConfiguration
public class Shop {
    @PersistenceContext private EntityManager entities;
    @Autowired private JdbcTemplate jdbc;
    @Autowired private TransactionTemplate transactions;
    @Autowired private TransactionFence fence;

    @Embeddable
    public static class Address {
        String city;
    }

    @Entity(name = "Cart")
    public static class Cart {
        @Id long id;
        @Embedded Address address;
    }

    @Entity(name = "Refund")
    public static class Refund {
        @Id long id;
        @Version long version;
        long amount;
    }

    public static void main(String[] arguments) {
        try (var context = SpringApplication.run(Shop.class, arguments)) {
            context.getBean(Shop.class).work();
        }
    }

    @TicketLock(key = "'shop'")
    public void work() {
        transactions.executeWithoutResult(status -> {
            fence.fence();
            print("with nothing loaded");
            fence.fence();
        });
        transactions.executeWithoutResult(status -> {
            Address kept = entities.find(Cart.class, 1L).address;
            print("at first");
            jdbc.batchUpdate("UPDATE cart SET city = 'new'", "UPDATE refund SET version = 1, amount = 20");
            fence.claim();
            print("after claim()");
            fence.fence();
            print("after fence()");
            System.out.println("the kept address: " + kept.city);
        });
    }

    private void print(String when) {
        System.out.println(when + ": " + entities.find(Cart.class, 1L).address.city + ", " + entities.find(Refund.class, 1L).amount);
    }
}
