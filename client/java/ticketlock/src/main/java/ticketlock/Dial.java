package ticketlock;

import static java.nio.charset.StandardCharsets.ISO_8859_1;

import java.io.IOException;
import java.net.StandardSocketOptions;
import java.nio.ByteBuffer;
import java.nio.channels.SocketChannel;
import java.util.function.Consumer;
import javax.net.ssl.SSLContext;
import javax.net.ssl.SSLException;

/** Connects to one endpoint and does the handshakes, on a thread of its own. */
final class Dial {
    final Endpoint endpoint;
    final long beganAt;

    // The result, which may be read once the dial has been reported: either failure, or the other four.
    Exception failure;
    Transport transport;
    Features features;
    String secret;
    long salt;

    private final Loop loop;
    private final Credentials credentials;
    private final Consumer<Dial> report;
    private final Loop.Alarm timeout;
    private volatile SocketChannel channel;
    private volatile boolean over;

    /** The caller holds the loop's mutex. Report is called once, under that mutex, unless the dial is cancelled. */
    Dial(Endpoint endpoint, Loop loop, Credentials credentials, Consumer<Dial> report) {
        this.endpoint = endpoint;
        this.loop = loop;
        this.credentials = credentials;
        this.report = report;
        beganAt = loop.clock.now();
        timeout = loop.newAlarm(this::timeOut);
        timeout.set(beganAt + endpoint.dialTimeout);
        try {
            loop.threads.start("dial", this::run);
        } catch (OutOfMemoryError e) { // the process is at its limit on threads, which must not end the loop
            // An alarm reports it, because the caller does not have this dial yet.
            loop.newAlarm(() -> finish(couldNotConnect(e))).setNow();
        }
    }

    /** A JVM that is cold and short of processor time can need longer for every TLS handshake, so the next one gets more time. */
    private void timeOut() {
        String limit = Clock.describe(endpoint.dialTimeout / Limits.MILLISECOND);
        if (channel != null && channel.isConnected()) {
            endpoint.dialTimeout = Math.min(2 * endpoint.dialTimeout, Limits.DIAL_TIMEOUT_MAX);
        }
        finish(new IOException("could not connect to " + endpoint.address.text() + " within " + limit));
    }

    /** Ends the dial without a report. Closing the channel wakes its thread. */
    void cancel() {
        over = true;
        timeout.cancel();
        close();
    }

    private void close() {
        try {
            if (channel != null) {
                channel.close();
            }
        } catch (IOException e) {
            return; // it is closed all the same
        }
    }

    private void finish(Exception error) {
        if (over) {
            return;
        }
        if (error != null) {
            cancel();
        }
        over = true;
        timeout.cancel();
        failure = error;
        report.accept(this);
    }

    private void run() {
        try {
            credentials.reload();
            channel = SocketChannel.open();
            if (over) { // it was cancelled before there was a channel to close
                close();
                return;
            }
            connect();
            loop.runLocked(() -> finish(null));
        } catch (LockException e) {
            loop.runLocked(() -> finish(e));
        } catch (IOException | RuntimeException e) {
            loop.runLocked(() -> finish(couldNotConnect(e)));
        }
    }

    private IOException couldNotConnect(Throwable cause) {
        String detail = cause.getMessage() == null ? cause.toString() : cause.getMessage();
        return new IOException("could not connect to " + endpoint.address.text() + ": " + detail, cause);
    }

    private void connect() throws IOException {
        channel.setOption(StandardSocketOptions.TCP_NODELAY, true);
        channel.connect(endpoint.socketAddress);
        SSLContext tls = credentials.tls();
        transport = tls == null ? new Transport(channel) : secure(tls);
        String nonce = readNonce(transport, endpoint.address);
        features = Features.of(nonce);
        salt = Frames.salt(nonce);
        secret = credentials.secret();
        transport.write(ByteBuffer.wrap(Frames.digest(secret, nonce)));
    }

    private Transport secure(SSLContext tls) throws IOException {
        try {
            return new TlsTransport(channel, tls, endpoint.address);
        } catch (SSLException e) {
            throw new IOException("TLS: " + e.getMessage(), e);
        }
    }

    /** Reads the greeting, and returns its nonce if it is a challenge. */
    static String readNonce(Transport transport, Address server) throws IOException {
        String greeting = readGreeting(transport, server);
        if (!greeting.isEmpty() && greeting.indexOf(' ') < 0) {
            throw new IOException("the server rejected the connection: " + greeting);
        }
        String nonce = greeting.substring(greeting.indexOf(' ') + 1);
        if (!greeting.startsWith("sha256 ") || nonce.isEmpty()) {
            throw unexpectedGreeting(server);
        }
        return nonce;
    }

    private static String readGreeting(Transport transport, Address server) throws IOException {
        ByteBuffer line = ByteBuffer.allocate(Frames.REPLY_BYTES_MAX);
        while (line.hasRemaining()) {
            transport.read(line);
            String text = new String(line.array(), 0, line.position(), ISO_8859_1);
            int end = text.indexOf('\n');
            if (end >= 0 && end < text.length() - 1) {
                break;
            } else if (end >= 0) {
                return text.substring(0, end);
            }
        }
        throw unexpectedGreeting(server);
    }

    private static LockException unexpectedGreeting(Address server) {
        return LockException.protocol(server.text() + " does not greet like the lock port of a ticketd server");
    }
}
