package ticketlock.test;

import java.io.IOException;
import java.net.InetAddress;
import java.net.InetSocketAddress;
import java.net.ServerSocket;

/** One client's way to a server, which a test can cut. It is in this package to use the server's kind of relay. */
public final class Link implements AutoCloseable {
    private final Relay relay = new Relay();
    /** The system accepts its connections, and nothing ever answers them. */
    private final ServerSocket silence = new ServerSocket(0, 1024, InetAddress.getByName("127.0.0.1"));
    private final InetSocketAddress target;

    public Link(LockServer server) throws IOException {
        String[] hostAndPort = server.address().split(":");
        target = new InetSocketAddress(hostAndPort[0], Integer.parseInt(hostAndPort[1]));
        mend();
    }

    public String address() {
        return relay.address();
    }

    public void cut() {
        relay.leadTo((InetSocketAddress) silence.getLocalSocketAddress());
        relay.breakConnections();
    }

    public void mend() {
        relay.leadTo(target);
        relay.breakConnections();
    }

    @Override
    public void close() throws IOException {
        relay.close();
        silence.close();
    }
}
