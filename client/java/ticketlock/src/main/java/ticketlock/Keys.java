package ticketlock;

import static java.nio.charset.StandardCharsets.UTF_8;

import java.util.Arrays;
import java.util.List;

/** The valid keys of one lock, in the byte order that the protocol asks for. */
final class Keys {
    private static final int KEYS_MAX = 16;

    private final byte[][] encoded;

    /** Names that have the same key count once. */
    Keys(String... names) {
        byte[][] all = new byte[names.length][];
        for (int i = 0; i < names.length; i++) {
            all[i] = Names.encodedKeyFor(names[i]);
        }
        Arrays.sort(all, Arrays::compareUnsigned);
        int count = 0;
        for (byte[] key : all) {
            if (count == 0 || !Arrays.equals(all[count - 1], key)) {
                all[count++] = key;
            }
        }
        if (count < 1 || count > KEYS_MAX) {
            throw new IllegalArgumentException("a lock must have 1 to " + KEYS_MAX + " keys, but has " + count);
        }
        encoded = count == all.length ? all : Arrays.copyOf(all, count);
    }

    int count() {
        return encoded.length;
    }

    byte[] get(int index) {
        return encoded[index];
    }

    boolean contains(byte[] key) {
        return Arrays.binarySearch(encoded, key, Arrays::compareUnsigned) >= 0;
    }

    List<String> names() {
        return Arrays.stream(encoded).map(key -> new String(key, UTF_8)).toList();
    }

    @Override
    public String toString() {
        return String.join(", ", names().stream().map(Quoting::quote).toList());
    }
}
