package minimal;

import java.util.function.Consumer;
import java.util.stream.Stream;
import org.springframework.boot.SpringApplication;
import org.springframework.boot.autoconfigure.EnableAutoConfiguration;
import org.springframework.context.ApplicationContext;
import org.springframework.transaction.support.TransactionTemplate;
import ticketlock.spring.CurrentLock;
import ticketlock.spring.TicketLock;
import ticketlock.spring.TransactionFence;

/**
 * Also runs without JPA, or without any database library. It tries claim() and then fence(), and prints what it could do and which optional
 * beans it has.
 */
@EnableAutoConfiguration
public class Minimal {
    public static void main(String[] arguments) {
        try (var context = SpringApplication.run(Minimal.class, arguments)) {
            var optional = Stream.of("Fence", "Registry", "Provider", "Metrics", "HealthIndicator").map(name -> "ticketlock" + name);
            Minimal minimal = context.getBean(Minimal.class);
            // Method references would link TransactionFence, which fails without a database library.
            System.out.println("with claim(): " + minimal.work(context, fence -> fence.claim()));
            System.out.println("with fence(): " + minimal.work(context, fence -> fence.fence()));
            System.out.println("beans: " + optional.filter(context::containsBean).toList());
        }
    }

    @TicketLock(key = "'minimal'")
    public String work(ApplicationContext context, Consumer<TransactionFence> call) {
        CurrentLock.held().check();
        if (!context.containsBean("ticketlockFence")) {
            return "locked";
        }
        context.getBean(TransactionTemplate.class).executeWithoutResult(status -> call.accept(context.getBean(TransactionFence.class)));
        return "locked and fenced";
    }
}
