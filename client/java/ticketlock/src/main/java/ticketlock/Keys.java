package ticketlock;

import static java.nio.charset.StandardCharsets.UTF_8;

import java.util.Arrays;
import java.util.HashMap;
import java.util.List;
import java.util.Map;

/** The valid keys of one lock or of a pool, in the byte order that the protocol asks for. */
final class Keys {
    static final int SET_KEYS_MAX = 16;
    static final int POOL_KEYS_MAX = 64;

    private final byte[][] encoded;
    /** The names as the caller has given them. For the grant of a pool, they include those that it has not got. */
    private final String[] given;

    /** Names that have the same key count once. */
    Keys(String... names) {
        this(encode(names, SET_KEYS_MAX, "a lock"), names.clone());
    }

    private Keys(byte[][] encoded, String[] given) {
        this.encoded = encoded;
        this.given = given;
    }

    /** Is like the constructor, for a request that is about only some of its keys. */
    static Keys ofPool(String... names) {
        return new Keys(encode(names, POOL_KEYS_MAX, "a pool"), names.clone());
    }

    private static byte[][] encode(String[] names, int most, String what) {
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
        if (count < 1 || count > most) {
            String advice = count > 0 && most == SET_KEYS_MAX ? "; for more, see docs/FENCING.md#lock-more-than-16-keys" : "";
            throw new IllegalArgumentException(what + " must have 1 to " + most + " keys, but has " + count + advice);
        }
        return count == all.length ? all : Arrays.copyOf(all, count);
    }

    /** Returns the keys of the grant that a request for these keys has got or found. They keep the caller's names. */
    Keys grantedBy(Reply reply) {
        return reply.op() == Reply.RECEIPT ? new Keys(reply.grantedKeys().encoded, given) : this;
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

    boolean containsAll(Keys other) {
        return Arrays.stream(other.encoded).allMatch(this::contains);
    }

    /** Returns the keys as text. */
    List<String> names() {
        return Arrays.stream(encoded).map(key -> new String(key, UTF_8)).toList();
    }

    /** Returns all names that the caller has given, in its order. */
    List<String> asGiven() {
        return List.of(given);
    }

    /** Returns the caller's name for each key. A key that the caller has not named is its own name. */
    List<String> givenNames() {
        Map<String, String> mapped = new HashMap<>();
        for (String name : given) {
            String key = Names.keyForUnchecked(name);
            if (!key.equals(name)) {
                mapped.put(key, name);
            }
        }
        return names().stream().map(key -> mapped.getOrDefault(key, key)).toList();
    }

    @Override
    public String toString() {
        return String.join(", ", names().stream().map(Quoting::quote).toList());
    }
}
