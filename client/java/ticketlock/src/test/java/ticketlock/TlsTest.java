package ticketlock;

import static org.junit.jupiter.api.Assertions.assertEquals;
import static org.junit.jupiter.api.Assertions.assertFalse;
import static org.junit.jupiter.api.Assertions.assertThrows;
import static org.junit.jupiter.api.Assertions.assertTrue;

import java.net.Socket;
import java.nio.file.Files;
import java.nio.file.Path;
import java.security.KeyStore;
import java.security.cert.X509Certificate;
import java.time.Duration;
import java.util.Base64;
import java.util.List;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.atomic.AtomicInteger;
import javax.net.ServerSocketFactory;
import javax.net.ssl.KeyManagerFactory;
import javax.net.ssl.SSLContext;
import javax.net.ssl.TrustManager;
import javax.net.ssl.X509TrustManager;
import org.junit.jupiter.api.BeforeAll;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.io.TempDir;

/** What the conformance suite does not see of TLS: members that share a name, and a handshake that is slow or gets no thread. */
class TlsTest extends Scene {
    private static final String PASSWORD = "password";
    private static KeyManagerFactory keys;
    private static String pem;

    /** A resumed session has no certificate to check. */
    private final AtomicInteger fullHandshakes = new AtomicInteger();
    /** Until this is complete, the check of a certificate does not return, as in a JVM that is still loading TLS. */
    private volatile CompletableFuture<Void> loading = CompletableFuture.completedFuture(null);

    @BeforeAll
    static void makeCertificate(@TempDir Path directory) throws Exception {
        Path store = directory.resolve("keys.p12");
        Process keytool = new ProcessBuilder(Path.of(System.getProperty("java.home"), "bin", "keytool").toString(), "-genkeypair",
                "-J-XX:TieredStopAtLevel=1", "-keyalg", "EC", "-dname", "CN=" + NAME, "-ext", "san=dns:" + NAME,
                "-keystore", store.toString(), "-storepass", PASSWORD).start();
        assertEquals(0, keytool.waitFor());
        keys = KeyManagerFactory.getInstance(KeyManagerFactory.getDefaultAlgorithm());
        keys.init(KeyStore.getInstance(store.toFile(), PASSWORD.toCharArray()), PASSWORD.toCharArray());
        byte[] certificate = KeyStore.getInstance(store.toFile(), PASSWORD.toCharArray()).getCertificate("mykey").getEncoded();
        pem = "-----BEGIN CERTIFICATE-----\r\n" + Base64.getMimeEncoder().encodeToString(certificate) + "\r\n-----END CERTIFICATE-----\r\n";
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
                CompletableFuture.anyOf(loading, stallIsOver).join();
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
    void aCaFileIsReadWholeOrRefused(@TempDir Path folder) throws Exception {
        Path file = folder.resolve("ca.crt");
        String cutOff = pem.substring(0, pem.length() / 2) + "\n";
        String commentedOut = cutOff.replaceAll("(?m)^", "# ");
        for (String text : List.of((char) 0xFEFF + pem, "größe\n" + commentedOut + pem + pem,
                pem.replace("CERTIFICATE", "X509 CRL") + pem)) {
            Client.builder().caFile(Files.writeString(file, text)).build().close();
        }
        for (String text : List.of(cutOff + pem, pem + cutOff, pem + "  " + cutOff, pem.strip() + pem, pem + pem.replace("MII", "AII"))) {
            Client.Builder builder = Client.builder().caFile(Files.writeString(file, text));
            String message = assertThrows(IllegalArgumentException.class, builder::build, text).getMessage();
            assertTrue(message.startsWith(file + " contains a certificate that cannot be read"), message);
        }
    }

    @Test
    void eachMemberBehindTheNameKeepsItsOwnSession() throws Exception {
        holdWithSpare(request());
        assertEquals(2, fullHandshakes.get(), "the spare has used up the leader's session");
        a.hangUp();
        a.expect('P');
        assertEquals(2, fullHandshakes.get());
    }

    /** Returns the server's side of a handshake whose client is busy with the certificate. It ends with the first request. */
    private Caller<FakeServer.Frame> awaitSlowHandshake() throws Exception {
        Caller<FakeServer.Frame> server = new Caller<>(a::next);
        await(() -> fullHandshakes.get() > 0);
        return server;
    }

    @Test
    void loadingTlsDoesNotCountAgainstTheServers() throws Exception {
        loading = new CompletableFuture<>();
        Caller<Held> caller = new Caller<>(client.lock("k").lease(Duration.ofSeconds(10)).waitAtMost(Duration.ZERO)::acquire);
        Caller<FakeServer.Frame> server = awaitSlowHandshake();
        pass(2 * Timers.RETRY_TIME);
        assertFalse(caller.isDone());
        loading.complete(null);
        FakeServer.Frame acquire = server.get();
        pass(2 * SECOND); // so late a grant is renewed first, and that request must get the added time too
        a.answer(acquire, 'A');
        a.answer(a.expect('P'), 'K');
        assertTrue(caller.get().isValid());
        assertEquals(List.of(), warningsWith("no server answered"));
    }

    @Test
    void theLeaderTimeoutGoesOnAfterTheLoading() throws Exception {
        loading = new CompletableFuture<>();
        Caller<Void> ping = Caller.running(client::ping);
        Caller<FakeServer.Frame> server = awaitSlowHandshake();
        pass(2 * Timers.RETRY_TIME);
        loading.complete(null);
        server.get();
        pass(Timers.RETRY_TIME - 1);
        assertFalse(ping.isDone());
        pass(1);
        ping.failsWith(UnavailableException.class);
    }

    @Test
    void aTrustManagerThatHangsDoesNotHoldACallForEver() throws Exception {
        loading = new CompletableFuture<>();
        Caller<Void> ping = Caller.running(client::ping);
        awaitSlowHandshake();
        pass(Limits.SET_UP_TIME_MAX + Timers.RETRY_TIME);
        ping.failsWith(UnavailableException.class);
    }

    @Test
    void theWaitForASilentServerDoesCount() throws Exception {
        a.close();
        a = new FakeServer(a.ip(), a.port(), ServerSocketFactory.getDefault());
        Caller<Void> ping = Caller.running(client::ping);
        try (Socket silent = a.stallNextDial()) {
            assertTrue(silent.getInputStream().read() > 0); // the client has sent its hello
            while (!ping.isDone()) { // it may still be computing for a moment
                pass(SECOND);
                ping.thread.join(20);
            }
        }
        assertTrue(clock.now < Limits.SET_UP_TIME_MAX, "the wait has counted as set-up");
        assertTrue(ping.failsWith(UnavailableException.class).getMessage().contains("HTTP port"));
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
