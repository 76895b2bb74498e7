package benchmarks

import (
	"fmt"
	"strconv"
	"time"

	"github.com/HdrHistogram/hdrhistogram-go"
)

// Result is what a run came to. As JSON it is one line.
type Result struct {
	Target   string `json:"target"`
	Wire     int    `json:"wire,omitempty"` // 3; else that of the target
	Set      int    `json:"set,omitempty"`  // keys of each pair, where they are several
	Conns    int    `json:"conns"`
	Pipeline int    `json:"pipeline"`
	Keys     string `json:"keys"` // "unique", or how many are shared
	Held     int    `json:"held"` // keys that were acquired to stay held
	// Rate is that of an open loop, in pairs a second.
	Rate    float64 `json:"rate,omitempty"`
	Seconds float64 `json:"seconds"`
	// Pairs that were done in time. Of a run that holds keys: grants.
	Pairs uint64 `json:"pairs"`
	// TimedOut are acquires that did so, as they were to.
	TimedOut uint64 `json:"timed_out,omitempty"`
	// Errors are pairs that went wrong: at a cap, released too late, or never
	// answered.
	Errors uint64 `json:"errors"`
	// Retries are acquires that found the key held and were sent again. Ticketd
	// has a queue instead.
	Retries     uint64  `json:"retries"`
	PairsPerSec float64 `json:"pairs_per_s"`
	// Latencies of a whole pair, retries and waits included, in microseconds. In
	// an open loop they count from when the pair should have begun, and what was
	// never answered is among them with the time it had taken at the end.
	P50  float64 `json:"p50_us"`
	P99  float64 `json:"p99_us"`
	P999 float64 `json:"p999_us"`
	Max  float64 `json:"max_us"`
	// Curve is more of them: a percentile, and its microseconds.
	Curve [][2]float64 `json:"curve_us"`
	// LateP99 is how much later than asked for acquires timed out.
	LateP99 float64 `json:"timed_out_late_p99_us,omitempty"`
}

func (c *Config) result(workers []*worker) Result {
	r := Result{Target: c.Target, Conns: c.Conns, Pipeline: c.Pipeline, Keys: "unique", Held: c.Hold, Rate: c.Rate}
	if c.Wire == 3 {
		r.Wire, r.Set = c.Wire, c.Set
	}
	if c.Keys > 0 {
		r.Keys = strconv.Itoa(c.Keys)
	}
	all, late := newLatencies(), newLatencies()
	var longest time.Duration
	for _, w := range workers {
		// They are of one shape: nothing is lost.
		all.Merge(w.latency.Histogram)
		late.Merge(w.late.Histogram)
		r.Pairs += w.pairs
		r.TimedOut += w.timedOut
		r.Errors += w.errors
		r.Retries += w.retries
		longest = max(longest, w.ended)
	}
	r.Seconds = longest.Seconds()
	if r.Seconds > 0 {
		r.PairsPerSec = float64(r.Pairs) / r.Seconds
	}
	r.P50, r.P99 = all.micros(50), all.micros(99)
	r.P999, r.Max = all.micros(99.9), all.micros(100)
	r.Curve, r.LateP99 = all.curve(), late.micros(99)
	return r
}

// String is a Result for people.
func (r Result) String() string {
	what := "acquire/release pairs"
	if r.Held > 0 {
		what = "keys acquired and left held"
	}
	if r.TimedOut > 0 {
		what += fmt.Sprintf(", and %d time-outs,", r.TimedOut)
	}
	return fmt.Sprintf(`%s: %d connections, %d in flight on each, keys: %s
%d %s in %.2f s: %.0f per second
%d errors, %d retries
latency: p50 %.0f µs, p99 %.0f µs, p99.9 %.0f µs, max %.0f µs`,
		r.Target, r.Conns, r.Pipeline, r.Keys, r.Pairs, what, r.Seconds, r.PairsPerSec,
		r.Errors, r.Retries, r.P50, r.P99, r.P999, r.Max)
}

// percentiles are those that Result.Curve has.
var percentiles = []float64{0, 10, 25, 50, 75, 90, 95, 99, 99.5, 99.9, 99.95, 99.99, 99.999, 100}

// latencies counts how long things took, in nanoseconds, to three digits.
// Counting allocates nothing.
type latencies struct{ *hdrhistogram.Histogram }

func newLatencies() latencies {
	return latencies{hdrhistogram.New(1, int64(latencyMax), 3)}
}

// add counts what is longer than latencyMax as that.
func (l latencies) add(ns int64) {
	// Within these bounds it has no errors.
	_ = l.RecordValue(min(max(ns, 0), int64(latencyMax)))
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
