package ticketlock;

import static java.nio.charset.StandardCharsets.ISO_8859_1;
import static java.nio.charset.StandardCharsets.UTF_8;

import java.lang.invoke.MethodHandles;
import java.net.InetAddress;
import java.nio.file.Path;
import java.security.NoSuchAlgorithmException;
import java.util.Collection;
import java.util.List;
import java.util.Objects;
import javax.net.ssl.SSLContext;

/**
 * Acquires locks from a ticketd server or cluster. It is thread-safe, and an application needs only one.
 *
 * <pre>{@code
 * try (var held = client.lock("report").waitAtMost(Duration.ofSeconds(30)).acquire()) {
 *     writeReport(held.token());
 * }
 * }</pre>
 *
 * <p>It connects at the first request, so a program can start while the servers are down. Its threads do not keep the JVM alive, and end
 * when it has been idle for 20 s. It logs warnings to the {@link System.Logger} named {@code ticketlock}.
 */
public final class Client implements AutoCloseable {
    private static final String DEFAULT_ADDRESS = "127.0.0.1:5225";

    static {
        // A class whose initializer has failed for lack of memory stays unusable, so none may be left to run while a lock is held.
        for (Class<?> host : List.of(Frames.class, Reply.class, Request.class, Features.class, Search.class, LockLostException.class)) {
            for (Class<?> member : host.getNestMembers()) {
                try {
                    MethodHandles.lookup().ensureInitialized(member);
                } catch (IllegalAccessException e) {
                    throw new IllegalStateException("BUG: " + member + " is not in the client's package", e);
                }
            }
        }
    }

    private final Router router;

    private Client(Builder builder, Clock clock, Resolver resolver, Threads threads) {
        SecretsFolder folder = builder.readFolder();
        Log log = new Log(threads);
        Credentials credentials = builder.credentials(folder, log);
        router = new Router(clock, threads, log, builder.addressesOr(folder), resolver, credentials);
    }

    /**
     * Returns a client with the settings that {@link Builder#environment} describes.
     *
     * @throws IllegalArgumentException if a value or a file cannot be used
     */
    public static Client fromEnvironment() {
        return builder().environment().build();
    }

    /** Returns a builder whose defaults are 127.0.0.1:5225, no secret and no TLS. */
    public static Builder builder() {
        return new Builder();
    }

    /**
     * Begins a request for one key, or for up to 16 that are granted together or not at all. Nothing is sent yet.
     *
     * @throws IllegalArgumentException unless each key is 1 to 128 bytes of UTF-8 without spaces or line breaks, and none is repeated
     */
    public LockRequest lock(String... keys) {
        return new LockRequest(router, new Options(new Keys(keys)));
    }

    /** Is like {@link #lock(String...)}. */
    public LockRequest lock(Collection<String> keys) {
        return lock(keys.toArray(new String[0]));
    }

    /**
     * Closes the connections and ends the client's threads. Waiting calls leave their queues and throw {@link ClientClosedException}.
     * Held locks are not released, because their work may still be running: they end with their leases, and their
     * {@link Held#onLost} actions run now. It waits up to two seconds for releases that are under way, and as long again for a
     * name lookup, log handler or callback.
     */
    @Override
    public void close() {
        router.loop.runLocked(router::close);
        router.loop.join();
    }

    /** Collects the settings of a client. Of two calls that set the same thing, the later wins. */
    public static final class Builder {
        // Each is null until it is set, so that a secrets folder can tell what is left to it.
        private List<Address> addresses;
        private String secret;
        private Path secretFile;
        private SSLContext tls;
        private Path caFile;
        private Path secretsDir;

        private String folderSource;
        /** Whether tls is the JVM's default, and so names no CA. */
        private boolean defaultTls;
        /** Whether TICKET_TLS is false, so that the folder must not turn TLS on. */
        private boolean tlsDeclined;
        /** TICKET_TLS_CA, which stands in for the folder's CA file. */
        private Path preferredCaFile;

        private Builder() {
        }

