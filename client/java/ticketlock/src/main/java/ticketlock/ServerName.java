package ticketlock;

import java.security.cert.CertificateParsingException;
import java.security.cert.X509Certificate;
import java.util.Collection;
import java.util.List;
import java.util.Locale;
import java.util.Objects;
import java.util.regex.Pattern;
import javax.net.ssl.SSLException;
import javax.net.ssl.SSLPeerUnverifiedException;

/** The host name or IP address that a server's certificate must have. */
record ServerName(String text) {
    /** The type of a DNS name among a certificate's subject alternative names. */
    private static final Integer DNS_NAME = 2;
    private static final Pattern ASCII_NAME = Pattern.compile("[\\w.-]+");
    /** An underscore, or a hyphen at either end of a label. */
    private static final Pattern IRREGULAR = Pattern.compile("_|(^|\\.)-|-(\\.|$)");

    /** Drops a final dot, which is for the resolver. TLS forbids it. */
    ServerName(Address address) {
        this(address.host().replaceFirst("\\.$", ""));
    }

    /** Reports whether the JDK refuses every certificate for this name, although DNS allows it and Docker Compose makes such names. */
    boolean isRefusedByJdk() {
        return ASCII_NAME.matcher(text).matches() && IRREGULAR.matcher(text).find();
    }

    /** Stands in for the JDK's check of a DNS name. A wildcard matches exactly the first label, and the common name does not count. */
    void check(X509Certificate certificate) throws SSLException {
        String exact = text.toLowerCase(Locale.ROOT);
        List<String> accepted = List.of(exact, exact.replaceFirst("^[^.]+\\.", "*."));
        Collection<List<?>> names;
        try {
            names = Objects.requireNonNullElse(certificate.getSubjectAlternativeNames(), List.of());
        } catch (CertificateParsingException e) {
            throw new SSLException("cannot read the names in the server's certificate: " + e.getMessage(), e);
        }
        if (names.stream().filter(name -> DNS_NAME.equals(name.get(0)))
                .noneMatch(name -> accepted.contains(name.get(1).toString().toLowerCase(Locale.ROOT)))) {
            throw new SSLPeerUnverifiedException("the server's certificate is not valid for " + text);
        }
    }
}
