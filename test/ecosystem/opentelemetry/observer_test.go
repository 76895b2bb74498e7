package opentelemetry

import (
	"context"
	"errors"
	"maps"
	"slices"
	"testing"
	"time"

	"go.opentelemetry.io/otel/attribute"
	"go.opentelemetry.io/otel/codes"
	sdkmetric "go.opentelemetry.io/otel/sdk/metric"
	"go.opentelemetry.io/otel/sdk/metric/metricdata"
	sdktrace "go.opentelemetry.io/otel/sdk/trace"
	"go.opentelemetry.io/otel/sdk/trace/tracetest"

	"ticketing/client"
	"ticketing/server/servertest"
)

func TestWaitsAndHoldsReachTheSDK(t *testing.T) {
	exporter, reader := tracetest.NewInMemoryExporter(), sdkmetric.NewManualReader()
	tracer := sdktrace.NewTracerProvider(sdktrace.WithSyncer(exporter)).Tracer("test")
	observer, err := Observer(tracer, sdkmetric.NewMeterProvider(sdkmetric.WithReader(reader)).Meter("test"))
	if err != nil {
		t.Fatal(err)
	}
	c, err := client.New(servertest.Start(t).Addrs(), client.WithObserver(observer))
	if err != nil {
		t.Fatal(err)
	}
	defer c.Close()

	const wait = 50 * time.Millisecond
	ctx, request := tracer.Start(t.Context(), "request")
	err = c.Do(ctx, "invoices", func(ctx context.Context, _ *client.Lock) error {
		_, held := c.Acquire(ctx, "invoices", client.WithWait(wait))
		_, invalid := c.Acquire(ctx, "")
		return errors.Join(held, invalid)
	})
	request.End()
	if !errors.Is(err, client.ErrTimeout) || !errors.Is(err, client.ErrArgument) {
		t.Fatal(err)
	}

	spans := exporter.GetSpans()
	if len(spans) != 4 {
		t.Fatalf("got %d spans, want three waits and the request", len(spans))
	}
	parent := spans[3]
	for i, outcome := range []string{"acquired", "held", "failed"} {
		span := spans[i]
		inParent := span.Parent.Equal(parent.SpanContext) && !span.EndTime.After(parent.EndTime)
		if span.Name != "lock.wait" || !inParent || !slices.Contains(span.Attributes, attribute.String("outcome", outcome)) ||
			(span.Status.Code == codes.Error) != (outcome == "failed") {
			t.Errorf("%s: got %+v", outcome, span)
		}
	}
	whole := parent.EndTime.Sub(parent.StartTime)
	if took := spans[1].EndTime.Sub(spans[1].StartTime); took < wait/2 || took > whole {
		t.Errorf("the span of a wait of %v lasts %v", wait, took)
	}

	sums := sumsOfHistograms(t, reader)
	waited, held := "lock.wait.duration s outcome=held", "lock.hold.duration s outcome=released"
	want := []string{held, "lock.wait.duration s outcome=acquired", "lock.wait.duration s outcome=failed", waited}
	if !slices.Equal(slices.Sorted(maps.Keys(sums)), want) || sums[waited] < wait.Seconds()/2 || sums[held] < sums[waited] || sums[held] > whole.Seconds() {
		t.Errorf("got %v", sums)
	}
}

// sumsOfHistograms has an entry for each name, unit and set of attributes.
func sumsOfHistograms(t *testing.T, reader sdkmetric.Reader) map[string]float64 {
	var collected metricdata.ResourceMetrics
	if err := reader.Collect(t.Context(), &collected); err != nil {
		t.Fatal(err)
	}
	sums := map[string]float64{}
	for _, m := range collected.ScopeMetrics[0].Metrics {
		for _, point := range m.Data.(metricdata.Histogram[float64]).DataPoints {
			sums[m.Name+" "+m.Unit+" "+point.Attributes.Encoded(attribute.DefaultEncoder())] = point.Sum
		}
	}
	return sums
}
