package example;

import java.util.concurrent.locks.Lock;
import java.util.function.Consumer;
import org.springframework.stereotype.Service;
import org.springframework.transaction.annotation.Transactional;
import org.springframework.transaction.support.TransactionSynchronization;
import org.springframework.transaction.support.TransactionSynchronizationManager;
import ticketlock.Client;
import ticketlock.spring.TicketLock;
import ticketlock.spring.TransactionFence;

/** Adds 1 to a counter in several ways. Each tells the caller which point it has reached. */
@Service
public class Increments {
    private final Counters counters;
    private final TransactionFence fence;
    private final Client client = Client.fromEnvironment();

    Increments(Counters counters, TransactionFence fence) {
        this.counters = counters;
        this.fence = fence;
    }

    @TicketLock(key = "'counter/' + #name")
    @Transactional
    public void fenced(String name, Consumer<String> reached) {
        reached.accept("locked");
        fence.claim();
        increment(name, reached);
    }

    @TicketLock(key = "'counter/' + #name")
    @Transactional
    public void unfenced(String name, Consumer<String> reached) {
        increment(name, reached);
    }

    /** A client that is not the starter's knows nothing of transactions, and so has no late release and no check before the commit. */
    public void withPlainLock(String name, Runnable work) {
        Lock lock = client.lock("counter/" + name).asLock();
        lock.lock();
        try {
            work.run();
        } finally {
            lock.unlock();
        }
    }

    @Transactional
    public void increment(String name, Consumer<String> reached) {
        Counter counter = counters.findById(name).orElseThrow();
        reached.accept("read");
        counter.increment();
        TransactionSynchronizationManager.registerSynchronization(new TransactionSynchronization() {
            @Override
            public void afterCommit() {
                reached.accept("committed");
            }
        });
    }
}
