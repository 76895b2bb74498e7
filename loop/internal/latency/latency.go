// Package latency records durations in histograms that Prometheus can read.
package latency

import (
	"slices"
	"time"

	"github.com/VictoriaMetrics/metrics"
)

var bucketSeconds = []float64{
	10e-6, 25e-6, 50e-6, 100e-6, 250e-6, 500e-6, 0.001, 0.0025, 0.005, 0.01, 0.025, 0.05, 0.1, 0.25, 0.5, 1, 2.5, 5, 10, 25, 50,
}

const (
	// sampleInterval is the least time between the beginnings of two samples.
	sampleInterval = time.Millisecond
	// openMax bounds the samples that pile up during a stall.
	openMax = 4096
)

// NewHistogram adds a histogram of seconds to set.
func NewHistogram(set *metrics.Set, name string) *metrics.PrometheusHistogram {
	return set.NewPrometheusHistogramExt(name, bucketSeconds)
}

// Sampler times some of a series of numbered operations that end in order. Samples
// overlap: one at a time would count a stall once, however many operations it delays.
// Times are readings of one clock. One goroutine at a time may use it.
type Sampler struct {
	Histogram interface{ Update(seconds float64) }

	next time.Duration
	open []sample // oldest first
}

type sample struct {
	number uint64
	began  time.Duration
}

// Due reports whether an operation that begins now should be timed.
func (s *Sampler) Due(now time.Duration) bool { return now >= s.next && len(s.open) < openMax }

// Begin starts to time an operation.
func (s *Sampler) Begin(number uint64, now time.Duration) {
	s.open, s.next = append(s.open, sample{number, now}), now+sampleInterval
}

// Awaits reports whether End would record anything, which spares reading the clock.
func (s *Sampler) Awaits(upTo uint64) bool { return len(s.open) > 0 && s.open[0].number <= upTo }

// End records the operations up to a number.
func (s *Sampler) End(upTo uint64, now time.Duration) {
	ended := 0
	for ; ended < len(s.open) && s.open[ended].number <= upTo; ended++ {
		s.Histogram.Update((now - s.open[ended].began).Seconds())
	}
	s.open = slices.Delete(s.open, 0, ended)
}

// Abandon forgets the operations that have not ended.
func (s *Sampler) Abandon() { s.open = s.open[:0] }
