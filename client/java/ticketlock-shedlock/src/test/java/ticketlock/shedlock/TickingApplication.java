package ticketlock.shedlock;

import net.javacrumbs.shedlock.core.LockProvider;
import net.javacrumbs.shedlock.spring.annotation.EnableSchedulerLock;
import net.javacrumbs.shedlock.spring.annotation.SchedulerLock;
import org.springframework.context.annotation.AnnotationConfigApplicationContext;
import org.springframework.context.annotation.Bean;
import org.springframework.context.annotation.Configuration;
import org.springframework.scheduling.annotation.EnableScheduling;
import org.springframework.scheduling.annotation.Scheduled;

/** A Spring application with a job every two seconds. test/ecosystem/shedlock runs two of them. */
@Configuration
@EnableScheduling
@EnableSchedulerLock(defaultLockAtMostFor = "10m")
class TickingApplication {
    private static final long PERIOD_MILLIS = 2000;

    public static void main(String[] args) {
        new AnnotationConfigApplicationContext(TickingApplication.class).registerShutdownHook();
        System.out.println("started");
    }

    @Bean
    LockProvider lockProvider() {
        return TicketLockProvider.fromEnvironment();
    }

    @Bean
    Job job() {
        return new Job();
    }

    @Bean
    Ticker ticker(Job job) {
        return new Ticker(job);
    }

    /** Reads the clock before the lock is asked for. A job that starts late could not tell its tick. */
    record Ticker(Job job) {
        @Scheduled(cron = "*/2 * * * * *")
        void fire() {
            // A scheduler may fire a moment early.
            long tick = (System.currentTimeMillis() + PERIOD_MILLIS / 20) / PERIOD_MILLIS;
            try {
                job.run(tick);
            } finally {
                System.out.println("tried " + tick);
            }
        }
    }

    static class Job {
        @SchedulerLock(name = "every two seconds", lockAtMostFor = "1800ms", lockAtLeastFor = "1500ms")
        public void run(long tick) {
            System.out.println("ran " + tick + " with " + JobLock.current().token());
        }
    }
}
