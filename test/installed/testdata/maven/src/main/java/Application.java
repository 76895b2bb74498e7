import java.time.Duration;
import ticketlock.Client;
import ticketlock.shedlock.TicketLockProvider;

/** Holds a lock until its standard input ends. It fails if the lock is lost. */
public class Application {
    public static void main(String[] args) throws Exception {
        Class.forName("ticketlock.test.LockServer");
        String key = TicketLockProvider.keyFor("installed");
        try (var client = Client.fromEnvironment();
                var held = client.lock(key).lease(Duration.ofSeconds(10)).acquire()) {
            System.out.println("holding " + held.token());
            System.in.readAllBytes();
        }
    }
}
