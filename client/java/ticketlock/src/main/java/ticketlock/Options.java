package ticketlock;

/** The settings of a {@link LockRequest}, which never changes them once it has them. Times are in nanoseconds. */
final class Options {
    static final long UNSET = -1;
    static final long DEFAULT_LEASE = 30 * Limits.SECOND;
    private static final int DEFAULT_STOPS_PER_LEASE = 6;
    private static final long DEFAULT_STOP_BEFORE_MAX = 10 * Limits.SECOND;

    final Keys keys;
    long lease = DEFAULT_LEASE;
    boolean choseLease;
    long wait = UNSET;
    long atLeast;
    // At most one of these two is above 0.
    long stopBefore;
    double stopBeforeFraction;
    boolean choseStop;
    /** 0 stands for a shared lock. */
    int limit = 1;
    /** How many of the keys to lock, or 0 if they are no pool. */
    int take;
    /** It is null except in a call of acquireAs. */
    byte[] holderId;
    byte[] note;
    boolean choseNote;
    boolean automatic = true;
    boolean interrupts;
    /** Whether the lock is a view's, so that the client sees where its work begins and ends. */
    boolean ofView;
    /** Whether the application gets the Held. A view keeps it until it is asked for. */
    boolean exposed = true;

    Options(Keys keys, byte[] note) {
        this.keys = keys;
        this.note = note;
    }

    Options(Options other) {
        this(other, other.keys);
    }

    /** Copies the options for other keys, such as those that a pool has granted. */
    Options(Options other, Keys keys) {
        this.keys = keys;
        lease = other.lease;
        choseLease = other.choseLease;
        wait = other.wait;
        atLeast = other.atLeast;
        stopBefore = other.stopBefore;
        stopBeforeFraction = other.stopBeforeFraction;
        choseStop = other.choseStop;
        limit = other.limit;
        take = other.take;
        holderId = other.holderId;
        note = other.note;
        choseNote = other.choseNote;
        automatic = other.automatic;
        interrupts = other.interrupts;
        ofView = other.ofView;
        exposed = other.exposed;
    }

    boolean stopsByDefault() {
        return automatic && !choseStop;
    }

    /** Returns how long before the end of a lease of this length the work is told to stop. */
    long stopBefore(long length) {
        if (stopsByDefault()) {
            return Math.min(length / DEFAULT_STOPS_PER_LEASE, DEFAULT_STOP_BEFORE_MAX);
        }
        return stopBefore + (long) (length * stopBeforeFraction);
    }

    /** See Request.lowestLimit. Only a default lease that renews itself follows the limit, since no caller counts on its length. */
    long lowestLimit() {
        return automatic && !choseLease ? Math.max(Limits.LEASE_MIN, 2 * stopBefore) : 0;
    }

    /** Checks what depends on several options, which may be set in any order. */
    void check() {
        if (take > 0 && limit != 1) {
            throw new IllegalArgumentException("a pool cannot be combined with shared() or limit(): each of its keys has one holder");
        }
        // A renewal is due within a third of the lease, and needs time for its answer.
        if (automatic ? stopBefore > lease / 2 : stopBefore >= lease) {
            throw new IllegalArgumentException("stopBefore must be " + (automatic ? "at most half of" : "shorter than") + " the lease of "
                    + Clock.describe(lease / Limits.MILLISECOND) + ", but is " + Clock.describe(stopBefore / Limits.MILLISECOND));
        }
    }

    /** Is like check, for an acquire with a holder ID. */
    void checkForHolder() {
        if (!choseLease) {
            throw new IllegalArgumentException("acquireAs needs lease(), because nothing renews a lock with a holder ID");
        }
        if (atLeast > 0 || stopBefore > 0 || stopBeforeFraction > 0 || interrupts || !automatic) {
            throw new IllegalArgumentException("atLeast, stopBefore, interruptOnLoss and renewOnlyOnRequest need a Held, and acquireAs"
                    + " returns only a Receipt");
        }
        check();
    }
}
