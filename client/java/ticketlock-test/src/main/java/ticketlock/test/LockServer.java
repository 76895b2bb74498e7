package ticketlock.test;

import static ticketlock.Quoting.quote;

import java.io.IOException;
import java.io.UncheckedIOException;
import java.nio.file.Path;
import java.util.Map;
import java.util.Optional;
import ticketlock.Client;
import ticketlock.Names;

/**
 * A real, throw-away ticketd for an application's tests. It listens on a free port of 127.0.0.1,
 * requires no secret, and keeps its locks in memory.
 *
 * <pre>{@code
 * try (var server = LockServer.start()) {
 *     var held = server.client().lock("report").acquire();
 *     server.forceRelease("report");
 *     assertThrows(LockLostException.class, held::close);
 * }
 * }</pre>
 *
 * <p>Each instance has a server of its own, so tests may run in parallel. The server ends at
 * {@link #close}, or else with the JVM, even if that is killed. This class is thread-safe.
 */
public final class LockServer implements AutoCloseable {
    private final Server.Source source;
    private final Relay relay;
    private final Client client;
    private Server current; // null while the server is stopped
    private boolean closed;

    private LockServer(Server.Source source) throws IOException {
        this.source = source;
        relay = new Relay();
        client = Client.builder().addresses(relay.address()).build();
    }

    /**
     * Starts the program that {@code TICKETLOCK_TICKETD} names, or else {@code ticketd} from {@code PATH}.
     * If {@code TICKETLOCK_TEST_ADDR} and {@code TICKETLOCK_TEST_HTTP} name a server that is already running,
     * it releases all locks of that one, and uses it. Tests must then run one at a time.
     *
     * @return a server that grants locks
     * @throws IllegalStateException if the program is missing or does not start, or the running server cannot be used
     */
    public static LockServer start() {
        return start(System.getenv());
    }

    static LockServer start(Map<String, String> environment) {
        Optional<RunningServer> running = RunningServer.find(environment);
        return running.isPresent() ? start(running.get()::emptied) : start(ServerProcess.findProgram(environment));
    }

    static LockServer start(Path program) {
        return start(() -> new ServerProcess(program));
    }

    private static LockServer start(Server.Source source) {
        LockServer server;
        try {
            server = new LockServer(source);
        } catch (IOException e) {
            throw new UncheckedIOException(e);
        }
        try {
            server.restart();
            return server;
        } catch (RuntimeException e) {
            server.close();
            throw e;
        }
    }

    /** Returns HOST:PORT for clients, as in TICKET_ADDR. It stays the same after a restart. */
    public String address() {
        return relay.address();
    }

    /** Returns a client of this server, which is closed with it. It ignores the environment. */
    public Client client() {
        return client;
    }

    /**
     * Takes a key from all its holders, and so makes their locks get lost. All connections are then
     * broken once, so that holders notice within moments, and not at their next renewal.
     *
     * @param name the name or key of a lock that is held
     * @throws IllegalStateException if nobody holds it, or the server is stopped
     */
    public synchronized void forceRelease(String name) {
        String key = Names.keyForUnchecked(name);
        if (current == null) {
            throw new IllegalStateException("cannot release " + quote(key) + ": the server is stopped");
        }
        try {
            new OperatorRoutes(current.http()).forceRelease(key);
        } catch (IOException e) {
            throw new IllegalStateException("cannot release " + quote(key) + ": " + e.getMessage(), e);
        }
        relay.breakConnections();
    }

    /** Kills the server, to test an outage. Its locks are lost when their leases end. */
    public synchronized void stop() {
        relay.leadNowhere();
        relay.breakConnections();
        if (current != null) {
            current.stop();
            current = null;
        }
    }

    /** Replaces the server, stopped or not, with a new one at the same address. It knows no locks. */
    public synchronized void restart() {
        if (closed) {
            throw new IllegalStateException("the server is closed");
        }
        stop();
        try {
            current = source.open();
            new OperatorRoutes(current.http()).awaitNewestRules();
            relay.leadTo(current.locks());
        } catch (IOException e) {
            throw new IllegalStateException(e.getMessage(), e);
        } catch (InterruptedException e) {
            Thread.currentThread().interrupt();
            throw new IllegalStateException("interrupted while ticketd was starting", e);
        }
    }

    /** Closes the {@link #client}, and ends the server for good. */
    @Override
    public synchronized void close() {
        closed = true;
        try (relay) {
            client.close();
        } finally {
            stop();
        }
    }
}
