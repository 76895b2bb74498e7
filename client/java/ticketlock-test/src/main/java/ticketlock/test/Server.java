package ticketlock.test;

import java.io.IOException;
import java.net.InetSocketAddress;

/** An empty ticketd behind a {@link LockServer}: a process of its own, or a server that was already running. */
interface Server {
    /** Provides an empty server for each restart. */
    interface Source {
        Server open() throws IOException, InterruptedException;
    }

    InetSocketAddress locks();

    InetSocketAddress http();

    /** Ends the use of the server. */
    void stop();
}
