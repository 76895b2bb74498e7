package ticketlock.test;

import static java.nio.charset.StandardCharsets.UTF_8;

import java.io.BufferedReader;
import java.io.File;
import java.io.IOException;
import java.io.UncheckedIOException;
import java.net.InetSocketAddress;
import java.nio.file.Files;
import java.nio.file.Path;
import java.time.Duration;
import java.util.Map;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.ExecutionException;
import java.util.concurrent.TimeUnit;
import java.util.concurrent.TimeoutException;
import java.util.regex.Matcher;
import java.util.regex.Pattern;

/** One run of ticketd, on ports that the system chooses. */
final class ServerProcess implements Server {
    /** Bounds each wait for the server. Machines that run tests are often overloaded. */
    static final Duration PATIENCE = Duration.ofMinutes(1);

    private static final String PROGRAM_VARIABLE = "TICKETLOCK_TICKETD";
    private static final String HOW_TO_GET_IT = "Install the .deb or unpack the archive of a ticketd release, "
            + "or run `make build` in a clone of its repository, which writes bin/ticketd. "
            + "Then put it on PATH, or set " + PROGRAM_VARIABLE + " to its path. "
            + "To use a server that is already running, set " + RunningServer.VARIABLES + ".";

    /**
     * Kills the server when standard input ends. Unlike a shutdown hook, that also works if the JVM is
     * killed. The shell closes its own output, so that the log ends when the server does.
     */
    private static final String KEEPER = """
            "$0" serve --memory --grant-after=0 --listen=127.0.0.1:0 --http=127.0.0.1:0 --log-format=json </dev/null &
            trap '' HUP INT TERM
            exec >/dev/null 2>&1
            read -r _
            kill -KILL $!
            wait
            """;

    private final Process keeper;
    private final String readyLine;

    /** Returns when the server listens. */
    ServerProcess(Path program) throws IOException, InterruptedException {
        ProcessBuilder builder = new ProcessBuilder("/bin/sh", "-c", KEEPER, program.toString());
        builder.environment().keySet().removeIf(name -> name.startsWith("TICKETD_"));
        keeper = builder.redirectErrorStream(true).start();
        StringBuffer output = new StringBuffer();
        CompletableFuture<String> ready = new CompletableFuture<>();
        Thread reader = new Thread(() -> readLog(ready, output), "ticketlock-test-log");
        reader.setDaemon(true);
        reader.start();
        try {
            readyLine = ready.get(PATIENCE.toSeconds(), TimeUnit.SECONDS);
        } catch (ExecutionException | TimeoutException e) {
            stop();
            throw new IOException(program + " did not start. Its output:\n" + output, e);
        } catch (InterruptedException e) {
            stop();
            throw e;
        }
    }

    /** Finds ticketd by the given environment, or says how to get it. */
    static Path findProgram(Map<String, String> environment) {
        String named = environment.getOrDefault(PROGRAM_VARIABLE, "");
        String name = named.isEmpty() ? "ticketd" : named;
        String folders = name.contains("/") ? "" : environment.getOrDefault("PATH", "");
        for (String folder : folders.split(File.pathSeparator)) {
            Path candidate = Path.of(folder).resolve(name);
            if (Files.isRegularFile(candidate) && Files.isExecutable(candidate)) {
                return candidate.toAbsolutePath();
            }
        }
        String problem = named.isEmpty()
                ? "ticketd is not on PATH"
                : PROGRAM_VARIABLE + " names " + named + ", which is not a program";
        throw new IllegalStateException(problem + ". " + HOW_TO_GET_IT);
    }

    @Override
    public InetSocketAddress locks() {
        return address("listen");
    }

    @Override
    public InetSocketAddress http() {
        return address("http");
    }

    /** Returns when the server has gone, also on an interrupted thread. */
    @Override
    public void stop() {
        try {
            keeper.getOutputStream().close();
        } catch (IOException e) {
            throw new UncheckedIOException(e);
        }
        keeper.onExit().join();
    }

    private InetSocketAddress address(String field) {
        Matcher address = Pattern.compile('"' + field + "\":\"[^\"]*:(\\d+)\"").matcher(readyLine);
        if (!address.find()) {
            throw new IllegalStateException("ticketd has logged no address for " + field + ": " + readyLine);
        }
        return new InetSocketAddress("127.0.0.1", Integer.parseInt(address.group(1)));
    }

    /** Reads to the end, or else the server would block on a full pipe. */
    private void readLog(CompletableFuture<String> ready, StringBuffer output) {
        try (BufferedReader log = keeper.inputReader(UTF_8)) {
            for (String line = log.readLine(); line != null; line = log.readLine()) {
                if (line.contains("\"msg\":\"ready\"")) {
                    ready.complete(line);
                } else if (!ready.isDone()) {
                    output.append(line).append('\n');
                }
            }
            ready.completeExceptionally(new IOException("it has exited"));
        } catch (IOException e) {
            ready.completeExceptionally(e);
        }
    }
}
