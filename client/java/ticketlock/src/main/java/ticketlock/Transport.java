package ticketlock;

import java.io.IOException;
import java.nio.ByteBuffer;
import java.nio.channels.SocketChannel;

/**
 * The bytes of one connection, in plain TCP. The channel may block during the handshakes and never does afterwards, so that the
 * interrupt of a caller who is writing cannot close it.
 */
class Transport {
    final SocketChannel channel;

    Transport(SocketChannel channel) {
        this.channel = channel;
    }

    /** Goes on with the transport's own handshake as far as the channel allows, and reports whether that is complete. */
    boolean shakeHands() throws IOException {
        return true;
    }

    /** Adds what has arrived to the buffer, and returns how much that was. The end of the stream is an error. */
    int read(ByteBuffer in) throws IOException {
        int count = channel.read(in);
        if (count < 0) {
            throw new IOException("the server closed the connection");
        }
        return count;
    }

    /** Reports whether another read may return more, although the socket has nothing new. */
    boolean hasBuffered() {
        return false;
    }

    /** Sends as much as the socket takes, and reports whether that was all. */
    boolean write(ByteBuffer out) throws IOException {
        channel.write(out);
        return !out.hasRemaining();
    }
}
