package ticketlock.spring;

import java.time.Duration;
import java.util.concurrent.locks.Condition;
import java.util.concurrent.locks.ReentrantLock;
import java.util.function.Consumer;
import org.apache.commons.logging.LogFactory;
import org.springframework.beans.factory.DisposableBean;
import org.springframework.beans.factory.config.BeanFactoryPostProcessor;
import org.springframework.beans.factory.config.ConfigurableListableBeanFactory;
import ticketlock.Client;
import ticketlock.LockEvent;

/**
 * Closes the client after the application's work has ended. Locks that are still held then get 5 s to be released, and otherwise end with
 * their leases.
 *
 * <p>Spring destroys beans in the reverse order of their creation, and nothing tells it that an executor's tasks need the client. This
 * class is a post-processor only because those are created before all ordinary beans, and so are destroyed after them.
 */
final class ClientCloser implements BeanFactoryPostProcessor, DisposableBean {
    /** Spring interrupts some work without waiting for it, such as a leader election. That gets this long to unlock. */
    private static final Duration UNLOCK_TIME = Duration.ofSeconds(5);

    private final ReentrantLock mutex = new ReentrantLock();
    private final Condition lockEnded = mutex.newCondition();
    private int locksHeld;
    private volatile Client client;

    @Override
    public void postProcessBeanFactory(ConfigurableListableBeanFactory beans) {
    }

    /** Builds the client that this will close. */
    Client build(Client.Builder builder, Consumer<LockEvent> observer) {
        client = builder.observer(event -> {
            count(event);
            observer.accept(event);
        }).build();
        return client;
    }

    private void count(LockEvent event) {
        mutex.lock();
        try {
            if (event.outcome() == LockEvent.Outcome.ACQUIRED) {
                locksHeld++;
            } else if (event.kind() == LockEvent.Kind.END) {
                locksHeld--;
                lockEnded.signalAll();
            }
        } finally {
            mutex.unlock();
        }
    }

    @Override
    public void destroy() throws InterruptedException {
        if (client == null) { // the application has a client of its own, or has failed to start
            return;
        }
        try {
            int left = awaitUnlocks();
            if (left > 0) {
                LogFactory.getLog(ClientCloser.class).warn("the application has stopped while it holds " + left
                        + " lock(s); they are no longer renewed, and end with their leases");
            }
        } finally {
            client.close();
        }
    }

    /** Returns how many locks are still held. */
    private int awaitUnlocks() throws InterruptedException {
        mutex.lock();
        try {
            long nanos = UNLOCK_TIME.toNanos();
            while (locksHeld > 0 && nanos > 0) {
                nanos = lockEnded.awaitNanos(nanos);
            }
            return locksHeld;
        } finally {
            mutex.unlock();
        }
    }
}
