import java.io.IOException;
import java.io.OutputStream;
import java.nio.file.Path;
import java.util.Map;
import java.util.concurrent.ConcurrentHashMap;
import ticketlock.Client;
import ticketlock.KeyState;

/**
 * Watches the benchmark's election, and prints each leader's note once all watches have seen it:
 * {@code Watches watches COUNT ADDRESSES CA_FILE SECRET_FILE}. They share one client, and each has a virtual thread.
 */
final class Watches {
    private static final String KEY = "bench/election";

    private Watches() {
    }

    public static void main(String[] arguments) throws IOException {
        int watches = Integer.parseInt(arguments[1]);
        Client client = Client.builder().addresses(arguments[2].split(","))
                .caFile(Path.of(arguments[3])).secretFile(Path.of(arguments[4])).build();
        Map<String, Integer> seenBy = new ConcurrentHashMap<>();
        Thread.setDefaultUncaughtExceptionHandler((_, failure) -> {
            failure.printStackTrace();
            System.exit(1);
        });
        for (int started = 0; started < watches; started++) {
            Thread.startVirtualThread(() -> watch(client, watches, seenBy));
        }
        System.in.transferTo(OutputStream.nullOutputStream());
        System.exit(0);
    }

    private static void watch(Client client, int watches, Map<String, Integer> seenBy) {
        for (KeyState state : client.watch(KEY)) {
            if (state.contactLost().isPresent()) {
                throw state.contactLost().get();
            }
            String note = state.holder().map(KeyState.Holder::note).orElse("");
            if (!note.isEmpty() && seenBy.merge(note, 1, Integer::sum) == watches) {
                long micros = System.nanoTime() / 1000;
                System.out.println("{\"note\": \"" + note + "\", \"at_us\": " + micros + "}");
            }
        }
    }
}
