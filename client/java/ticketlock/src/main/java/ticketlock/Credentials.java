package ticketlock;

import static java.nio.charset.StandardCharsets.ISO_8859_1;
import static java.nio.charset.StandardCharsets.UTF_8;

import java.io.ByteArrayInputStream;
import java.io.IOException;
import java.io.InputStream;
import java.nio.file.Files;
import java.nio.file.NoSuchFileException;
import java.nio.file.Path;
import java.security.GeneralSecurityException;
import java.security.KeyStore;
import java.security.cert.CertificateException;
import java.security.cert.CertificateFactory;
import java.util.Arrays;
import java.util.regex.Matcher;
import java.util.regex.Pattern;
import javax.net.ssl.SSLContext;
import javax.net.ssl.TrustManagerFactory;

/**
 * What a new connection needs to authenticate the client and the server. A secret may be any bytes, so it is kept as a string with one
 * character for each byte. Any thread may use this, and no monitor is held while a file is read.
 */
final class Credentials {
    // Notepad begins a file with one of these byte order marks.
    private static final String UTF_8_MARK = "\357\273\277";
    private static final Pattern UTF_16_MARK = Pattern.compile("\377\376|\376\377");
    /** Unicode's white space, in UTF-8. */
    private static final String SPACE =
            "(?:\\s|\\xC2[\\x85\\xA0]|\\xE1\\x9A\\x80|\\xE2\\x80[\\x80-\\x8A\\xA8\\xA9\\xAF]|\\xE2\\x81\\x9F|\\xE3\\x80\\x80)";
    private static final Pattern PADDING = Pattern.compile("^(?:" + UTF_8_MARK + ")?" + SPACE + "*+|(?<!" + SPACE + ")" + SPACE + "++\\z");
    /** The servers have the same. */
    private static final int SECRET_FILE_BOUND = 256 << 10;
    /** Finds the beginning of a certificate that is not commented out. */
    private static final Pattern CERTIFICATE = Pattern.compile("(?md)^[^#\n]*?(-----BEGIN CERTIFICATE-----)");

    private final Log log;
    // Each is null if there is no such file, or if it is a pipe: a second read of that would find nothing, or block.
    private final Path secretFile;
    private final Path caFile;

    private String secret;
    private String authorities;
    private SSLContext tls;

    /** Reads the files for the first time. Each of secretFile, tls and caFile may be null. */
    Credentials(String secret, Path secretFile, SSLContext tls, Path caFile, Log log) {
        this.log = log;
        this.secretFile = secretFile != null && Files.isRegularFile(secretFile) ? secretFile : null;
        this.caFile = caFile != null && Files.isRegularFile(caFile) ? caFile : null;
        this.tls = tls;
        this.secret = secret;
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
        return secret;
    }

    /** Returns null for plain TCP. */
    synchronized SSLContext tls() {
        return tls;
    }

    private void readSecret(Path file) throws IOException {
        if (file == null) {
            return;
        }
        String found = secretIn(file, read(file, SECRET_FILE_BOUND));
        if (found == null) {
            throw new IOException(file + " contains no secret: it is empty or has only comments (put a secret that starts with # in"
                    + " quotes)");
        }
        synchronized (this) {
            secret = found;
        }
    }

    /** Follows the rules of client/testdata/secrets.txt. It returns null if the text has no secret. */
    static String secretIn(Path file, String text) throws IOException {
        String found = null;
        String[] lines = text.split("\n");
        for (int i = 0; i < lines.length; i++) {
            String line = PADDING.matcher(lines[i]).replaceAll("");
            if (isTextWithControl(line.getBytes(ISO_8859_1))) {
                throw new IOException("line " + (i + 1) + " of " + file + " contains a control character: save the file as UTF-8, with LF"
                        + " or CRLF line ends");
            }
            if (found == null && !line.isEmpty() && !line.startsWith("#")) {
                found = line.replaceFirst("(?s)^([\"'])(.+)\\1\\z", "$2");
            }
        }
        return found;
    }

    private static boolean isTextWithControl(byte[] line) {
        String text = new String(line, UTF_8);
        return text.chars().anyMatch(c -> c != '\t' && Character.isISOControl(c)) && Arrays.equals(text.getBytes(UTF_8), line);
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
            SSLContext context = trusting(file, text);
            synchronized (this) {
                authorities = text;
                tls = context;
            }
        } catch (CertificateException e) {
            throw new IOException(file + " contains a certificate that cannot be read: copy it again, with each BEGIN and END on a line of"
                    + " its own", e);
        } catch (GeneralSecurityException e) {
            throw new IOException("cannot trust the certificates in " + file + ": " + e.getMessage(), e);
        }
    }

    /** The JDK reads each certificate by itself. Given the whole file, it would skip an indented one, and fail at a private key. */
    private static SSLContext trusting(Path file, String pem) throws GeneralSecurityException, IOException {
        KeyStore store = KeyStore.getInstance(KeyStore.getDefaultType());
        store.load(null, null);
        byte[] bytes = pem.getBytes(ISO_8859_1);
        for (Matcher begin = CERTIFICATE.matcher(pem); begin.find();) {
            var rest = new ByteArrayInputStream(bytes, begin.start(1), bytes.length - begin.start(1));
            store.setCertificateEntry(String.valueOf(store.size()), CertificateFactory.getInstance("X.509").generateCertificate(rest));
        }
        if (store.size() == 0) {
            throw new IOException(file + " contains no certificate in PEM format");
        }
        TrustManagerFactory trust = TrustManagerFactory.getInstance(TrustManagerFactory.getDefaultAlgorithm());
        trust.init(store);
        SSLContext context = SSLContext.getInstance("TLS");
        context.init(null, trust.getTrustManagers(), null);
        return context;
    }

    /** Returns a character for each byte of the file, without a byte order mark. */
    static String read(Path file) throws IOException {
        return read(file, Integer.MAX_VALUE);
    }

    private static String read(Path file, int bound) throws IOException {
        String text;
        try (InputStream in = Files.newInputStream(file)) {
            text = new String(in.readNBytes(bound), ISO_8859_1);
        } catch (IOException e) {
            throw new IOException("cannot read " + file + ": " + (e instanceof NoSuchFileException ? "no such file" : e), e);
        }
        if (text.length() == bound) {
            throw new IOException(file + " is too large: it must be under " + (bound >> 10) + " KiB");
        }
        if (UTF_16_MARK.matcher(text).lookingAt()) {
            throw new IOException(file + " is encoded as UTF-16: save it as UTF-8");
        }
        return text.startsWith(UTF_8_MARK) ? text.substring(UTF_8_MARK.length()) : text;
    }
}
