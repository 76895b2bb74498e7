package ticketlock;

import static org.junit.jupiter.api.Assertions.assertEquals;
import static org.junit.jupiter.api.Assertions.assertTrue;

import java.time.Duration;
import java.util.ArrayList;
import java.util.List;
import java.util.concurrent.Executors;
import java.util.concurrent.Future;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.Timeout;

@Timeout(120)
class VirtualThreadsTest {
    /** More than the scheduler ever has carrier threads. */
    private static final int CALLERS = 1000;

    /** The server grants only once all callers wait, which they could not if each kept its carrier. */
    @Test
    void waitingCallersLetGoOfTheirCarriers() throws Exception {
        // The client closes first, which ends the calls that the executor waits for.
        try (var threads = Executors.newVirtualThreadPerTaskExecutor();
                FakeServer server = new FakeServer(); Client client = server.client().build()) {
            List<Future<?>> calls = new ArrayList<>();
            List<FakeServer.Frame> requests = new ArrayList<>();
            for (int i = 0; i < CALLERS; i++) {
                calls.add(threads.submit(client.lock("k").lease(Duration.ofDays(1))::acquire));
            }
            while (requests.size() < CALLERS) {
                FakeServer.Frame request = server.next();
                if (request.op() == 'X') {
                    requests.add(request);
                } else { // a burst has probes among its acquires
                    server.answer(request, 'N');
                }
            }
            for (FakeServer.Frame request : requests) {
                server.answer(request, 'A');
            }
            for (Future<?> call : calls) {
                assertEquals(FakeServer.TOKEN, ((Held) call.get()).token());
            }
        }
    }

    @Test
    void soDoWatchers() throws Exception {
        try (var threads = Executors.newVirtualThreadPerTaskExecutor();
                FakeServer server = new FakeServer(); Client client = server.client().build(new Platform(new TestClock()))) {
            List<Future<KeyState>> states = new ArrayList<>();
            List<FakeServer.Frame> requests = new ArrayList<>();
            for (int i = 0; i < CALLERS; i++) {
                states.add(threads.submit(client.watch("k").iterator()::next));
            }
            while (requests.size() < CALLERS) {
                requests.add(server.expect('F'));
            }
            for (FakeServer.Frame request : requests) {
                server.show(request, new Request.Seen((byte) 0, 0, 0));
            }
            for (Future<KeyState> state : states) {
                assertTrue(state.get().isFree());
            }
        }
    }
}
