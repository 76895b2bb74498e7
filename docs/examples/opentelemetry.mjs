// Reports the locks of a Node client to OpenTelemetry. Set up the SDK first, and then make the client:
//
//   const locks = Client.fromEnvironment({ observer: openTelemetryObserver() });
import { metrics, SpanStatusCode, trace } from "@opentelemetry/api";

// The default buckets are meant for milliseconds.
const inSeconds = { unit: "s", advice: { explicitBucketBoundaries: [0.001, 0.01, 0.1, 1, 10, 60, 600] } };

export function openTelemetryObserver() {
  const tracer = trace.getTracer("ticketlock");
  const meter = metrics.getMeter("ticketlock");
  const waits = meter.createHistogram("lock.wait.duration", inSeconds);
  const holds = meter.createHistogram("lock.hold.duration", inSeconds);

  // Keys go only into spans. As attributes of a metric, each would make a time series of its own.
  return ({ kind, keys, outcome, waitedMs, heldMs, error }) => {
    if (kind === "end") {
      holds.record(heldMs / 1000, { outcome });
      return;
    }
    waits.record(waitedMs / 1000, { outcome });
    // An acquire is reported in its caller's async context, so this is a child of the caller's span.
    const now = Date.now();
    const span = tracer.startSpan("lock.wait", { startTime: new Date(now - waitedMs), attributes: { "lock.keys": keys, outcome } });
    if (outcome === "failed") {
      span.setStatus({ code: SpanStatusCode.ERROR, message: String(error) });
    }
    span.end(new Date(now));
  };
}
