package job;

import java.io.IOException;
import java.nio.file.Files;
import java.nio.file.Path;
import java.util.concurrent.locks.Lock;
import org.springframework.boot.SpringApplication;
import org.springframework.boot.autoconfigure.ImportAutoConfiguration;
import org.springframework.integration.support.locks.LockRegistry;
import ticketlock.LockLostException;
import ticketlock.UnavailableException;
import ticketlock.spring.TicketLockAutoConfiguration;

/**
 * One replica of a job that must run once. The work knows only Spring's interface, so nothing can tell it to stop. It lasts until the
 * standard input ends, and then creates the file that the argument names.
 */
@ImportAutoConfiguration(TicketLockAutoConfiguration.class)
public class Job {
    public static void main(String[] arguments) throws IOException {
        try (var context = SpringApplication.run(Job.class)) {
            Lock lock = context.getBean(LockRegistry.class).obtain("job");
            System.out.println("ready");
            lockWhenAvailable(lock);
            try {
                runOnce(Path.of(arguments[0]));
            } finally {
                lock.unlock();
            }
        } catch (LockLostException e) {
            System.out.println("lost");
        }
    }

    private static void lockWhenAvailable(Lock lock) {
        while (true) {
            try {
                lock.lock();
                return;
            } catch (UnavailableException e) {
                System.out.println("unavailable");
            }
        }
    }

    private static void runOnce(Path done) throws IOException {
        if (Files.exists(done)) {
            System.out.println("skipped");
            return;
        }
        System.out.println("running");
        System.in.readAllBytes();
        Files.writeString(done, "");
    }
}
