// Holds the lock "report" while it handles each line of its input. Needs Java 17.
// Usage: seq 3 | java Lock.java URL...    (one URL for each node; a secret goes in TICKET_SECRET)
import java.io.IOException;
import java.net.URI;
import java.net.http.HttpClient;
import java.net.http.HttpRequest;
import java.net.http.HttpResponse;
import java.time.Duration;
import java.util.Arrays;
import java.util.Collections;
import java.util.List;
import java.util.Scanner;

public class Lock {
    static final int LEASE = Integer.parseInt(System.getenv().getOrDefault("LEASE", "10"));
    static final HttpClient HTTP = HttpClient.newBuilder().version(HttpClient.Version.HTTP_1_1).build();
    static List<String> nodes;

    /** Tries the nodes in turn until one decides. */
    static HttpResponse<String> call(String path, String form, int wait) throws Exception {
        IOException failure = null;
        for (int attempt = 0; attempt < 100; attempt++) {
            var request = HttpRequest.newBuilder(URI.create(nodes.get(0) + path))
                .header("Authorization", "Bearer " + System.getenv().getOrDefault("TICKET_SECRET", ""))
                .header("Content-Type", "application/x-www-form-urlencoded")
                .timeout(Duration.ofSeconds(wait + 3))
                .POST(HttpRequest.BodyPublishers.ofString("key=report&" + form))
                .build();
            try {
                var response = HTTP.send(request, HttpResponse.BodyHandlers.ofString());
                if (response.statusCode() != 429 && response.statusCode() < 500) return response;
                failure = new IOException(response.body());
            } catch (IOException e) {
                failure = e;
            }
            Collections.rotate(nodes, -1);
            Thread.sleep(300);
        }
        throw failure;
    }

    static void renew(String token) throws Exception {
        var renewal = call("/renew", "token=" + token + "&lease=" + LEASE, 0);
        if (renewal.statusCode() != 200) throw new IOException("lock lost: " + renewal.body());
    }

    public static void main(String[] args) throws Exception {
        nodes = Arrays.asList(args);
        // The wait is longer than the lease, so a repeat outlasts a grant whose response was lost.
        int wait = 3 * LEASE;
        var grant = call("/acquire", "lease=" + LEASE + "&wait=" + wait, wait);
        if (grant.statusCode() != 200) throw new IOException("not acquired: " + grant.body());
        String token = grant.body().replaceFirst("(?s).*\"token\":\"(\\d+)\".*", "$1"); // or use your JSON library
        try (var input = new Scanner(System.in)) {
            while (input.hasNextLine()) {
                renew(token);
                // Your work; each step must be well within the lease.
                System.out.println(input.nextLine() + " under token " + token);
            }
            renew(token); // fails if the lock did not outlast the last step
        } finally {
            call("/release", "token=" + token, 0);
        }
    }
}
