package benchmarks

import (
	"time"

	"github.com/HdrHistogram/hdrhistogram-go"
)

// latencyDigits is the precision of every latency.
const latencyDigits = 3

// percentiles are those that Result.Curve has.
var percentiles = []float64{0, 10, 25, 50, 75, 90, 95, 99, 99.5, 99.9, 99.95, 99.99, 99.999, 100}

// recorder counts how long things took, in nanoseconds. Counting allocates nothing.
type recorder struct{ *hdrhistogram.Histogram }

func newRecorder() recorder { return recorder{hdrhistogram.New(1, int64(latencyMax), latencyDigits)} }

// add caps a value at latencyMax.
func (r recorder) add(ns int64) {
	// Within these bounds it has no errors.
	_ = r.RecordValue(min(max(ns, 0), int64(latencyMax)))
}

// take returns what was counted, and begins anew.
func (r recorder) take() latencies {
	l := newLatencies()
	l.MergeFrom(r.Histogram)
	r.Reset()
	return l
}

// latencies are what a recorder has counted. They take memory only for the values that occur. With a
// recorder's 230 kB for each second, the log of a night would not fit into memory.
type latencies struct{ *hdrhistogram.PackedHistogram }

func newLatencies() latencies {
	return latencies{hdrhistogram.NewPacked(1, int64(latencyMax), latencyDigits)}
}

// micros returns a percentile in microseconds; 0 of an empty histogram.
func (l latencies) micros(percentile float64) float64 {
	return float64(time.Duration(l.ValueAtPercentile(percentile))) / float64(time.Microsecond)
}

// curve is a percentile and its microseconds, for each of percentiles.
func (l latencies) curve() [][2]float64 {
	points := make([][2]float64, len(percentiles))
	for i, p := range percentiles {
		points[i] = [2]float64{p, l.micros(p)}
	}
	return points
}
