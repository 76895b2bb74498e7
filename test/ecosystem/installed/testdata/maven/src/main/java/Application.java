import java.time.Duration;
import java.util.List;
import ticketlock.Client;
import ticketlock.LockRequest;
import ticketlock.Receipt;
import ticketlock.shedlock.TicketLockProvider;

/** Holds a lock until its standard input ends. It fails if that is lost, or a lock from a pool, or one with a holder ID. */
public class Application {
    private static final List<String> DEVICES = List.of("device 0", "device 1", "device 2");
    private static final Duration LEASE = Duration.ofSeconds(10);
    private static final Duration JOB_LEASE = Duration.ofMinutes(10);

    public static void main(String[] args) throws Exception {
        Class.forName("ticketlock.test.LockServer");
        String key = TicketLockProvider.keyFor("installed");
        try (var client = Client.fromEnvironment()) {
            LockRequest forJob = client.pool(DEVICES).lease(JOB_LEASE);
            Receipt first = forJob.acquireAs("job");
            expect(DEVICES.subList(0, 1), first.names());
            try (var others = client.lock(DEVICES).take(2).lease(LEASE).acquire();
                    var held = client.lock(key).lease(LEASE).acquire()) {
                expect(DEVICES.subList(1, 3), others.names());
                System.out.println("holding " + held.token());
                System.in.readAllBytes();
            }
            Receipt again = forJob.acquireAs("job");
            expect(first.names(), again.names());
            expect(true, again.enteredAgain());
            expect(again.token(), client.renewAs("job", DEVICES, JOB_LEASE).token());
            expect(true, client.releaseAs("job", DEVICES));
        }
    }

    private static void expect(Object wanted, Object got) {
        if (!wanted.equals(got)) {
            throw new AssertionError("got " + got + ", want " + wanted);
        }
    }
}
