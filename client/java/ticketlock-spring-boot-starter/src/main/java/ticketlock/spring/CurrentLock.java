package ticketlock.spring;

import java.util.ArrayList;
import java.util.List;
import ticketlock.Held;

/** Gives a {@link TicketLock} method its lock. */
public final class CurrentLock {
    private static final ThreadLocal<CurrentLock> INNERMOST = new ThreadLocal<>();

    private final Held held;
    /** Of the locked method that has called this one, or null. */
    private final CurrentLock outer = INNERMOST.get();
    private boolean fencedCommit;

    private CurrentLock(Held held) {
        this.held = held;
    }

    /**
     * Returns the grant of the innermost locked method on this thread, to read its token or to check it. Do not close it.
     *
     * @throws IllegalStateException if this thread runs no such method
     */
    public static Held held() {
        return innermost().held;
    }

    /** Returns the grants of all locked methods on this thread, in the order in which they were taken. There is at least one. */
    static List<Held> all() {
        List<Held> all = new ArrayList<>();
        for (CurrentLock call = innermost(); call != null; call = call.outer) {
            all.add(0, call.held);
        }
        return all.stream().distinct().toList();
    }

    private static CurrentLock innermost() {
        CurrentLock call = INNERMOST.get();
        if (call == null) {
            throw new IllegalStateException("this thread runs no @TicketLock method; a call from within the same bean bypasses the"
                    + " annotation");
        }
        return call;
    }

    static CurrentLock enter(Held held) {
        CurrentLock call = new CurrentLock(held);
        INNERMOST.set(call);
        return call;
    }

    void leave() {
        if (outer == null) {
            INNERMOST.remove();
        } else {
            INNERMOST.set(outer);
        }
    }

    /** Tells the methods that run under this grant, if any, that a transaction has passed its fence and is committed. */
    static void recordFencedCommit(Held fenced) {
        for (CurrentLock call = INNERMOST.get(); call != null; call = call.outer) {
            call.fencedCommit |= call.held == fenced;
        }
    }

    boolean hasFencedCommit() {
        return fencedCommit;
    }
}
