package ticketlock.shedlock;

import static org.junit.jupiter.api.Assertions.assertEquals;
import static org.junit.jupiter.api.Assertions.assertNotEquals;
import static ticketlock.shedlock.TicketLockProvider.keyFor;

import java.util.List;
import org.junit.jupiter.api.Test;

/** The hashes come from sha256sum. */
class KeysTest {
    @Test
    void validKeysStay() {
        for (String name : List.of("report", "jobs/größe#1", "a\tb", "\uD83D\uDD12", "x".repeat(128), "é".repeat(64))) {
            assertEquals(name, keyFor(name));
        }
    }

    @Test
    void otherNamesGetAHash() {
        assertEquals("nightly_report#1425b8cd4af8d2ad2482d097c0cfaf75", keyFor("nightly report"));
        assertEquals("a__b#18745f36a05e29072709042d6062ce54", keyFor("a\r\nb"));
        assertEquals("a_#5289f1df3e143b323d3d26e0816d7b06", keyFor("a\uD83D"));
        assertNotEquals(keyFor("a b"), keyFor("a\nb"));
    }

    @Test
    void longNamesAreCutBetweenCharacters() {
        assertEquals("x".repeat(95) + "#0ec9eb33e74510bcdd1f2ea55206e82f", keyFor("x".repeat(129)));
        String padlock = "\uD83D\uDD12";
        assertEquals(padlock.repeat(23) + "#52012652b0da0389e335c95c1aaf4b31", keyFor(padlock.repeat(33)));
    }

    @Test
    void namesThatTheClientRefusesAreMappedToo() {
        assertEquals("x".repeat(95) + "#1abe08ebecf1c18cab71f6fe28aaddf2", keyFor("x".repeat(65_537)));
        assertEquals("__#e270aeb347f2165574c3a5c5bf11d038", keyFor("\uDD12\uD83D"));
        assertEquals("", keyFor(""));
    }
}
