package ticketlock;

import static java.nio.charset.StandardCharsets.ISO_8859_1;

import java.io.ByteArrayInputStream;
import java.io.IOException;
import java.nio.file.Files;
import java.nio.file.NoSuchFileException;
import java.nio.file.Path;
import java.security.GeneralSecurityException;
import java.security.KeyStore;
import java.security.cert.CertificateFactory;
import java.util.Base64;
import java.util.List;
import java.util.regex.Matcher;
import java.util.regex.Pattern;
import java.util.stream.Stream;
import javax.net.ssl.SSLContext;
import javax.net.ssl.TrustManagerFactory;

/**
 * What a new connection needs to authenticate the client and the server. A secret may be any bytes, so it is kept as a string with one
 * character for each byte. Any thread may use this, and no monitor is held while a file is read.
 */
final class Credentials {
    /** The three bytes with which Notepad starts a file in UTF-8. */
    private static final String BYTE_ORDER_MARK = new String(new byte[] {(byte) 0xEF, (byte) 0xBB, (byte) 0xBF}, ISO_8859_1);
    private static final Pattern CERTIFICATE = Pattern.compile("-----BEGIN CERTIFICATE-----([^-]*)-----END CERTIFICATE-----");

    private final Log log;
    // Each is null if there is no such file, or if it is a pipe: a second read of that would find nothing, or block.
    private final Path secretFile;
    private final Path caFile;

    /** What the secret may be. There are several if its line has quotes or spaces around it. */
    private List<String> spellings;
    private int nextSpelling;
    private String authorities;
    private SSLContext tls;

    /** Reads the files for the first time. Each of secretFile, tls and caFile may be null. */
    Credentials(String secret, Path secretFile, SSLContext tls, Path caFile, Log log) {
        this.log = log;
        this.secretFile = secretFile != null && Files.isRegularFile(secretFile) ? secretFile : null;
        this.caFile = caFile != null && Files.isRegularFile(caFile) ? caFile : null;
        this.tls = tls;
        spellings = List.of(secret);
        try {
            readSecret(secretFile);
            readAuthorities(caFile);
        } catch (IOException e) {
            throw new IllegalArgumentException(e.getMessage(), e);
        }
    }

    /** Reads the files again. One that is being replaced may be missing or empty for a moment, so a failure is only logged. */
    void reload() {
        try {
            readSecret(secretFile);
        } catch (IOException e) {
            log.trouble("using the last contents of the secret file", e);
        }
        try {
            readAuthorities(caFile);
        } catch (IOException e) {
            log.trouble("using the last contents of the CA file", e);
        }
    }

    synchronized String secret() {
        return spellings.get(nextSpelling);
    }

    /** Moves on to the next spelling. */
    synchronized void refused(String secret) {
        nextSpelling = (spellings.indexOf(secret) + 1) % spellings.size();
    }

    /** Returns null for plain TCP. */
    synchronized SSLContext tls() {
        return tls;
    }

    private void readSecret(Path file) throws IOException {
        if (file == null) {
            return;
        }
        List<String> found = spellingsIn(read(file));
        if (found.isEmpty()) {
            throw new IOException(file + " has no secret; put one that starts with # in quotes");
        }
        synchronized (this) {
            if (!found.equals(spellings)) {
                spellings = found;
                nextSpelling = 0;
            }
        }
    }

    /** Returns what the first line may mean that is neither blank nor a comment. */
    static List<String> spellingsIn(String text) {
        for (String line : text.split("\r*(\n|\\z)")) {
            String written = line.startsWith(BYTE_ORDER_MARK) ? line.substring(BYTE_ORDER_MARK.length()) : line;
            String trimmed = written.replaceAll("^\\s+|\\s+\\z", ""); // $ would also match before a last byte of 0x85
            if (!trimmed.isEmpty() && !trimmed.startsWith("#")) {
                String bare = trimmed.replaceFirst("(?s)^([\"'])(.+)\\1\\z", "$2");
                return bare.equals(written) ? List.of(line) : Stream.of(line, written, trimmed, bare).distinct().toList();
            }
        }
        return List.of();
    }

    private void readAuthorities(Path file) throws IOException {
        if (file == null) {
            return;
        }
        String text = read(file);
        synchronized (this) {
            if (text.equals(authorities)) {
                return;
            }
        }
        try {
            SSLContext context = trusting(text);
            synchronized (this) {
                authorities = text;
                tls = context;
            }
        } catch (GeneralSecurityException | IllegalArgumentException e) {
            throw new IOException(file + " is not a PEM file of CA certificates: " + e.getMessage(), e);
        }
    }

    private static SSLContext trusting(String pem) throws GeneralSecurityException, IOException {
        KeyStore store = KeyStore.getInstance(KeyStore.getDefaultType());
        store.load(null, null);
        for (Matcher block = CERTIFICATE.matcher(withoutComments(pem)); block.find();) {
            var der = new ByteArrayInputStream(Base64.getMimeDecoder().decode(block.group(1)));
            store.setCertificateEntry(String.valueOf(store.size()), CertificateFactory.getInstance("X.509").generateCertificate(der));
        }
        if (store.size() == 0) {
            throw new GeneralSecurityException("it has no certificate");
        }
        TrustManagerFactory trust = TrustManagerFactory.getInstance(TrustManagerFactory.getDefaultAlgorithm());
        trust.init(store);
        SSLContext context = SSLContext.getInstance("TLS");
        context.init(null, trust.getTrustManagers(), null);
        return context;
    }

    /** Returns the text of a file without its comments, which go from a # to the end of the line. */
    static String withoutComments(String text) {
        return text.replaceAll("#[^\r\n]*", "");
    }

    private static String read(Path file) throws IOException {
        String text;
        try {
            text = new String(Files.readAllBytes(file), ISO_8859_1);
        } catch (IOException e) {
            throw new IOException("cannot read " + file + ": " + (e instanceof NoSuchFileException ? "no such file" : e), e);
        }
        if (text.chars().filter(character -> character == 0).count() > text.length() / 4) {
            throw new IOException(file + " is encoded as UTF-16: save it as UTF-8");
        }
        return text;
    }
}
