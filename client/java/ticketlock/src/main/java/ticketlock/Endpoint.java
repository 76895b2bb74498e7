package ticketlock;

import java.net.InetSocketAddress;

/** One IP address of one of the client's addresses. A name can stand for several servers. */
final class Endpoint {
    final Address address;
    final InetSocketAddress socketAddress;

    /** Takes new requests, so it is never a retired one. Null if there is none. */
    Connection connection;
    /** The dial in progress, or null. */
    Dial dial;
    long dialTimeout = Limits.DIAL_TIMEOUT;

    /** Counts failed dials and connections since the server last decided a request. */
    private int failures;
    private long failedAt;
    private long backoff;

    Endpoint(Address address, InetSocketAddress socketAddress) {
        this.address = address;
        this.socketAddress = socketAddress;
    }

    void failed(long now) {
        failures++;
        failedAt = now;
        backoff = Limits.backoff(failures);
    }

    void forgetFailures() {
        failures = 0;
        backoff = 0;
        dialTimeout = Limits.DIAL_TIMEOUT;
    }

    /** Returns when the pause after the last failure is over, for somebody who can pause for no longer than pauseMax. */
    long nextDialAt(long pauseMax) {
        return failedAt + Math.min(backoff, pauseMax);
    }
}
