package ticketlock;

/** The server lacks a feature that the call needs. The message says how to get it. The call had no effect. */
public final class ServerTooOldException extends LockException {
    private static final long serialVersionUID = 1L;

    ServerTooOldException(String feature, Request.Kind kind) {
        super(feature + " needs a newer server: install ticketd " + (kind == Request.Kind.INSPECT ? "1.3.0" : "1.2.0")
                + " or later, then run `ticket upgrade`", null);
    }
}
