package main

import (
	"cmp"
	"errors"
	"fmt"
	"io"
	"strconv"
	"strings"

	"ticketing/benchmarks"
)

// closedLoop stands for a run without a fixed rate.
const closedLoop = "max"

type sweepCommand struct {
	Rates []string  `required:"" placeholder:"N|max" help:"Pairs per second of each run. Each lasts --for, after its own --warm-up. \"max\" is a closed loop."`
	Load  loadFlags `embed:""`
}

// run goes through all rates, also after one was missed or disrupted.
func (f *sweepCommand) run(stdout, stderr io.Writer) error {
	m, err := f.Load.measurement(stderr)
	if err != nil {
		return usageError{err}
	}
	rates, err := f.checkedRates(m.cfg)
	if err != nil {
		return usageError{err}
	}
	ctx, stop := untilSignal()
	defer stop()
	return f.Load.Files.with(stdout, func(files *openFiles) error {
		var firstDisruption error
		for step, rate := range rates {
			m.cfg.Rate = rate
			result, err := m.run(ctx, files)
			if !hasResult(err) {
				return err
			}
			firstDisruption = cmp.Or(firstDisruption, err)
			if err := f.Load.Format.print(stdout, sweepRow{result, step == 0}); err != nil {
				return err
			}
		}
		return firstDisruption
	})
}

// checkedRates finds a bad rate before the first run. A closed loop has the rate 0.
func (f *sweepCommand) checkedRates(cfg benchmarks.Config) (rates []float64, err error) {
	if len(f.Rates) == 0 {
		return nil, errors.New("--rates must not be empty")
	}
	for _, text := range f.Rates {
		cfg.Rate = 0
		if text != closedLoop {
			if cfg.Rate, err = strconv.ParseFloat(text, 64); err != nil || cfg.Rate <= 0 {
				return nil, fmt.Errorf("--rates must be positive numbers or %q, not %q", closedLoop, text)
			}
		}
		if err := cfg.Check(); err != nil {
			return nil, err
		}
		rates = append(rates, cfg.Rate)
	}
	return rates, nil
}

// sweepRow is a line of the table of a sweep. As JSON it is the whole result.
type sweepRow struct {
	benchmarks.Result
	withHeading bool
}

func (r sweepRow) String() string {
	heading := ""
	if r.withHeading {
		heading = fmt.Sprintf("%s\n%8s %8s %9s %9s %9s %7s %8s\n", r.Setup.Server, "rate", "reached", "p50 µs", "p99 µs", "max µs", "errors", "pause s")
	}
	row := fmt.Sprintf("%8s %8.0f %9.0f %9.0f %9.0f %7d %8.3f  %s", cmp.Or(r.Setup.Load["rate"], closedLoop),
		r.PairsPerSec, r.P50, r.P99, r.Max, r.Errors, r.LongestPause, strings.Join(r.Ending().Remarks(), "; "))
	return heading + strings.TrimRight(row, " ")
}
