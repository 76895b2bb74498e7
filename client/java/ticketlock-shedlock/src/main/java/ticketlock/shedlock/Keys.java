package ticketlock.shedlock;

import static java.nio.charset.StandardCharsets.UTF_8;

import java.nio.ByteBuffer;
import java.nio.CharBuffer;
import java.security.MessageDigest;
import java.security.NoSuchAlgorithmException;
import java.util.HexFormat;
import java.util.regex.Pattern;

/**
 * Maps ShedLock's names to keys, as docs/SHEDLOCK.md describes. The mapping must never change, or
 * an old and a new version of an application would run the same job at once.
 */
final class Keys {
    private static final int KEY_BYTES = 128;
    private static final int HASH_BYTES = 16;
    private static final int READABLE_BYTES = KEY_BYTES - "#".length() - 2 * HASH_BYTES;
    /** A surrogate matches only if it is not part of a pair, and then has no form in UTF-8. */
    private static final Pattern FORBIDDEN = Pattern.compile("[ \\r\\n\\p{Cs}]");

    private Keys() {
    }

    static String forName(String name) {
        byte[] bytes = name.getBytes(UTF_8);
        String readable = FORBIDDEN.matcher(name).replaceAll("_");
        if (bytes.length <= KEY_BYTES && readable.equals(name)) {
            return name;
        }
        // The name's beginning stays, since rights are granted by prefix.
        CharBuffer rest = CharBuffer.wrap(readable);
        UTF_8.newEncoder().encode(rest, ByteBuffer.allocate(READABLE_BYTES), true);
        return readable.substring(0, rest.position()) + "#" + HexFormat.of().formatHex(sha256(bytes), 0, HASH_BYTES);
    }

    private static byte[] sha256(byte[] bytes) {
        try {
            return MessageDigest.getInstance("SHA-256").digest(bytes);
        } catch (NoSuchAlgorithmException e) {
            throw new AssertionError("every Java platform has SHA-256", e);
        }
    }
}
