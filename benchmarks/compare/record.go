package main

import (
	"fmt"
	"strings"

	"ticketing/benchmarks"
)

// record is one figure: a load on one target, or the result of a trial.
type record struct {
	machine
	placement

	Part   string `json:"part"`   // of the comparison; see choose
	Regime string `json:"regime"` // see plan.go
	Load   string `json:"load"`
	Target string `json:"target"`
	// Variant is the version and threading of Redis.
	Variant string `json:"variant,omitempty"`
	// Server and Command produced this figure; ADDR stands for the server's address.
	Server  string `json:"server"`
	Command string `json:"command"`

	// Runs are the pairs per second of each round. Errors and retries are sums over
	// the rounds, and the other figures are medians.
	Runs        []float64 `json:"runs,omitempty"`
	PairsPerSec float64   `json:"pairs_per_s,omitempty"`
	P50         float64   `json:"p50_us,omitempty"`
	P99         float64   `json:"p99_us,omitempty"`
	P999        float64   `json:"p999_us,omitempty"`
	Max         float64   `json:"max_us,omitempty"`
	Errors      uint64    `json:"errors"`
	Retries     uint64    `json:"retries"`
	costs
	// GeneratorLimited is the number of rounds in which the generator was the limit.
	GeneratorLimited int `json:"generator_limited,omitempty"`
	// Repeated is how many runs failed and were made again.
	Repeated int `json:"repeated,omitempty"`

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
		r.Errors += round.Errors
		r.Retries += round.Retries
		if round.GeneratorLimited {
			r.GeneratorLimited++
		}
	}
	r.PairsPerSec = of(func(b benchmarks.Result) float64 { return b.PairsPerSec })
	r.P50 = of(func(b benchmarks.Result) float64 { return b.P50 })
	r.P99 = of(func(b benchmarks.Result) float64 { return b.P99 })
	r.P999 = of(func(b benchmarks.Result) float64 { return b.P999 })
	r.Max = of(func(b benchmarks.Result) float64 { return b.Max })
}

// InFlight is how many pairs ticketbench kept in flight, or 0 for another load.
func (r record) InFlight() float64 {
	var conns, pipeline float64
	_, flags, _ := strings.Cut(r.Command, "--conns=")
	_, _ = fmt.Sscanf(flags, "%f --pipeline=%f", &conns, &pipeline) // a library's command has neither
	return conns * pipeline
}

// name is for the log.
func (r record) name() string { return strings.TrimSpace(r.Target + " " + r.Variant) }
