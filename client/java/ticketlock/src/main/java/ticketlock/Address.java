package ticketlock;

import java.util.Arrays;
import java.util.List;
import java.util.regex.Matcher;
import java.util.regex.Pattern;

/**
 * One of the addresses that the application has given.
 *
 * @param text the address as it was written, which is how redirects name it
 */
record Address(String text, String host, int port) {
    private static final Pattern HOST_AND_PORT =
            Pattern.compile("(?:\\[([0-9a-fA-F:.]+(?:%[\\w.-]+)?)]|([^\\s:\\[\\]/;,\"'=@#]*)):([0-9]{1,5})");
    private static final int PORT_MAX = 0xFFFF;

    /** Parses addresses with commas or white space between them. Errors begin with source, the variable or file that has the list. */
    static List<Address> parseList(String source, String list) {
        List<String> items = Arrays.stream(list.split("(?U)[,\\s\\x{FEFF}]+")).filter(item -> !item.isEmpty()).distinct().toList();
        if (items.isEmpty()) {
            throw new IllegalArgumentException(source + ": there must be at least one address");
        }
        try {
            return items.stream().map(Address::parse).toList();
        } catch (IllegalArgumentException e) {
            throw new IllegalArgumentException(source + ": " + e.getMessage(), e);
        }
    }

    static Address parse(String text) {
        Matcher parts = HOST_AND_PORT.matcher(text);
        int port = parts.matches() ? Integer.parseInt(parts.group(3)) : 0;
        if (port < 1 || port > PORT_MAX) {
            throw new IllegalArgumentException(
                    "the address \"" + text + "\" must be HOST:PORT, such as 10.0.0.1:5225 or [::1]:5225, with a port from 1 to 65535");
        }
        String host = parts.group(1) != null ? parts.group(1) : parts.group(2);
        return new Address(text, host.isEmpty() ? "localhost" : host, port);
    }
}
