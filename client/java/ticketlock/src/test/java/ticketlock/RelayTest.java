package ticketlock;

import static org.junit.jupiter.api.Assertions.assertEquals;

import org.junit.jupiter.api.AfterEach;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.Timeout;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.ValueSource;

/** What the shared scenarios do not say about relays. */
@Timeout(120)
class RelayTest {
    private final Player player = new Player("");

    @AfterEach
    void closePlayer() {
        player.close();
    }

    @Test
    void aFollowerThatWasFullIsAskedOnceItHasRoom() {
        player.play("set b greeting=full; client b; try k; within RETRY_TIME k is unavailable");
        player.play("set b greeting=usual; try k; within 2s k is held");
    }

    @ParameterizedTest
    @ValueSource(strings = {"abc", "bc", "c"})
    void theErrorSaysOnceWhyARelayWasRefused(String given) {
        player.play("cut a; set bc relays=refused; client " + given + "; try k; within RETRY_TIME k is unavailable");
        String message = player.errorOf("k").getMessage();
        assertEquals(2, message.split("a relay was refused: it is Monday", -1).length, message);
        assertEquals(given.contains("a"), message.contains("a.test:1: could not connect"), message);
    }

    /** The second address keeps the client from closing the connection only because every member has a spare. */
    @Test
    void aRelayWhoseProbeIsRefusedIsClosed() {
        player.play("set a connect=refused; set b answer=1s; client ab; acquire k; within 5s relays b 1");
        player.cluster.links.getLast().send("Ya.test:1\nEno_leader\n");
        player.play("expect relays b 0");
    }

    @ParameterizedTest
    @ValueSource(strings = {"", " it is Monday"})
    void aReplyAboutARelayThatNobodyAskedForIsAProtocolError(String refusal) {
        player.play("client a; rival w; acquire w; expect waiters a 1");
        player.cluster.links.getFirst().send("Yb.test:1" + refusal + "\n");
        player.play("expect w is failed; expect w says matches");
    }
}
