package ticketlock.test;

import static java.nio.charset.StandardCharsets.UTF_8;

import java.io.IOException;
import java.io.InputStream;
import java.net.HttpURLConnection;
import java.net.InetSocketAddress;
import java.net.Proxy;
import java.net.URI;
import java.net.URLEncoder;
import java.util.List;
import java.util.regex.MatchResult;
import java.util.regex.Matcher;
import java.util.regex.Pattern;

/**
 * What a test needs of a server's HTTP port. Patterns are enough to read the answers, and spare
 * users a JSON library: in a key or note, the server escapes every quotation mark.
 */
record OperatorRoutes(InetSocketAddress address) {
    private static final int ROWS_MAX = 10_000;
    private static final int POLL_MILLIS = 5;
    private static final int HEX = 16;
    private static final Pattern TOKEN = Pattern.compile("\"token\":\\s*\"(\\d+)\"");
    private static final Pattern HOLDER = Pattern.compile("\"key\":\\s*\"((?:[^\"\\\\]|\\\\.)*)\",\\s*" + TOKEN.pattern());
    private static final Pattern ESCAPE = Pattern.compile("\\\\(?:u(\\p{XDigit}{4})|.)");
    private static final Pattern STANDALONE = Pattern.compile("\"mode\":\\s*\"single\"");
    private static final Pattern IN_MEMORY = Pattern.compile("\"durable\":\\s*false");
    private static final Pattern READY = Pattern.compile("\"ready\":\\s*true");
    private static final Pattern RULES = Pattern.compile("\"active\":\\s*(\\d+)[^}]*\"newest\":\\s*(\\d+)");

    /** Until the newest rules are active, the server refuses some kinds of request. */
    void awaitNewestRules() throws IOException, InterruptedException {
        long deadline = System.nanoTime() + ServerProcess.PATIENCE.toNanos();
        while (true) {
            String status = call("GET", "/status");
            Matcher rules = RULES.matcher(status);
            if (READY.matcher(status).find() && rules.find() && rules.group(1).equals(rules.group(2))) {
                return;
            }
            if (System.nanoTime() - deadline > 0) {
                throw new IOException("ticketd did not become ready: " + status);
            }
            Thread.sleep(POLL_MILLIS);
        }
    }

    void forceRelease(String key) throws IOException {
        String query = "?key=" + URLEncoder.encode(key, UTF_8);
        String holders = call("GET", "/locks" + query + "&limit=" + ROWS_MAX);
        List<String> tokens = TOKEN.matcher(holders).results().map(match -> match.group(1)).toList();
        if (tokens.isEmpty()) {
            throw new IOException("nobody holds it");
        }
        if (tokens.size() == ROWS_MAX) {
            throw new IOException("it has " + ROWS_MAX + " holders or more");
        }
        for (String token : tokens) {
            call("POST", "/locks/release" + query + "&token=" + token);
        }
    }

    /** Releases all locks, unless the server could be one that somebody relies on. */
    void releaseAll() throws IOException {
        String status = call("GET", "/status");
        if (!STANDALONE.matcher(status).find() || !IN_MEMORY.matcher(status).find()) {
            throw new IOException("it must run with --memory, because the tests release all its locks");
        }
        long deadline = System.nanoTime() + ServerProcess.PATIENCE.toNanos();
        while (true) {
            List<MatchResult> holders = HOLDER.matcher(call("GET", "/locks?limit=" + ROWS_MAX)).results().toList();
            if (holders.isEmpty()) {
                return;
            }
            if (System.nanoTime() - deadline > 0) {
                throw new IOException("it does not become empty: another program is using it");
            }
            for (MatchResult holder : holders) {
                call("POST", "/locks/release?key=" + URLEncoder.encode(unescape(holder.group(1)), UTF_8) + "&token=" + holder.group(2));
            }
        }
    }

    /** Decodes the text between the quotation marks of a JSON string. */
    private static String unescape(String json) {
        return ESCAPE.matcher(json).replaceAll(escape -> Matcher.quoteReplacement(escape.group(1) == null
                ? escape.group().translateEscapes()
                : Character.toString(Integer.parseInt(escape.group(1), HEX))));
    }

    private String call(String method, String path) throws IOException {
        // A server refuses host names that it does not know, such as that of its container, but no IP address.
        String ip = address.getAddress().getHostAddress();
        URI uri = URI.create("http://" + (ip.contains(":") ? "[" + ip + "]" : ip) + ":" + address.getPort() + path);
        HttpURLConnection http = (HttpURLConnection) uri.toURL().openConnection(Proxy.NO_PROXY);
        http.setRequestMethod(method);
        http.setRequestProperty("Ticketd-Admin", "1");
        http.setRequestProperty("Connection", "close"); // an idle connection would leave a thread behind
        http.setReadTimeout((int) ServerProcess.PATIENCE.toMillis());
        int status = http.getResponseCode();
        boolean ok = status == HttpURLConnection.HTTP_OK;
        try (InputStream in = ok ? http.getInputStream() : http.getErrorStream()) {
            String body = in == null ? "" : new String(in.readAllBytes(), UTF_8);
            // A conflict means that a holder has gone by itself since it was listed.
            if (!ok && status != HttpURLConnection.HTTP_CONFLICT) {
                throw new IOException(method + " " + path + " got " + status + ": " + body);
            }
            return body;
        }
    }
}
