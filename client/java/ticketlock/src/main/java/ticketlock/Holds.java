package ticketlock;

import java.lang.ref.WeakReference;
import java.util.HashMap;
import java.util.Iterator;
import java.util.LinkedHashMap;
import java.util.Map;

/**
 * Knows which locks of one client one thread has entered through a {@link LockView}. Only that thread refers to this object. So a name
 * that nobody holds takes no memory, and {@link Misuse} notices a thread that has ended without unlocking.
 *
 * <p>A program may leave a fixed lease to expire, and never unlock it. When such a lease ends, its hold becomes an expired one, which no
 * longer counts for entering the lock, but still matches a late unlock. The loop makes that change, so the methods are synchronized.
 * None of them may take the loop's mutex.
 */
final class Holds {
    /** For how many keys a thread keeps expired holds. Of older ones it keeps only the number of unlocks that they are owed. */
    static final int EXPIRED_MAX = 64;

    /** The entries under one grant of one key. */
    private static final class Hold {
        final Held held;
        long reads;
        long writes;
        /** It also counts the entries under earlier grants of the key that have expired. */
        boolean merged;

        Hold(Held held) {
            this.held = held;
        }

        long count(boolean shared) {
            return shared ? reads : writes;
        }

        void change(boolean shared, int by) {
            if (shared) {
                reads += by;
            } else {
                writes += by;
            }
        }
    }

    private final Map<String, Hold> current = new HashMap<>();
    /** The oldest comes first. */
    private final Map<String, Hold> expired = new LinkedHashMap<>();
    private long forgottenEntries;

    /** Records the first entry under a new grant. */
    void add(String key, Held held, boolean shared) {
        Hold hold = new Hold(held);
        hold.change(shared, 1);
        synchronized (this) {
            current.put(key, hold);
        }
        if (held.isFixed()) {
            WeakReference<Holds> holds = new WeakReference<>(this);
            long token = held.token();
            held.onEnd(() -> {
                Holds alive = holds.get();
                if (alive != null) {
                    alive.expire(key, token);
                }
            });
        }
    }

    private synchronized void expire(String key, long token) {
        Hold hold = current.get(key);
        if (hold == null || hold.held.token() != token) {
            return;
        }
        Hold earlier = expired.remove(key);
        if (earlier != null) {
            hold.reads += earlier.reads;
            hold.writes += earlier.writes;
            hold.merged = true;
        }
        expired.put(key, hold);
        current.remove(key);
        if (expired.size() > EXPIRED_MAX) {
            Iterator<Hold> byAge = expired.values().iterator();
            Hold oldest = byAge.next();
            forgottenEntries += oldest.reads + oldest.writes;
            byAge.remove();
        }
    }

    /** Returns the grant under which the thread would enter again, or null. */
    synchronized Held currentGrant(String key) {
        Hold hold = current.get(key);
        return hold == null ? null : hold.held;
    }

    synchronized boolean holdsOnlyReadLock(String key) {
        Hold hold = current.get(key);
        return hold != null && hold.writes == 0;
    }

    /** Counts another entry under the current grant. It returns false if that has just expired. */
    synchronized boolean enterAgain(String key, boolean shared) {
        Hold hold = current.get(key);
        if (hold != null) {
            hold.change(shared, 1);
        }
        return hold != null;
    }

    /** Counts the entries under the current grant, or if there is none, those that have expired. */
    synchronized int count(String key, boolean shared) {
        Hold hold = current.getOrDefault(key, expired.get(key));
        return hold == null ? 0 : (int) Math.min(hold.count(shared), Integer.MAX_VALUE);
    }

    /** Returns the grant of the entry that the next unlock would match, or null. */
    synchronized Held latestGrant(String key, boolean shared) {
        Hold hold = withLatestEntry(key, shared).get(key);
        return hold == null || hold.count(shared) == 0 ? null : hold.held;
    }

    private Map<String, Hold> withLatestEntry(String key, boolean shared) {
        Hold hold = current.get(key);
        return hold != null && hold.count(shared) > 0 ? current : expired;
    }

    synchronized boolean hasForgottenEntries() {
        return forgottenEntries > 0;
    }

    /**
     * Takes back the thread's latest entry, which may be a forgotten one. Returns the grant if that must now be closed, and otherwise null.
     *
     * @throws LockLostException if the entry was made under an expired grant that is no longer known
     */
    synchronized Held leave(Keys keys, String key, boolean shared) {
        Map<String, Hold> holds = withLatestEntry(key, shared);
        Hold hold = holds.get(key);
        if (hold == null || hold.count(shared) == 0) {
            forgottenEntries--;
            throw expiry(keys);
        }
        hold.change(shared, -1);
        boolean last = hold.reads == 0 && hold.writes == 0;
        if (last) {
            holds.remove(key);
        }
        if (hold.merged) { // any of its unlocks may be the last one of some grant
            throw expiry(keys);
        }
        return last ? hold.held : null;
    }

    static LockLostException expiry(Keys keys) {
        return new LockLostException(keys, LockLostException.Reason.NOT_RENEWED, null);
    }

    synchronized boolean isEmpty() {
        return current.isEmpty() && expired.isEmpty() && forgottenEntries == 0;
    }
}
