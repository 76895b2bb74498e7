package ticketlock;

import java.util.HashMap;
import java.util.Map;

/**
 * Knows which locks of one client the current thread has entered through a {@link LockView}. Only the thread refers to its grants. So a
 * name that nobody holds takes no memory, and {@link Misuse} notices a thread that has ended without unlocking.
 */
final class Holds {
    /** One thread's grant of one key. */
    static final class Hold {
        final Held held;
        private int reads;
        private int writes;

        private Hold(Held held) {
            this.held = held;
        }

        int count(boolean shared) {
            return shared ? reads : writes;
        }

        void change(boolean shared, int by) {
            if (shared) {
                reads = Math.addExact(reads, by);
            } else {
                writes = Math.addExact(writes, by);
            }
        }
    }

    private final ThreadLocal<Map<String, Hold>> byKey = new ThreadLocal<>();

    /** Returns null if this thread has not entered the lock. */
    Hold find(String key) {
        Map<String, Hold> holds = byKey.get();
        return holds == null ? null : holds.get(key);
    }

    Hold add(String key, Held held) {
        try {
            if (byKey.get() == null) {
                byKey.set(new HashMap<>());
            }
            Hold hold = new Hold(held);
            byKey.get().put(key, hold);
            return hold;
        } catch (OutOfMemoryError e) { // nobody could unlock the grant, and it would be renewed for good
            held.close();
            throw e;
        }
    }

    void remove(String key) {
        Map<String, Hold> holds = byKey.get();
        holds.remove(key);
        if (holds.isEmpty()) {
            byKey.remove();
        }
    }
}
