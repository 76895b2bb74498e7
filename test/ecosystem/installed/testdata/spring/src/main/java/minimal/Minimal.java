package minimal;

import java.util.stream.Stream;
import org.springframework.boot.SpringApplication;
import org.springframework.boot.autoconfigure.EnableAutoConfiguration;
import org.springframework.context.ApplicationContext;
import org.springframework.transaction.support.TransactionTemplate;
import ticketlock.spring.CurrentLock;
import ticketlock.spring.TicketLock;
import ticketlock.spring.TransactionFence;

/** Also runs without JPA, or without any database library. It prints what it could do, and which optional beans it has. */
@EnableAutoConfiguration
public class Minimal {
    public static void main(String[] arguments) {
        try (var context = SpringApplication.run(Minimal.class, arguments)) {
            var optional = Stream.of("Fence", "Registry", "Provider", "Metrics", "HealthIndicator").map(name -> "ticketlock" + name);
            System.out.println("with claim(): " + context.getBean(Minimal.class).work(context));
            System.out.println("beans: " + optional.filter(context::containsBean).toList());
        }
    }

    @TicketLock(key = "'minimal'")
    public String work(ApplicationContext context) {
        CurrentLock.held().check();
        if (!context.containsBean("ticketlockFence")) {
            return "locked";
        }
        context.getBean(TransactionTemplate.class).executeWithoutResult(status -> context.getBean(TransactionFence.class).claim());
        return "locked and fenced";
    }
}
