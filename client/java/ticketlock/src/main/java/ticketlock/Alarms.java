package ticketlock;

import java.util.Arrays;
import java.util.function.LongConsumer;

/** All deadlines of a client, in a binary heap. The loop's mutex guards it. A lack of memory can leave an alarm unset, but no more. */
final class Alarms {
    private static final int UNSET = -1;

    /** Is told the time of each alarm that is set. */
    private final LongConsumer onSet;
    private Alarm[] heap = new Alarm[16];
    private int size;
    private long made;
    private long nextRankOfNow = Long.MAX_VALUE / 2;
    /** The time up to which alarms are ringing, or last were. */
    private long ringingUpTo;

    /** Runs something at a time of the monotonic clock. Of two alarms with the same time, the older rings first. */
    final class Alarm {
        private final long number = made++;
        private final Runnable ring;
        private long at;
        private long rank;
        private int index = UNSET;

        Alarm(Runnable ring) {
            this.ring = ring;
        }

        /** Long.MAX_VALUE stands for never. */
        void set(long time) {
            set(time, number);
        }

        private void set(long time, long rankAtThatTime) {
            cancel();
            if (time == Long.MAX_VALUE) {
                return;
            }
            if (size == heap.length) {
                heap = Arrays.copyOf(heap, 2 * size);
            }
            at = time;
            rank = rankAtThatTime;
            place(this, size++);
            onSet.accept(time);
        }

        void setNoLaterThan(long time) {
            if (index == UNSET || time < at) {
                set(time);
            }
        }

        /** Rings in this turn of the loop or the next. It follows the alarms that are due, so that they can share a search or a write. */
        void setNow() {
            if (index == UNSET || rank != nextRankOfNow - 1) {
                set(ringingUpTo, nextRankOfNow++);
            }
        }

        void cancel() {
            if (index != UNSET) {
                Alarm last = heap[--size];
                heap[size] = null;
                if (last != this) {
                    place(last, index);
                }
                index = UNSET;
            }
        }

        private boolean precedes(Alarm other) {
            return at != other.at ? at < other.at : rank < other.rank;
        }
    }

    Alarms(LongConsumer onSet) {
        this.onSet = onSet;
    }

    /** Rings the alarms that are due, and returns the time of the next, or Long.MAX_VALUE if none is set. */
    long ringDue(long now) {
        ringingUpTo = now;
        while (size > 0 && heap[0].at <= now) {
            Alarm due = heap[0];
            due.cancel();
            due.ring.run();
        }
        return size == 0 ? Long.MAX_VALUE : heap[0].at;
    }

    /** Puts an alarm into the heap, starting from a vacant position. */
    private void place(Alarm alarm, int vacant) {
        int at = vacant;
        while (at > 0 && alarm.precedes(heap[(at - 1) / 2])) {
            put(heap[(at - 1) / 2], at);
            at = (at - 1) / 2;
        }
        for (int child = 2 * at + 1; child < size; child = 2 * at + 1) {
            if (child + 1 < size && heap[child + 1].precedes(heap[child])) {
                child++;
            }
            if (alarm.precedes(heap[child])) {
                break;
            }
            put(heap[child], at);
            at = child;
        }
        put(alarm, at);
    }

    private void put(Alarm alarm, int index) {
        heap[index] = alarm;
        alarm.index = index;
    }
}
