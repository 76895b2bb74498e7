package starter;

import static org.assertj.core.api.Assertions.assertThat;

import java.time.Duration;
import java.util.concurrent.BlockingQueue;
import java.util.concurrent.LinkedBlockingQueue;
import org.junit.jupiter.api.AfterEach;
import org.junit.jupiter.api.BeforeEach;
import org.junit.jupiter.api.Test;
import org.springframework.integration.leader.Context;
import org.springframework.integration.leader.DefaultCandidate;
import org.springframework.integration.support.leader.LockRegistryLeaderInitiator;
import ticketlock.Client;
import ticketlock.spring.TicketLockRegistry;
import ticketlock.test.Link;

/** Spring Integration's own leader election, with its default heartbeat, on the registry. */
class LeaderElectionTest extends WithServer {
    private static final String ROLE = "leader";
    private static final Duration LEASE = Duration.ofSeconds(12);

    private final BlockingQueue<String> events = new LinkedBlockingQueue<>();
    private Member first;
    private Member second;

    private final class Member {
        final Link link = new Link(SERVER);
        final Client client = Client.builder().addresses(link.address()).build();
        final LockRegistryLeaderInitiator initiator;

        Member(String name) throws Exception {
            initiator = new LockRegistryLeaderInitiator(new TicketLockRegistry(client, LEASE), new DefaultCandidate(name, ROLE) {
                @Override
                public void onGranted(Context context) {
                    events.add(name + " leads");
                }

                @Override
                public void onRevoked(Context context) {
                    events.add(name + " steps down");
                }
            });
        }
    }

    @BeforeEach
    void electTheFirst() throws Exception {
        first = new Member("first");
        second = new Member("second");
        first.initiator.start();
        assertThat(events.take()).isEqualTo("first leads");
    }

    @AfterEach
    void stop() throws Exception {
        first.initiator.stop();
        second.initiator.stop();
        while (isHeld(ROLE)) {
            Thread.sleep(10);
        }
        for (Member member : new Member[] {first, second}) {
            member.client.close();
            member.link.close();
        }
    }

    private void assertStepsDownWithinALease(Runnable fault) throws InterruptedException {
        long began = System.nanoTime();
        fault.run();
        assertThat(events.take()).isEqualTo("first steps down");
        assertThat(Duration.ofNanos(System.nanoTime() - began)).isLessThan(LEASE);
    }

    @Test
    void afterAForcedReleaseTheLeaderStepsDownAndIsElectedAgain() throws Exception {
        assertStepsDownWithinALease(() -> SERVER.forceRelease(ROLE));
        assertThat(events.take()).isEqualTo("first leads");
    }

    @Test
    void aLeaderThatIsCutOffStepsDownBeforeAnotherIsElected() throws Exception {
        second.initiator.start();
        assertStepsDownWithinALease(first.link::cut);
        assertThat(events.take()).isEqualTo("second leads");
        assertThat(first.initiator.getContext().isLeader()).isFalse();

        first.link.mend();
        second.initiator.stop();
        assertThat(new String[] {events.take(), events.take()}).containsExactlyInAnyOrder("second steps down", "first leads");
    }
}
