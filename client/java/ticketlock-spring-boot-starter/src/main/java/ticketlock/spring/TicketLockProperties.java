package ticketlock.spring;

import java.nio.file.Path;
import java.time.Duration;
import java.util.List;
import org.springframework.boot.context.properties.ConfigurationProperties;
import org.springframework.boot.context.properties.bind.DefaultValue;
import ticketlock.Client;

/**
 * The starter's properties. What they leave open comes from the variables that every client reads, such as {@code TICKET_ADDR}.
 *
 * @param addresses The cluster's members as host:port, or one name for all.
 * @param secretsDir A directory that "ticketd certs" has made, with the addresses, the secret and the CA.
 * @param secret The client secret.
 * @param secretFile A file with the client secret.
 * @param tls Whether to connect over TLS although no CA is given, trusting the JVM's certificates.
 * @param caFile A PEM file with the CA certificates to trust. It turns TLS on.
 * @param leaderTimeout How long a call looks for a leader. The default is six seconds.
 * @param lease How long a dead holder blocks a lock of the annotation or the registry. If it is not set, it is 30 seconds, or the
 *     server's --max-lease if that is less.
 * @param prefix What comes before the name of each lock of the annotation, the registry and ShedLock, such as "billing/". Stop all
 *     instances before you change it.
 */
@ConfigurationProperties(prefix = "ticketlock", ignoreUnknownFields = false) // a misspelt address must not lead to another server
record TicketLockProperties(List<String> addresses, String secretsDir, String secret, String secretFile, boolean tls, String caFile,
        Duration leaderTimeout, Duration lease, @DefaultValue("") String prefix) {

    Client.Builder clientBuilder() {
        Client.Builder builder = Client.builder();
        if (tls) { // this comes first, so that it does not replace a CA from the environment
            builder.tls();
        }
        builder.environment();
        if (addresses != null) {
            builder.addresses(addresses);
        }
        if (secretsDir != null) {
            builder.secretsDir(Path.of(secretsDir));
        }
        if (secret != null && secretFile != null) {
            throw new IllegalArgumentException("set only one of ticketlock.secret and ticketlock.secret-file");
        } else if (secret != null) {
            builder.secret(secret);
        } else if (secretFile != null) {
            builder.secretFile(Path.of(secretFile));
        }
        if (caFile != null) {
            builder.caFile(Path.of(caFile));
        }
        if (leaderTimeout != null) {
            builder.leaderTimeout(leaderTimeout);
        }
        return builder;
    }

    /** Leaves out the secret. */
    @Override
    public String toString() {
        return "ticketlock properties for " + addresses;
    }
}
