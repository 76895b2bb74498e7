// Package opentelemetry is an example that reports locks to OpenTelemetry. Copy this file into your
// application, and give the result of Observer to client.WithObserver.
package opentelemetry

import (
	"context"
	"errors"
	"time"

	"go.opentelemetry.io/otel/attribute"
	"go.opentelemetry.io/otel/codes"
	"go.opentelemetry.io/otel/metric"
	"go.opentelemetry.io/otel/trace"

	"ticketing/client"
)

// Observer records how long locks are waited for and held, and adds each wait to its caller's trace.
func Observer(tracer trace.Tracer, meter metric.Meter) (func(context.Context, client.Event), error) {
	// The default buckets are made for milliseconds.
	buckets := metric.WithExplicitBucketBoundaries(0.001, 0.005, 0.025, 0.1, 0.5, 2.5, 10, 60, 300, 3600)
	waits, waitsErr := meter.Float64Histogram("lock.wait.duration", metric.WithUnit("s"), buckets)
	holds, holdsErr := meter.Float64Histogram("lock.hold.duration", metric.WithUnit("s"), buckets)
	if err := errors.Join(waitsErr, holdsErr); err != nil {
		return nil, err
	}
	return func(ctx context.Context, e client.Event) {
		// The keys stay out of the metrics, where each would become a time series.
		outcome := attribute.String("outcome", string(e.Outcome))
		if e.Kind == client.EventEnd {
			holds.Record(ctx, e.Held.Seconds(), metric.WithAttributes(outcome))
			return
		}
		waits.Record(ctx, e.Waited.Seconds(), metric.WithAttributes(outcome))

		now := time.Now()
		_, span := tracer.Start(ctx, "lock.wait", trace.WithTimestamp(now.Add(-e.Waited)),
			trace.WithAttributes(outcome, attribute.StringSlice("lock.keys", e.Keys)))
		if e.Outcome == client.OutcomeFailed {
			span.SetStatus(codes.Error, e.Err.Error())
		}
		span.End(trace.WithTimestamp(now))
	}, nil
}
