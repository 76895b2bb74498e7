package ticketlock.test;

import java.io.IOException;
import java.net.InetSocketAddress;
import java.util.Map;
import java.util.Optional;
import java.util.regex.Matcher;
import java.util.regex.Pattern;

/** A server that somebody else has started, such as one in a container. */
record RunningServer(InetSocketAddress locks, InetSocketAddress http) implements Server {
    static final String VARIABLES = "TICKETLOCK_TEST_ADDR and TICKETLOCK_TEST_HTTP";

    private static final Pattern ADDRESS = Pattern.compile("([^,/]+):(\\d{1,5})");

    /** Returns the server that the given environment names, if it names one. */
    static Optional<RunningServer> find(Map<String, String> environment) {
        String locks = environment.getOrDefault("TICKETLOCK_TEST_ADDR", "").strip();
        String http = environment.getOrDefault("TICKETLOCK_TEST_HTTP", "").strip();
        if (locks.isEmpty() && http.isEmpty()) {
            return Optional.empty();
        }
        return Optional.of(new RunningServer(parse(locks), parse(http)));
    }

    /** Releases all its locks, and returns it. */
    Server emptied() throws IOException {
        try {
            new OperatorRoutes(http).releaseAll();
        } catch (IOException e) {
            throw new IOException("cannot use the server at " + http.getHostString() + ":" + http.getPort() + ": " + e.getMessage(), e);
        }
        return this;
    }

    @Override
    public void stop() {
        // It runs on. The relay has cut the clients off, which looks the same to them.
    }

    private static InetSocketAddress parse(String address) {
        Matcher parts = ADDRESS.matcher(address);
        if (!parts.matches()) {
            throw new IllegalStateException(VARIABLES + " must both be HOST:PORT");
        }
        InetSocketAddress resolved = new InetSocketAddress(parts.group(1), Integer.parseInt(parts.group(2)));
        if (resolved.isUnresolved()) {
            throw new IllegalStateException(VARIABLES + " name an unknown host: " + parts.group(1));
        }
        return resolved;
    }
}
