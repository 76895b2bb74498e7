package ticketlock.spring;

import java.time.Duration;
import java.util.Objects;
import org.springframework.integration.support.locks.LockRegistry;
import ticketlock.Client;

/**
 * Gives Spring Integration locks on the server. They are the same locks as those of {@link TicketLock} and
 * {@link ticketlock.LockRequest#asLock}. The registry keeps nothing, so there is nothing to expire.
 *
 * <p>A lock's {@linkplain ticketlock.LockRequest#stopBefore time to stop} comes when a third of an unconfirmed lease is left, and entering
 * it again then throws. So an elected leader that is cut off steps down before another can be elected, if its heartbeat is shorter.
 * After a forced release, it steps down within a third of the lease and one heartbeat.
 */
public final class TicketLockRegistry implements LockRegistry {
    private final Client client;
    private final Duration lease;

    /** Makes a registry whose locks renew themselves. The lease says how long a dead holder blocks one. */
    public TicketLockRegistry(Client client, Duration lease) {
        this.client = Objects.requireNonNull(client, "client");
        this.lease = lease;
        client.lock("any").lease(lease); // refuses a lease that is out of range now, and not at the first use
    }

    /**
     * Returns the lock whose name is the key's {@code toString()}.
     *
     * @throws IllegalArgumentException if the key is null, a collection, or has no {@code toString()} of its own
     */
    @Override
    public TransactionalLock obtain(Object key) {
        return new TransactionalLock(client.lock(LockNames.of(key)).lease(lease).stopBefore(lease.dividedBy(3)), false, true,
                () -> null);
    }
}
