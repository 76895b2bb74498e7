package ticketlock.spring;

import java.util.Map;
import java.util.WeakHashMap;
import ticketlock.Held;

/** Knows for each lock that this thread holds whether the latest transaction that has ended under it was committed. */
final class Commits {
    /** The keys are weak, because the last unlock may go through the client's own Lock, which knows nothing of this class. */
    private static final ThreadLocal<Map<Held, Boolean>> OF_THREAD = ThreadLocal.withInitial(WeakHashMap::new);

    private Commits() {
    }

    static void follow(Held held) {
        OF_THREAD.get().putIfAbsent(held, false);
    }

    static void recordEnd(boolean committed) {
        OF_THREAD.get().replaceAll((held, earlier) -> committed);
    }

    static boolean happenedUnder(Held held) {
        return OF_THREAD.get().getOrDefault(held, false);
    }

    static void forget(Held held) {
        OF_THREAD.get().remove(held);
    }
}
