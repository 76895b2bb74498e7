package ticketlock;

/** The server lacks a feature that the call needs. The message says how to get it. The call had no effect. */
public final class ServerTooOldException extends LockException {
    private static final long serialVersionUID = 1L;

    ServerTooOldException(String feature, String release) {
        super(feature + " needs a newer server: install ticketd " + release + " or later, then run `ticket upgrade`", null);
    }

    static ServerTooOldException of(String feature, Request request) {
        if (request.isJobRequest()) {
            return new ServerTooOldException(feature, "1.6.0");
        }
        return new ServerTooOldException(feature, request.kind == Request.Kind.INSPECT ? "1.3.0" : "1.2.0");
    }
}
