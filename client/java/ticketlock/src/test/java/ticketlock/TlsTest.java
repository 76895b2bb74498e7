package ticketlock;

import static org.junit.jupiter.api.Assertions.assertEquals;

import java.nio.file.Path;
import java.security.KeyStore;
import java.security.cert.X509Certificate;
import java.util.concurrent.atomic.AtomicInteger;
import javax.net.ServerSocketFactory;
import javax.net.ssl.KeyManagerFactory;
import javax.net.ssl.SSLContext;
import javax.net.ssl.TrustManager;
import javax.net.ssl.X509TrustManager;
import org.junit.jupiter.api.BeforeAll;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.io.TempDir;

/** What the conformance suite does not see of TLS: members that share a name, and a handshake that gets no thread. */
class TlsTest extends Scene {
    private static final String PASSWORD = "password";
    private static KeyManagerFactory keys;

    /** A resumed session has no certificate to check. */
    private final AtomicInteger fullHandshakes = new AtomicInteger();

    @BeforeAll
    static void makeCertificate(@TempDir Path directory) throws Exception {
        Path store = directory.resolve("keys.p12");
        Process keytool = new ProcessBuilder(Path.of(System.getProperty("java.home"), "bin", "keytool").toString(), "-genkeypair",
                "-J-XX:TieredStopAtLevel=1", "-keyalg", "EC", "-dname", "CN=" + NAME, "-ext", "san=dns:" + NAME,
                "-keystore", store.toString(), "-storepass", PASSWORD).start();
        assertEquals(0, keytool.waitFor());
        keys = KeyManagerFactory.getInstance(KeyManagerFactory.getDefaultAlgorithm());
        keys.init(KeyStore.getInstance(store.toFile(), PASSWORD.toCharArray()), PASSWORD.toCharArray());
    }

    @Override
    ServerSocketFactory sockets() throws Exception {
        SSLContext context = SSLContext.getInstance("TLS");
        context.init(keys.getKeyManagers(), null, null);
        return context.getServerSocketFactory();
    }

    @Override
    Client.Builder builder() throws Exception {
        TrustManager counting = new X509TrustManager() {
            @Override
            public void checkServerTrusted(X509Certificate[] chain, String type) {
                fullHandshakes.incrementAndGet();
            }

            @Override
            public void checkClientTrusted(X509Certificate[] chain, String type) {
                throw new AssertionError("this is a client");
            }

            @Override
            public X509Certificate[] getAcceptedIssuers() {
                return new X509Certificate[0];
            }
        };
        SSLContext context = SSLContext.getInstance("TLS");
        context.init(null, new TrustManager[] {counting}, null);
        return Client.builder().tls(context);
    }

    @Test
    void eachMemberBehindTheNameKeepsItsOwnSession() throws Exception {
        holdWithSpare(request());
        assertEquals(2, fullHandshakes.get(), "the spare has used up the leader's session");
        a.hangUp();
        a.expect('P');
        assertEquals(2, fullHandshakes.get());
    }

    @Test
    void aFullHandshakeNeedsNoThread() throws Exception {
        setName(a, b);
        hold();
        outOfThreads = true;
        a.send("Eno_leader\n");
        Caller<FakeServer.Frame> renewal = new Caller<>(() -> b.expect('P'));
        while (!renewal.isDone()) {
            pass(MILLISECOND / 10);
            renewal.thread.join(1);
        }
        renewal.get();
        assertEquals(2, fullHandshakes.get());
    }
}
