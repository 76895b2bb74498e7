package older;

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

/** Loads an entity, changes its row behind Hibernate's back, and then claims and refreshes as docs/SPRING.md says. */
@EnableAutoConfiguration
public class Shop {
    @PersistenceContext private EntityManager entities;
    @Autowired private JdbcTemplate jdbc;
    @Autowired private TransactionTemplate transactions;
    @Autowired private TransactionFence fence;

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
            Refund refund = entities.find(Refund.class, 1L);
            jdbc.update("UPDATE refund SET version = 1, amount = 20");
            fence.claim();
            System.out.println("after claim(): " + refund.amount);
            entities.flush();
            entities.refresh(refund);
            System.out.println("after the refresh: " + refund.amount);
            refund.amount++;
        });
    }
}