        /**
         * Takes the settings that all clients read: {@code TICKET_SECRETS_DIR}, {@code TICKET_ADDR} (addresses with commas between
         * them), {@code TICKET_AUTH_TOKEN_FILE}, {@code TICKET_TLS} (true, 1 or yes) and {@code TICKET_TLS_CA}, which does not turn TLS
         * on by itself. A blank variable counts as unset.
         */
        public Builder environment() {
            Environment.apply(System.getenv(), this);
            return this;
        }

        /**
         * Takes the settings from a folder that {@code ticketd certs} has made: its {@code ca.crt} as with {@link #caFile}, its
         * {@code client-secret} as with {@link #secretFile}, and its {@code addresses}. Any other call or variable wins over the
         * folder's file, in whatever order. {@link #build} fails if the folder does not exist or has none of the three.
         */
        public Builder secretsDir(Path folder) {
            return secretsDir("secretsDir", Objects.requireNonNull(folder, "folder"));
        }

        Builder secretsDir(String source, Path folder) {
            folderSource = source;
            secretsDir = folder;
            return this;
        }

        void overrideFoldersTls(boolean declined, Path preferred) {
            tlsDeclined = declined;
            preferredCaFile = preferred;
        }

        /** Sets the servers' addresses, as host:port. For a cluster, give all members, or a name that stands for all. */
        public Builder addresses(String... hostsAndPorts) {
            return addresses(List.of(hostsAndPorts));
        }

        /** Is like {@link #addresses(String...)}. */
        public Builder addresses(Collection<String> hostsAndPorts) {
            if (hostsAndPorts.isEmpty()) {
                throw new IllegalArgumentException("there must be at least one address");
            }
            addresses = hostsAndPorts.stream().distinct().map(Address::parse).toList();
            return this;
        }

        /** Sets the client secret. */
        public Builder secret(String value) {
            secret = new String(value.getBytes(UTF_8), ISO_8859_1);
            secretFile = null;
            return this;
        }

        /**
         * Takes the client secret from the first line of a file that is not a # comment. The file is read again for each new
         * connection, so the secret can be rotated. While it is unreadable or empty, its last good contents are used.
         */
        public Builder secretFile(Path file) {
            secretFile = Objects.requireNonNull(file, "file");
            return this;
        }

        /** Connects over TLS, and trusts the CA of the secrets folder, or else the certificates that the JVM trusts. */
        public Builder tls() {
            try {
                tls(SSLContext.getDefault());
                defaultTls = true;
                return this;
            } catch (NoSuchAlgorithmException e) {
                throw new IllegalStateException("this JVM has no usable default for TLS", e);
            }
        }

        /** Connects over TLS with this context, which may have a client certificate. The server's name is checked in any case. */
        public Builder tls(SSLContext context) {
            tls = Objects.requireNonNull(context, "context");
            defaultTls = false;
            caFile = null;
            return this;
        }

        /** Connects over TLS, and trusts only the CA certificates in a PEM file. It is read again like {@link #secretFile}. */
        public Builder caFile(Path file) {
            caFile = Objects.requireNonNull(file, "file");
            return this;
        }

        /**
         * Returns the client, without connecting.
         *
         * @throws IllegalArgumentException if a file cannot be used
         */
        public Client build() {
            return build(new Clock(), InetAddress::getAllByName, new Threads());
        }

        Client build(Clock clock, Resolver resolver, Threads threads) {
            return new Client(this, clock, resolver, threads);
        }

        private SecretsFolder readFolder() {
            return secretsDir == null ? SecretsFolder.NONE : SecretsFolder.read(folderSource, secretsDir);
        }

        private List<Address> addressesOr(SecretsFolder folder) {
            return addresses != null ? addresses : Objects.requireNonNullElse(folder.addresses(), List.of(Address.parse(DEFAULT_ADDRESS)));
        }

        private Credentials credentials(SecretsFolder folder, Log log) {
            Path authorities = caFile;
            if (caFile == null && folder.caFile() != null && (tls == null ? !tlsDeclined : defaultTls)) {
                authorities = Objects.requireNonNullElse(preferredCaFile, folder.caFile());
            }
            Path file = secret == null && secretFile == null ? folder.secretFile() : secretFile;
            return new Credentials(Objects.requireNonNullElse(secret, ""), file, tls, authorities, log);
        }
    }
}
