import java.io.IOException;
import java.nio.file.Files;
import java.nio.file.Path;
import java.util.Properties;
import org.apache.zookeeper.Version;
import org.apache.zookeeper.server.ZooKeeperServer;
import org.apache.zookeeper.server.admin.AdminServer.AdminServerException;
import org.apache.zookeeper.server.quorum.QuorumPeerConfig;
import org.apache.zookeeper.server.quorum.QuorumPeerConfig.ConfigException;
import org.apache.zookeeper.server.quorum.QuorumPeerMain;

/**
 * Runs one member of a ZooKeeper ensemble until it is killed: {@code ZooKeeperNode NUMBER DIRECTORY MEMBER...}. Each member is
 * HOST:PEER_PORT:ELECTION_PORT;HOST:CLIENT_PORT, and they are numbered from 1. It prints "ready" once it serves clients.
 */
final class ZooKeeperNode extends QuorumPeerMain {
    private static final long POLL_MILLIS = 50;

    public static void main(String[] arguments) {
        if (arguments[0].equals("--version")) {
            System.out.println(Version.getVersion().split("-")[0]);
            return;
        }
        try {
            serve(arguments);
        } catch (IOException | ConfigException | AdminServerException e) {
            e.printStackTrace();
            System.exit(1);
        }
    }

    private static void serve(String[] arguments) throws IOException, ConfigException, AdminServerException {
        Path directory = Files.createDirectories(Path.of(arguments[1]).toAbsolutePath());
        Files.writeString(directory.resolve("myid"), arguments[0]);
        Properties settings = new Properties();
        settings.setProperty("dataDir", directory.toString());
        settings.setProperty("initLimit", "10"); // these two time-outs have no defaults
        settings.setProperty("syncLimit", "5");
        settings.setProperty("admin.enableServer", "false"); // it would listen on all interfaces
        for (int i = 2; i < arguments.length; i++) {
            settings.setProperty("server." + (i - 1), arguments[i]);
        }
        QuorumPeerConfig config = new QuorumPeerConfig();
        config.parseProperties(settings);

        ZooKeeperNode node = new ZooKeeperNode();
        Thread announcer = new Thread(node::announce);
        announcer.setDaemon(true);
        announcer.start();
        node.runFromConfig(config);
    }

    private void announce() {
        try {
            while (!isReady()) {
                Thread.sleep(POLL_MILLIS);
            }
            System.out.println("ready");
        } catch (InterruptedException e) {
            Thread.currentThread().interrupt();
        }
    }

    private boolean isReady() {
        ZooKeeperServer server = quorumPeer == null ? null : quorumPeer.getActiveServer();
        return server != null && server.isRunning();
    }
}
