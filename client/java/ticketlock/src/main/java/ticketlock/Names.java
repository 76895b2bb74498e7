package ticketlock;

import static java.nio.charset.StandardCharsets.UTF_8;

import java.util.HexFormat;
import java.util.Objects;

/**
 * Maps the names of locks to keys, as docs/reference/PROTOCOL.md describes. Applications call {@link Client#keyFor}. The mapping must never
 * change, or two versions of an application, or two languages, would hold the same lock at once.
 */
public final class Names {
    private static final int NAME_BYTES_MAX = 64 << 10;
    private static final int KEY_BYTES_MAX = 128;
    private static final int HASH_BYTES = 16;
    private static final int READABLE_BYTES_MAX = KEY_BYTES_MAX - 1 - 2 * HASH_BYTES;

    private Names() {
    }

    /**
     * Is like {@link Client#keyFor}, but refuses nothing. It serves adapters for frameworks that allow any string as a name, such as
     * ShedLock. Half of a surrogate pair becomes {@code _} in the key and counts as {@code ?} in the hash, so two names that differ
     * only in such halves share a key. The empty name stays empty, which is not a key.
     */
    public static String keyForUnchecked(String name) {
        return keyFor(name, name.getBytes(UTF_8));
    }

    /** Returns the key in UTF-8, or throws IllegalArgumentException. */
    static byte[] encodedKeyFor(String name) {
        byte[] bytes = Objects.requireNonNull(name, "name").getBytes(UTF_8);
        if (bytes.length < 1 || bytes.length > NAME_BYTES_MAX) {
            throw new IllegalArgumentException("a lock's name must be 1 to " + NAME_BYTES_MAX + " bytes of UTF-8, but has " + bytes.length);
        }
        if (isKey(name, bytes)) {
            return bytes;
        }
        String key = keyFor(name, bytes);
        if (name.codePoints().anyMatch(Names::isHalfOfPair)) { // it is encoded as "?", which would give two names one lock
            throw new IllegalArgumentException("a lock's name must be Unicode text, but has half of a surrogate pair: "
                    + Quoting.quote(key));
        }
        return key.getBytes(UTF_8);
    }

    /** Returns the form in which a holder ID is sent, or throws IllegalArgumentException. */
    static byte[] encodedHolderId(String id) {
        if (id == null || id.isEmpty()) {
            throw new IllegalArgumentException("the holder ID is " + (id == null ? "null" : "empty") + ": is its variable set?");
        }
        try {
            return encodedKeyFor(id);
        } catch (IllegalArgumentException e) {
            throw new IllegalArgumentException("a holder ID has the rules of a name, and " + e.getMessage(), e);
        }
    }

    private static String keyFor(String name, byte[] bytes) {
        if (isKey(name, bytes)) {
            return name;
        }
        // The name's beginning stays, since rights are granted by prefix.
        StringBuilder key = new StringBuilder();
        int keyBytes = 0;
        for (int i = 0; i < name.length(); i = name.offsetByCodePoints(i, 1)) {
            String character = isForbidden(name.codePointAt(i)) ? "_" : Character.toString(name.codePointAt(i));
            keyBytes += character.getBytes(UTF_8).length;
            if (keyBytes > READABLE_BYTES_MAX) {
                break;
            }
            key.append(character);
        }
        return key.append('#').append(HexFormat.of().formatHex(Frames.sha256(bytes), 0, HASH_BYTES)).toString();
    }

    private static boolean isKey(String name, byte[] bytes) {
        if (bytes.length > KEY_BYTES_MAX) {
            return false;
        }
        int i = 0;
        while (i < name.length()) { // a stream would cost every acquire several allocations
            int character = name.codePointAt(i);
            if (isForbidden(character)) {
                return false;
            }
            i += Character.charCount(character);
        }
        return true;
    }

    private static boolean isForbidden(int character) {
        return character == ' ' || character == '\r' || character == '\n' || isHalfOfPair(character);
    }

    private static boolean isHalfOfPair(int character) {
        return character >= Character.MIN_SURROGATE && character <= Character.MAX_SURROGATE;
    }
}
