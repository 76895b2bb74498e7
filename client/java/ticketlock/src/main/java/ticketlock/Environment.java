package ticketlock;

import java.nio.file.Path;
import java.util.Locale;
import java.util.Map;

/** Reads the variables that every client takes its settings from. */
final class Environment {
    private Environment() {
    }

    static void apply(Map<String, String> variables, Client.Builder builder) {
        String addresses = get(variables, "TICKET_ADDR");
        if (!addresses.isEmpty()) {
            builder.addresses(Address.parseList("TICKET_ADDR", addresses).stream().map(Address::text).toList());
        }
        String folder = get(variables, "TICKET_SECRETS_DIR");
        if (!folder.isEmpty()) {
            builder.secretsDir("TICKET_SECRETS_DIR", path(folder));
        }
        String secretFile = get(variables, "TICKET_AUTH_TOKEN_FILE");
        if (!secretFile.isEmpty()) {
            builder.secretFile(path(secretFile));
        }
        String tls = get(variables, "TICKET_TLS");
        String caFile = get(variables, "TICKET_TLS_CA");
        if (usesTls(tls) && caFile.isEmpty()) {
            builder.tls();
        } else if (usesTls(tls)) {
            builder.caFile(path(caFile));
        }
        builder.overrideFoldersTls(!tls.isEmpty() && !usesTls(tls), caFile.isEmpty() ? null : path(caFile));
    }

    private static boolean usesTls(String value) {
        return switch (value.toLowerCase(Locale.ROOT)) {
            case "true", "1", "yes" -> true;
            case "false", "0", "no", "" -> false;
            default -> throw new IllegalArgumentException("TICKET_TLS must be true, 1, yes, false, 0 or no, but is \"" + value + '"');
        };
    }

    /** Returns a value without the CR of a Windows line end, and an empty one for a variable that is unset or blank. */
    private static String get(Map<String, String> variables, String name) {
        String value = variables.getOrDefault(name, "");
        if (value.isBlank()) {
            return "";
        }
        return value.endsWith("\r") ? value.substring(0, value.length() - 1) : value;
    }

    /** Replaces a leading ~/, which no shell has done in a unit file or a crontab. */
    private static Path path(String value) {
        return value.startsWith("~/") ? Path.of(System.getProperty("user.home"), value.substring(2)) : Path.of(value);
    }
}
