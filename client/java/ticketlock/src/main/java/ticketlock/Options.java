package ticketlock;

/** The settings of a {@link LockRequest}, which never changes them once it has them. Times are in nanoseconds. */
final class Options {
    static final long UNSET = -1;

    final Keys keys;
    long lease = 30 * Limits.SECOND;
    long wait = UNSET;
    long atLeast;
    /** 0 stands for a shared lock. */
    int limit = 1;
    byte[] note = {};
    boolean automatic = true;
    boolean interrupts;

    Options(Keys keys) {
        this.keys = keys;
    }

    Options(Options other) {
        keys = other.keys;
        lease = other.lease;
        wait = other.wait;
        atLeast = other.atLeast;
        limit = other.limit;
        note = other.note;
        automatic = other.automatic;
        interrupts = other.interrupts;
    }
}
