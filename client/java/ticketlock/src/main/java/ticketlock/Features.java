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
    INSPECTING(Limits.MILLISECOND, Limits.LEASE_MAX - Limits.MILLISECOND);

    /** Waits and leases are multiples of this. */
    final long unit;
    final long waitMax;

    Features(long unit, long waitMax) {
        this.unit = unit;
        this.waitMax = waitMax;
    }

    static Features of(String nonce) {
        if (nonce.endsWith(".d.q")) {
            return hasLetter(nonce, 'i') ? INSPECTING : DETAILED;
        }
        return nonce.endsWith(".q") ? EXTENDED : BASIC;
    }

    /** Reports whether a nonce of the form RANDOM[.LETTERS][.d][.q] has this among its letters. */
    static boolean hasLetter(String nonce, char letter) {
        String rest = withoutEnding(withoutEnding(nonce, ".q"), ".d");
        int dot = rest.indexOf('.');
        return dot >= 0 && rest.indexOf(letter, dot) >= 0;
    }

    private static String withoutEnding(String text, String ending) {
        return text.endsWith(ending) ? text.substring(0, text.length() - ending.length()) : text;
    }

    boolean includes(Features other) {
        return compareTo(other) >= 0;
    }

    /** Returns what the request needs beyond these features, or null if it can be sent. A note is simply left out. */
    String missing(Request request) {
        if (this != INSPECTING && request.kind == Request.Kind.INSPECT) {
            return "inspecting a key";
        } else if (!includes(DETAILED) && (request.kind == Request.Kind.RELEASE_LATER || request.releasesLater)) {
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
