package ticketlock.example;

import static org.junit.jupiter.api.Assertions.assertEquals;
import static org.junit.jupiter.api.Assertions.assertThrows;
import static org.junit.jupiter.api.Assertions.assertTrue;

import io.opentelemetry.api.common.AttributeKey;
import io.opentelemetry.api.common.Attributes;
import io.opentelemetry.api.trace.Span;
import io.opentelemetry.api.trace.StatusCode;
import io.opentelemetry.context.Scope;
import io.opentelemetry.sdk.metrics.data.HistogramPointData;
import io.opentelemetry.sdk.metrics.data.MetricData;
import io.opentelemetry.sdk.testing.junit5.OpenTelemetryExtension;
import io.opentelemetry.sdk.trace.data.SpanData;
import java.time.Duration;
import java.util.List;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.Timeout;
import org.junit.jupiter.api.extension.RegisterExtension;
import ticketlock.Client;
import ticketlock.ClientClosedException;
import ticketlock.Held;
import ticketlock.test.LockServer;

@Timeout(120)
class LockTelemetryTest {
    @RegisterExtension
    static final OpenTelemetryExtension SDK = OpenTelemetryExtension.create();

    private static final Duration WAIT = Duration.ofMillis(100);

    @Test
    void waitsAreSpansInTheCallersTraceAndBothTimesAreHistograms() throws Exception {
        Span request = SDK.getOpenTelemetry().getTracer("application").spanBuilder("request").startSpan();
        Scope scope = request.makeCurrent();
        try (scope; var server = LockServer.start()) {
            Client client = Client.builder().addresses(server.address()).observer(new LockTelemetry(SDK.getOpenTelemetry())).build();
            try (client; Held held = client.lock("report").acquire()) {
                assertTrue(client.lock(held.keys()).waitAtMost(WAIT).tryAcquire().isEmpty());
            }
            assertThrows(ClientClosedException.class, client.lock("report")::acquire);
        }

        List<SpanData> spans = SDK.getSpans();
        assertEquals(List.of(StatusCode.UNSET, StatusCode.UNSET, StatusCode.ERROR),
                spans.stream().map(span -> span.getStatus().getStatusCode()).toList());
        for (SpanData span : spans) {
            assertEquals(request.getSpanContext(), span.getParentSpanContext());
            assertEquals(List.of("report"), span.getAttributes().get(AttributeKey.stringArrayKey("lock.keys")));
        }
        double refused = seconds("lock.wait.duration", "held");
        assertEquals((spans.get(1).getEndEpochNanos() - spans.get(1).getStartEpochNanos()) / 1e9, refused, 1e-6);
        assertTrue(refused >= WAIT.toMillis() / 2e3);
        assertTrue(seconds("lock.wait.duration", "acquired") > 0);
        assertTrue(seconds("lock.hold.duration", "released") >= refused);
    }

    /** Returns the one value that the histogram has for an outcome. */
    private static double seconds(String name, String outcome) {
        MetricData metric = SDK.getMetrics().stream().filter(each -> each.getName().equals(name)).findAny().orElseThrow();
        assertEquals("s", metric.getUnit());
        Attributes wanted = Attributes.of(AttributeKey.stringKey("outcome"), outcome);
        HistogramPointData point =
                metric.getHistogramData().getPoints().stream().filter(each -> each.getAttributes().equals(wanted)).findAny().orElseThrow();
        assertEquals(1, point.getCount());
        return point.getSum();
    }
}
