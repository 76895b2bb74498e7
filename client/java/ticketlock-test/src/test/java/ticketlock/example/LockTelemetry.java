package ticketlock.example;

import io.opentelemetry.api.OpenTelemetry;
import io.opentelemetry.api.common.AttributeKey;
import io.opentelemetry.api.common.Attributes;
import io.opentelemetry.api.metrics.DoubleHistogram;
import io.opentelemetry.api.trace.Span;
import io.opentelemetry.api.trace.StatusCode;
import io.opentelemetry.api.trace.Tracer;
import java.time.Instant;
import java.util.List;
import java.util.Locale;
import java.util.function.Consumer;
import ticketlock.LockEvent;

/**
 * Reports locks to OpenTelemetry. Copy it into your application, and make the client with
 * {@code Client.builder().environment().observer(new LockTelemetry(openTelemetry)).build()}.
 */
public final class LockTelemetry implements Consumer<LockEvent> {
    private static final AttributeKey<String> OUTCOME = AttributeKey.stringKey("outcome");
    private static final AttributeKey<List<String>> KEYS = AttributeKey.stringArrayKey("lock.keys");
    /** The default buckets are meant for milliseconds. */
    private static final List<Double> BUCKETS = List.of(0.001, 0.005, 0.025, 0.1, 0.5, 1.0, 5.0, 30.0, 120.0, 600.0);

    private final Tracer tracer;
    private final DoubleHistogram waits;
    private final DoubleHistogram holds;

    public LockTelemetry(OpenTelemetry telemetry) {
        tracer = telemetry.getTracer("ticketlock");
        waits = histogram(telemetry, "lock.wait.duration");
        holds = histogram(telemetry, "lock.hold.duration");
    }

    private static DoubleHistogram histogram(OpenTelemetry telemetry, String name) {
        return telemetry.getMeter("ticketlock").histogramBuilder(name).setUnit("s").setExplicitBucketBoundariesAdvice(BUCKETS).build();
    }

    @Override
    public void accept(LockEvent event) {
        // The metrics have no keys, because each key would make a time series of its own.
        Attributes outcome = Attributes.of(OUTCOME, event.outcome().name().toLowerCase(Locale.ROOT));
        if (event.kind() == LockEvent.Kind.END) {
            holds.record(event.held().toNanos() / 1e9, outcome);
            return;
        }
        waits.record(event.waited().toNanos() / 1e9, outcome);
        // This event comes on the caller's thread, so the caller's span is the parent.
        Instant now = Instant.now();
        Span span = tracer.spanBuilder("lock.wait").setStartTimestamp(now.minus(event.waited()))
                .setAllAttributes(outcome).setAttribute(KEYS, event.keys()).startSpan();
        if (event.outcome() == LockEvent.Outcome.FAILED) {
            span.setStatus(StatusCode.ERROR);
            event.error().ifPresent(span::recordException);
        }
        span.end(now);
    }
}
