package main

import (
	"slices"
	"strings"

	"ticketing/benchmarks"
)

// record is one figure: a load on one target, what its keys or connections cost in
// memory, or the result of a trial.
type record struct {
	machine
	placement

	Part   string `json:"part"`   // of the comparison; see plan.go
	Regime string `json:"regime"` // the same
	Load   string `json:"load"`
	Target string `json:"target"`
	// Variant is the version and threading of Redis. Screening has the pairs per second
	// of all its variants in one short run each.
	Variant   string             `json:"variant,omitempty"`
	Screening map[string]float64 `json:"screening,omitempty"`
	// Server and Command produced this figure; ADDR stands for the server's address.
	Server  string `json:"server"`
	Command string `json:"command"`
	// Held is how many keys were held all the while, Conns how many connections
	// were idle.
	Held  int `json:"held"`
	Conns int `json:"conns,omitempty"`

	// Runs are the pairs per second of each round. Errors, retries and timeouts are sums over
	// the rounds, and the other figures are medians.
	Runs        []float64    `json:"runs,omitempty"`
	P99Runs     []float64    `json:"p99_runs_us,omitempty"` // the p99 of each round, in an open loop
	Rate        float64      `json:"rate,omitempty"`        // asked for, in an open loop
	PairsPerSec float64      `json:"pairs_per_s,omitempty"`
	P50         float64      `json:"p50_us,omitempty"`
	P99         float64      `json:"p99_us,omitempty"`
	P999        float64      `json:"p999_us,omitempty"`
	Max         float64      `json:"max_us,omitempty"`
	Curve       [][2]float64 `json:"curve_us,omitempty"`
	LateP99     float64      `json:"timed_out_late_p99_us,omitempty"`
	TimedOut    uint64       `json:"timed_out,omitempty"`
	Errors      uint64       `json:"errors"`
	Retries     uint64       `json:"retries"`
	costs
	// AcquireP99Runs has the p99 of an acquire in each round, if the library measures it.
	AcquireP99Runs []float64 `json:"acquire_p99_runs_us,omitempty"`
	// GeneratorLimited is the number of rounds in which the generator was the limit.
	GeneratorLimited int `json:"generator_limited,omitempty"`
	// Repeated is how many runs failed and were made again.
	Repeated int `json:"repeated,omitempty"`

	// ResidentBytes is the memory of the server with all its keys or connections,
	// EmptyBytes before there were any.
	ResidentBytes uint64 `json:"resident_bytes,omitempty"`
	EmptyBytes    uint64 `json:"empty_bytes,omitempty"`

	// Trial has the named figures of all other measurements.
	Trial map[string]any `json:"trial,omitempty"`
}

// summarise fills in the figures of the rounds.
func (r *record) summarise(rounds []benchmarks.Result) {
	of := func(f func(benchmarks.Result) float64) float64 {
		values := make([]float64, len(rounds))
		for i, round := range rounds {
			values[i] = f(round)
		}
		return benchmarks.Median(values)
	}
	for _, round := range rounds {
		r.Runs = append(r.Runs, round.PairsPerSec)
		if round.Rate > 0 {
			r.P99Runs = append(r.P99Runs, round.P99)
		}
		r.TimedOut += round.TimedOut
		r.Errors += round.Errors
		r.Retries += round.Retries
		if round.GeneratorLimited {
			r.GeneratorLimited++
		}
	}
	r.PairsPerSec = of(func(b benchmarks.Result) float64 { return b.PairsPerSec })
	r.Rate = of(func(b benchmarks.Result) float64 { return b.Rate })
	r.P50 = of(func(b benchmarks.Result) float64 { return b.P50 })
	r.P99 = of(func(b benchmarks.Result) float64 { return b.P99 })
	r.P999 = of(func(b benchmarks.Result) float64 { return b.P999 })
	r.Max = of(func(b benchmarks.Result) float64 { return b.Max })
	r.LateP99 = of(func(b benchmarks.Result) float64 { return b.LateP99 })
	for i := range rounds[0].Curve {
		r.Curve = append(r.Curve, [2]float64{rounds[0].Curve[i][0], of(func(b benchmarks.Result) float64 { return b.Curve[i][1] })})
	}
}

// beats reports whether r is the faster variant, or else the smaller.
func (r record) beats(other record) bool {
	return r.PairsPerSec > other.PairsPerSec || r.ResidentBytes < other.ResidentBytes
}

var (
	serverOrder = []string{"ticketd", "redis", "etcd", "echo", "disk"}
	serverNames = map[string]string{
		"ticketd": "ticketd", "baseline": "baseline", "redis": "Redis", "etcd": "etcd", "echo": "bare gnet echo", "disk": "disk alone",
		"wire": "ticketd under ticketbench", "http": "bare net/http handler", oldRelease: "ticketd 1.2.0",
		"plain": "ticketd without TLS", "zookeeper": "ZooKeeper",
		membersInMemory: "ticketd in memory", pipelinedRedis: "rueidis on Redis",
		threeRedisSynced: "three synced Redis", threeRedisInMemory: "three unsynced Redis",
		membersWithTLS: "ticketd with TLS", membersWithoutTLS: "ticketd without TLS",
		threeRedisWithTLS: "three Redis with TLS", threeRedisWithoutTLS: "three Redis without TLS",
	}
)

// The exported methods are for report.tmpl.

func (r record) Name() string              { return strings.TrimSpace(serverNames[r.Target] + " " + r.Variant) }
func (r record) ResidentMB() float64       { return float64(r.ResidentBytes) / 1e6 }
func (r record) EmptyMB() float64          { return float64(r.EmptyBytes) / 1e6 }
func (r record) TimeoutsPerRound() float64 { return float64(r.TimedOut) / float64(len(r.Runs)) }

// P99Spread is the range of the rounds' p99.
func (r record) P99Spread() spread { return spreadOf(r.P99Runs) }

// AcquireP99Spread is the same for the acquires of a library.
func (r record) AcquireP99Spread() spread { return spreadOf(r.AcquireP99Runs) }

// BytesEach is the memory per held key or idle connection.
func (r record) BytesEach() float64 {
	return max(r.ResidentMB()-r.EmptyMB(), 0) * 1e6 / float64(r.Held+r.Conns)
}

// Content is what took the memory.
func (r record) Content() string {
	if r.Conns > 0 {
		return thousands(float64(r.Conns)) + " idle connections"
	}
	return thousands(float64(r.Held)) + " keys held"
}

// gaps are the sorted failover times of a record that was read from a file.
func (r record) gaps() (ms []float64) {
	list, _ := r.Trial["gaps_ms"].([]any)
	for _, gap := range list {
		ms = append(ms, gap.(float64))
	}
	slices.Sort(ms)
	return ms
}
