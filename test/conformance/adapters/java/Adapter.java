import static java.nio.charset.StandardCharsets.UTF_8;

import com.google.gson.JsonObject;
import com.google.gson.JsonParser;
import java.io.BufferedReader;
import java.io.IOException;
import java.io.InputStreamReader;
import java.util.HashMap;
import java.util.Map;
import java.util.concurrent.locks.LockSupport;
import java.util.logging.Handler;
import java.util.logging.LogRecord;
import java.util.logging.Logger;
import ticketlock.Client;

/** The conformance adapter of the Java client. test/conformance/README.md describes its commands and events. */
final class Adapter extends Handler {
    /** This is where System.Logger writes by default. The field keeps it from being collected with its handler. */
    private static final Logger LOGGER = Logger.getLogger("ticketlock");

    private volatile boolean logBlocked;

    public static void main(String[] arguments) throws IOException {
        Adapter adapter = new Adapter();
        if (System.getenv("CONFORMANCE_DEFAULT_LOG") == null) {
            LOGGER.setUseParentHandlers(false);
            LOGGER.addHandler(adapter);
        }
        Client client = Client.fromEnvironment();
        send(event("ready"));
        adapter.serve(client);
    }

    private void serve(Client client) throws IOException {
        Map<Integer, Work> calls = new HashMap<>();
        BufferedReader input = new BufferedReader(new InputStreamReader(System.in, UTF_8));
        for (String line = input.readLine(); line != null; line = input.readLine()) {
            JsonObject command = JsonParser.parseString(line).getAsJsonObject();
            int call = command.has("call") ? command.get("call").getAsInt() : 0;
            switch (command.get("do").getAsString()) {
                case "call", "hold_many" -> calls.put(call, new Work(client, command));
                case "cancel" -> calls.get(call).cancel();
                case "exit" -> {
                    return;
                }
                case "block_log" -> {
                    logBlocked = true;
                    send(event("log_blocked"));
                }
                default -> calls.get(call).tell(command);
            }
        }
        client.close();
    }

    static JsonObject event(String name) {
        JsonObject event = new JsonObject();
        event.addProperty("event", name);
        return event;
    }

    static void send(JsonObject event) {
        System.out.writeBytes((event + "\n").getBytes(UTF_8));
        System.out.flush();
    }

    @Override
    public void publish(LogRecord line) {
        while (logBlocked) {
            LockSupport.park();
        }
        JsonObject event = event("log");
        event.addProperty("message", line.getMessage());
        send(event);
    }

    @Override
    public void flush() {
        // Each event is flushed when it is sent.
    }

    @Override
    public void close() {
        // Standard output stays open.
    }
}
