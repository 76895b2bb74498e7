package ticketlock.spring;

import java.time.Duration;
import org.apache.commons.logging.LogFactory;
import org.springframework.beans.factory.DisposableBean;
import org.springframework.beans.factory.config.BeanFactoryPostProcessor;
import org.springframework.beans.factory.config.ConfigurableListableBeanFactory;
import ticketlock.Client;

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

    private volatile Client client;

    @Override
    public void postProcessBeanFactory(ConfigurableListableBeanFactory beans) {
    }

    /** Builds the client that this will close. */
    Client build(Client.Builder builder) {
        client = builder.build();
        return client;
    }

    @Override
    public void destroy() {
        if (client == null) { // the application has a client of its own, or has failed to start
            return;
        }
        int left = client.closeAfterUnlocks(UNLOCK_TIME);
        if (left > 0) {
            LogFactory.getLog(ClientCloser.class).warn("the application has stopped while it holds " + left
                    + " lock(s); they are no longer renewed, and end with their leases");
        }
    }
}
