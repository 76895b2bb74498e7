package ticketlock;

import static java.nio.charset.StandardCharsets.UTF_8;

import java.util.Arrays;
import java.util.List;
import java.util.Objects;

/** The valid keys of one lock, in the byte order that the protocol asks for. */
final class Keys {
    private static final int KEY_BYTES_MAX = 128;
    private static final int KEYS_MAX = 16;

    private final byte[][] encoded;

    Keys(String... keys) {
        if (keys.length < 1 || keys.length > KEYS_MAX) {
            throw new IllegalArgumentException("a lock must have 1 to " + KEYS_MAX + " keys, but has " + keys.length);
        }
        encoded = new byte[keys.length][];
        for (int i = 0; i < keys.length; i++) {
            encoded[i] = encode(Objects.requireNonNull(keys[i], "key"));
        }
        Arrays.sort(encoded, Arrays::compareUnsigned);
        for (int i = 1; i < encoded.length; i++) {
            if (Arrays.equals(encoded[i - 1], encoded[i])) {
                throw new IllegalArgumentException("the key " + Quoting.quote(new String(encoded[i], UTF_8)) + " is given twice");
            }
        }
    }

    private static byte[] encode(String key) {
        byte[] bytes = key.getBytes(UTF_8);
        // Half of a surrogate pair is encoded as "?", which would give two keys one lock.
        boolean valid = bytes.length >= 1 && bytes.length <= KEY_BYTES_MAX && key.equals(new String(bytes, UTF_8));
        if (!valid || key.indexOf(' ') >= 0 || key.indexOf('\n') >= 0 || key.indexOf('\r') >= 0) {
            throw new IllegalArgumentException(
                    "the key " + Quoting.quote(key) + " must be 1 to " + KEY_BYTES_MAX + " bytes of UTF-8 without spaces or line breaks");
        }
        return bytes;
    }

    int count() {
        return encoded.length;
    }

    byte[] get(int index) {
        return encoded[index];
    }

    List<String> names() {
        return Arrays.stream(encoded).map(key -> new String(key, UTF_8)).toList();
    }

    @Override
    public String toString() {
        return String.join(", ", names().stream().map(Quoting::quote).toList());
    }
}
