package ticketlock;

/** What a server has offered in its handshake. Each level includes those before it. */
enum Features {
    /** One key, one holder, and whole seconds. */
    BASIC(Limits.SECOND, 0xFFFF * Limits.SECOND),
    /** Limits, key sets, notes, milliseconds, withdrawal, and retries that replace earlier tries. */
    EXTENDED(Limits.MILLISECOND, Limits.LEASE_MAX - Limits.MILLISECOND),
    /** Release later, and refusals that say why. */
    DETAILED(Limits.MILLISECOND, Limits.LEASE_MAX - Limits.MILLISECOND),
    /** Inspect. */
    INSPECTING(Limits.MILLISECOND, Limits.LEASE_MAX - Limits.MILLISECOND),
    /** Pools and holder IDs. */
    JOBS(Limits.MILLISECOND, Limits.LEASE_MAX - Limits.MILLISECOND);

    /** Waits and leases are multiples of this. */
    final long unit;
    final long waitMax;

    Features(long unit, long waitMax) {
        this.unit = unit;
        this.waitMax = waitMax;
    }

    static Features of(String nonce) {
        if (nonce.endsWith(".d.q")) {
            if (!hasLetter(nonce, 'i')) {
                return DETAILED;
            }
            return hasLetter(nonce, 'j') ? JOBS : INSPECTING;
        }
        return nonce.endsWith(".q") ? EXTENDED : BASIC;
    }

    /** Reports whether a nonce of the form RANDOM[.LETTERS][.d][.q] has this among its letters. */
    static boolean hasLetter(String nonce, char letter) {
        return letters(nonce).indexOf(letter) >= 0;
    }

    /** Returns the limit on leases that the nonce announces, or FOREVER. */
    static long maxLease(String nonce) {
        String letters = letters(nonce);
        long millis = 0;
        for (int i = letters.indexOf('m') + 1; i > 0 && i < letters.length() && Character.isDigit(letters.charAt(i)); i++) {
            millis = Math.min(10 * millis + Character.digit(letters.charAt(i), 10), Limits.LEASE_MAX / Limits.MILLISECOND);
        }
        return millis == 0 ? Limits.FOREVER : millis * Limits.MILLISECOND;
    }

    private static String letters(String nonce) {
        String rest = withoutEnding(withoutEnding(nonce, ".q"), ".d");
        int dot = rest.indexOf('.');
        return dot < 0 ? "" : rest.substring(dot + 1);
    }

    private static String withoutEnding(String text, String ending) {
        return text.endsWith(ending) ? text.substring(0, text.length() - ending.length()) : text;
    }

    boolean includes(Features other) {
        return compareTo(other) >= 0;
    }

    /** Returns what the request needs beyond these features, or null if it can be sent. A note is simply left out. */
    String missing(Request request) {
        if (!includes(JOBS) && request.isJobRequest()) {
            return request.holderId == null ? "a pool" : "a holder ID";
        } else if (!includes(INSPECTING) && request.kind == Request.Kind.INSPECT) {
            return "inspecting a key";
        } else if (!includes(DETAILED) && (request.kind == Request.Kind.RELEASE_LATER || request.atLeast > 0)) {
            return "a release after a delay";
        } else if (this != BASIC) {
            return null;
        } else if (request.keys.count() > 1) {
            return "a key set";
        } else if (request.limit != 1) {
            return "a key with several holders";
        } else if (request.kind == Request.Kind.WITHDRAW || request.tries > 0) {
            return "repeating or withdrawing an acquire";
        } else if (request.lease % unit != 0 || request.lease > waitMax) {
            return "a lease of " + Clock.describe(request.lease / Limits.MILLISECOND);
        }
        return request.wait % unit == 0 ? null : "a wait of " + Clock.describe(request.wait / Limits.MILLISECOND);
    }
}
