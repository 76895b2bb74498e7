"""Reports a client's locks to OpenTelemetry: each wait as a span in the caller's trace, and two histograms.

Use it like this, once the SDK is set up:

    observer = lock_observer(trace.get_tracer("locks"), metrics.get_meter("locks"))
    set_default_client(Client(observer=observer))
"""

import time
from collections.abc import Callable

from opentelemetry.metrics import Meter
from opentelemetry.trace import StatusCode, Tracer
from ticketlock import LockEvent

BUCKETS = [0.001, 0.005, 0.025, 0.1, 0.5, 2.5, 10, 60, 300]  # the SDK's own suit milliseconds


def lock_observer(tracer: Tracer, meter: Meter) -> Callable[[LockEvent], None]:
    waits = meter.create_histogram("lock.wait.duration", unit="s", explicit_bucket_boundaries_advisory=BUCKETS)
    holds = meter.create_histogram("lock.hold.duration", unit="s", explicit_bucket_boundaries_advisory=BUCKETS)

    def observe(event: LockEvent) -> None:
        outcome = {"outcome": event.outcome}  # no keys, because each would be a time series
        if event.kind == "end":
            holds.record(event.held, outcome)
            return
        waits.record(event.waited, outcome)
        # This event comes in the caller's context, so the caller's span becomes the parent.
        began = time.time_ns() - int(event.waited * 1e9)
        span = tracer.start_span("lock.wait", start_time=began, attributes={"lock.keys": event.keys, **outcome})
        if event.outcome == "failed":
            span.set_status(StatusCode.ERROR, str(event.error))
        span.end()

    return observe
