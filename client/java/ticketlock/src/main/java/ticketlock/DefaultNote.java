package ticketlock;

import static java.nio.charset.StandardCharsets.UTF_8;

import java.io.BufferedReader;
import java.io.File;
import java.io.FileReader;
import java.io.IOException;

/** Describes this process as PROGRAM@HOST pid N, for the locks that have no note of their own. */
final class DefaultNote {
    private DefaultNote() {
    }

    static String ofThisProcess() {
        String program = program(System.getProperty("sun.java.command", ""), System.getProperty("java.class.path", ""));
        String host = host();
        return program + (host == null ? "" : "@" + host) + " pid " + ProcessHandle.current().pid();
    }

    /** Returns the jar or the main class with which the command begins. The arguments stay out, since they may be secret. */
    static String program(String command, String classPath) {
        if (!classPath.isEmpty() && (command.equals(classPath) || command.startsWith(classPath.concat(" ")))) { // java -jar
            return new File(classPath).getName();
        }
        String main = command.split(" ", 2)[0];
        if (main.endsWith(".jar") || main.endsWith(".war")) {
            return new File(main).getName();
        }
        return main.isEmpty() ? "java" : main.substring(Math.max(main.lastIndexOf('.'), main.lastIndexOf('/')) + 1);
    }

    /** Returns null if only InetAddress.getLocalHost could tell. That asks the name server, and can block for many seconds. */
    private static String host() {
        try (var file = new BufferedReader(new FileReader("/proc/sys/kernel/hostname", UTF_8))) {
            return file.readLine();
        } catch (IOException e) { // this is not Linux
            return System.getenv(System.getenv("COMPUTERNAME") == null ? "HOSTNAME" : "COMPUTERNAME");
        }
    }
}
