package ticketlock.spring;

import ticketlock.LockEvent;

/** An observer among the starter's own beans. This type lets the client's bean find it without loading an optional library. */
interface StarterObserver {
    void observe(LockEvent event);
}
