package ticketlock;

import java.io.IOException;
import java.nio.ByteBuffer;
import java.nio.channels.SocketChannel;
import java.security.cert.X509Certificate;
import javax.net.ssl.SSLContext;
import javax.net.ssl.SSLEngine;
import javax.net.ssl.SSLEngineResult;
import javax.net.ssl.SSLEngineResult.HandshakeStatus;
import javax.net.ssl.SSLException;
import javax.net.ssl.SSLParameters;

/** The bytes of one connection over TLS. */
final class TlsTransport extends Transport {
    private static final ByteBuffer NOTHING = ByteBuffer.allocate(0);

    private final SSLEngine engine;
    private final ServerName name;
    private final SetUpTime setUpTime;
    // Between calls, each buffer is ready to be read from.
    private final ByteBuffer received;
    private final ByteBuffer decrypted;
    private final ByteBuffer encrypted;

    /** The certificate must be for the address's host. The context resumes its last session with that host and sessionPort. */
    TlsTransport(SocketChannel channel, SSLContext context, Address address, int sessionPort, SetUpTime setUpTime) throws IOException {
        super(channel);
        this.setUpTime = setUpTime;
        name = new ServerName(address);
        engine = context.createSSLEngine(name.text(), sessionPort);
        engine.setUseClientMode(true);
        SSLParameters parameters = engine.getSSLParameters();
        parameters.setEndpointIdentificationAlgorithm(name.isRefusedByJdk() ? null : "HTTPS");
        engine.setSSLParameters(parameters);
        int size = 2 * engine.getSession().getPacketBufferSize();
        received = ByteBuffer.allocate(size).flip();
        decrypted = ByteBuffer.allocate(size).flip();
        encrypted = ByteBuffer.allocate(size).flip();
        engine.beginHandshake();
    }

    @Override
    boolean shakeHands() throws IOException {
        do {
            setUpTime.resume();
            try {
                if (computeHandshake()) {
                    return true;
                }
            } finally {
                setUpTime.pause();
            }
        } while (receive() > 0);
        return false;
    }

    /** Goes on with the handshake as far as it can without waiting for the server, and reports whether it is complete. */
    private boolean computeHandshake() throws IOException {
        while (write(NOTHING)) {
            if (engine.getHandshakeStatus() == HandshakeStatus.NOT_HANDSHAKING) {
                if (name.isRefusedByJdk()) {
                    name.check((X509Certificate) engine.getSession().getPeerCertificates()[0]);
                }
                return true;
            }
            if (!decrypt()) {
                break;
            }
        }
        return false;
    }

    @Override
    int read(ByteBuffer in) throws IOException {
        while (!decrypted.hasRemaining()) {
            if (!decrypt() && receive() == 0) {
                return 0;
            }
        }
        int count = Math.min(in.remaining(), decrypted.remaining());
        in.put(decrypted.array(), decrypted.position(), count);
        decrypted.position(decrypted.position() + count);
        return count;
    }

    @Override
    boolean hasBuffered() {
        return decrypted.hasRemaining() || received.hasRemaining();
    }

    @Override
    boolean write(ByteBuffer out) throws IOException {
        while (!encrypted.hasRemaining() || super.write(encrypted)) {
            if (!out.hasRemaining() && engine.getHandshakeStatus() != HandshakeStatus.NEED_WRAP) {
                return true;
            }
            SSLEngineResult result = engine.wrap(out, encrypted.clear());
            encrypted.flip();
            finish(result);
            if (result.bytesProduced() == 0 && result.getHandshakeStatus() == HandshakeStatus.NEED_UNWRAP && out.hasRemaining()) {
                throw new SSLException("the server asked for a second TLS handshake");
            }
        }
        return false;
    }

    private int receive() throws IOException {
        try {
            return super.read(received.compact());
        } finally {
            received.flip();
        }
    }

    /** Decrypts one record, and reports whether a whole one had arrived. */
    private boolean decrypt() throws IOException {
        SSLEngineResult result = engine.unwrap(received, decrypted.compact());
        decrypted.flip();
        finish(result);
        return result.getStatus() == SSLEngineResult.Status.OK;
    }

    private void finish(SSLEngineResult result) throws IOException {
        if (result.getStatus() == SSLEngineResult.Status.CLOSED) {
            throw new IOException("the server closed the connection");
        }
        if (result.getStatus() == SSLEngineResult.Status.BUFFER_OVERFLOW) {
            throw new SSLException("a TLS record is too long");
        }
        for (Runnable task = engine.getDelegatedTask(); task != null; task = engine.getDelegatedTask()) {
            task.run();
        }
    }
}
