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

    /** The server grants nothing for as long as the limit. */
    public static LockServer start(Path directory, Duration maxLease) throws IOException {
        String command = "#!/bin/sh\nexec '%s' \"$@\" --max-lease=%ds"
                .formatted(ServerProcess.findProgram(System.getenv()), maxLease.toSeconds());
        Path script = Files.writeString(directory.resolve("serve"), command);
        Files.setPosixFilePermissions(script, PosixFilePermissions.fromString("rwx------"));
        return LockServer.start(script);
    }
}
