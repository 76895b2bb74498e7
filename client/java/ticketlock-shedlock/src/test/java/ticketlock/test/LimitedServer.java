package ticketlock.test;

import java.io.IOException;
import java.nio.file.Files;
import java.nio.file.Path;
import java.nio.file.attribute.PosixFilePermissions;
import java.time.Duration;

/** Starts a server with --max-lease. It is in this package to give LockServer a script in place of ticketd. */
public final class LimitedServer {
    private LimitedServer() {
    }

    /** A new store would grant nothing for as long as the limit, so the server first runs without it. */
    public static LockServer start(Path directory, Duration maxLease) throws IOException {
        String command = "#!/bin/sh\nshift 2; exec '%s' serve --data-dir='%s' \"$@\"" // the flags after --memory
                .formatted(ServerProcess.findProgram(System.getenv()), directory.resolve("store"));
        Path script = Files.writeString(directory.resolve("serve"), command);
        Files.setPosixFilePermissions(script, PosixFilePermissions.fromString("rwx------"));
        LockServer server = LockServer.start(script);
        Files.writeString(script, command + " --max-lease=" + maxLease.toSeconds() + "s");
        server.restart();
        return server;
    }
}
