package ticketlock;

import java.lang.ref.Reference;
import java.lang.ref.ReferenceQueue;
import java.lang.ref.WeakReference;
import java.util.ArrayList;
import java.util.Collection;
import java.util.HashMap;
import java.util.LinkedHashMap;
import java.util.List;
import java.util.Map;

/**
 * Warns of two mistakes that would keep a key held in silence: a thread that waits behind its own lock, and a lock that was dropped
 * without being closed. Dropping a fixed lease is no mistake, and lets the client forget it. The loop's mutex guards this class.
 */
final class Misuse {
    private static final long WARN_AFTER = 10 * Limits.SECOND;
    /** Each search visits all locks and calls, so the waiters that fall due within this time share one. */
    private static final long SEARCH_PAUSE = Limits.SECOND;

    /** Is queued when the application can no longer reach a lock. */
    static final class Handle extends WeakReference<Held> {
        private final Lease lease;

        private Handle(Held held, Lease lease, ReferenceQueue<Held> queue) {
            super(held, queue);
            this.lease = lease;
        }
    }

    private final Router router;
    private final Collection<Request> calls;
    private final Alarms.Alarm search;
    /** A Cleaner would need a thread of its own, which would outlast an idle client. */
    private final ReferenceQueue<Held> dropped = new ReferenceQueue<>();

    Misuse(Router router, Collection<Request> calls) {
        this.router = router;
        this.calls = calls;
        search = router.loop.newAlarm(this::findSelfWaits);
    }

    /** The lease must keep the result, because a reference that is itself unreachable is not queued. */
    Handle watch(Held held, Lease lease) {
        return new Handle(held, lease, dropped);
    }

    void findDropped() {
        for (Reference<? extends Held> handle = dropped.poll(); handle != null; handle = dropped.poll()) {
            Lease lease = ((Handle) handle).lease;
            if (!lease.options.automatic) {
                lease.forgetIfLeftToExpire();
            } else if (lease.isRenewed()) {
                router.log.write("the lock on " + lease.keys + " has become unreachable without being closed; it goes on being renewed,"
                        + " because its work may still be running");
            }
        }
    }

    /** Is told of each request that a caller submits. */
    void submitted(Request request) {
        if (request.wait > WARN_AFTER && !router.leases.isEmpty()) {
            request.mayWaitForItself = true;
            search.setNoLaterThan(request.submittedAt + WARN_AFTER);
        }
    }

    /** A thread acquires nothing while it waits. So each lock that it has now has been there all the time, and one look is enough. */
    private void findSelfWaits() {
        long now = router.loop.clock.now();
        Map<Long, Request> dueByThread = new HashMap<>();
        for (Request call : calls) {
            if (call.mayWaitForItself && !call.ended) {
                long dueAt = call.submittedAt + WARN_AFTER;
                if (now < dueAt) {
                    search.setNoLaterThan(Math.max(dueAt, now + SEARCH_PAUSE));
                } else {
                    call.mayWaitForItself = false;
                    dueByThread.put(call.waiter.threadId(), call);
                }
            }
        }
        Map<Request, List<Lease>> ownLocks = new HashMap<>();
        for (Lease lease : router.leases) {
            Request call = dueByThread.get(lease.threadId);
            if (call != null) {
                ownLocks.computeIfAbsent(call, any -> new ArrayList<>()).add(lease);
            }
        }
        ownLocks.forEach(this::warnIfInTheWay);
    }

    private void warnIfInTheWay(Request call, List<Lease> own) {
        Map<String, List<Lease>> inTheWay = new LinkedHashMap<>();
        for (int i = 0; i < call.keys.count(); i++) {
            byte[] key = call.keys.get(i);
            List<Lease> holders = own.stream().filter(lease -> lease.keys.contains(key)).toList();
            boolean hasRoom = hasRoom(call.limit, holders) && holders.stream().allMatch(lease -> hasRoom(lease.options.limit, holders));
            if (!hasRoom) {
                inTheWay.put(call.keys.names().get(i), holders);
            }
        }
        if (call.keys.count() - inTheWay.size() >= call.keysToTake()) { // the acquire of a pool can do without some keys
            return;
        }
        inTheWay.forEach((key, holders) -> {
            if (holders.stream().anyMatch(lease -> !lease.warnedOfSelfWait)) {
                holders.forEach(lease -> lease.warnedOfSelfWait = true);
                router.log.write("the thread " + Quoting.quote(call.waiter.getName()) + " may be waiting for itself: it has waited 10 s"
                        + " for " + Quoting.quote(key) + ", which it has acquired before and not released; locks are not re-entrant");
            }
        });
    }

    private static boolean hasRoom(int limit, List<Lease> holders) {
        return limit == 0 || holders.size() < limit;
    }
}
