package ticketlock.test;

import java.io.Closeable;
import java.io.IOException;
import java.net.InetSocketAddress;
import java.net.Proxy;
import java.net.ServerSocket;
import java.net.Socket;
import java.util.Set;
import java.util.concurrent.ConcurrentHashMap;

/**
 * A port that leads to the current server. It keeps the address the same across a restart, and it
 * can break the clients' connections, which ticketd cannot be asked to do.
 */
final class Relay implements AutoCloseable {
    private static final String LOOPBACK = "127.0.0.1";
    private static final int BACKLOG = 1024;

    private final ServerSocket listener = new ServerSocket();
    private final Set<Socket> clients = ConcurrentHashMap.newKeySet();
    private volatile InetSocketAddress target;

    Relay() throws IOException {
        listener.bind(new InetSocketAddress(LOOPBACK, 0), BACKLOG);
        inBackground(this::accept);
    }

    String address() {
        return LOOPBACK + ":" + listener.getLocalPort();
    }

    void leadTo(InetSocketAddress server) {
        target = server;
    }

    /** Turns new connections away. The port of a stopped server may soon be somebody else's. */
    void leadNowhere() {
        target = null;
    }

    void breakConnections() {
        clients.forEach(Relay::closeQuietly);
    }

    @Override
    public void close() {
        leadNowhere();
        closeQuietly(listener);
        breakConnections();
    }

    private void accept() {
        while (true) {
            try {
                Socket client = listener.accept();
                inBackground(() -> serve(client));
            } catch (IOException closed) {
                return;
            }
        }
    }

    private void serve(Socket client) {
        clients.add(client);
        InetSocketAddress address = target;
        try (client; Socket server = new Socket(Proxy.NO_PROXY)) {
            if (address != null) {
                server.connect(address);
                inBackground(() -> copy(server, client));
                copy(client, server);
            }
        } catch (IOException stopped) {
            // The client sees a closed connection, as it would without the relay.
        } finally {
            clients.remove(client);
        }
    }

    private static void copy(Socket source, Socket sink) {
        try (sink) {
            sink.setTcpNoDelay(true);
            source.getInputStream().transferTo(sink.getOutputStream());
        } catch (IOException broken) {
            // Closing the sink passes that on.
        }
    }

    private static void closeQuietly(Closeable socket) {
        try {
            socket.close();
        } catch (IOException ignored) {
            // Nothing is left to do with it.
        }
    }

    private static void inBackground(Runnable task) {
        Thread thread = new Thread(task, "ticketlock-test-relay");
        thread.setDaemon(true);
        thread.start();
    }
}
