package main

import (
	"encoding/json"
	"errors"
	"fmt"
	"io"
	"os"
	"strings"

	"ticketing/benchmarks"
)

type format struct {
	JSON bool `name:"json" help:"Print one line of JSON."`
}

func (f format) print(w io.Writer, result fmt.Stringer) error {
	if f.JSON {
		return json.NewEncoder(w).Encode(result)
	}
	_, err := fmt.Fprintln(w, result)
	return err
}

// intervalFiles get a line for each second.
type intervalFiles struct {
	PerSecond    string `type:"path" placeholder:"FILE" help:"Write each second's percentiles as JSON lines, or as CSV if FILE ends in .csv; - is standard output (default: none)."`
	HistogramLog string `type:"path" placeholder:"FILE" help:"Write each second's latencies in HdrHistogram's log format, for report, merge and compare (default: none)."`
}

type intervalWriter = func(benchmarks.Interval) error

// openFiles are those of the intervalFiles that the user has named. The others are nil.
type openFiles struct {
	perSecond intervalWriter
	log       *benchmarks.LogWriter
}

// with creates the files for use, and closes them afterwards.
func (f intervalFiles) with(stdout io.Writer, use func(*openFiles) error) (err error) {
	if f.PerSecond != "" && f.PerSecond == f.HistogramLog {
		return usageError{errors.New("--per-second and --histogram-log must be different files")}
	}
	var created []*os.File
	defer func() {
		for _, file := range created {
			err = errors.Join(err, file.Close())
		}
	}()
	create := func(name string) (io.Writer, error) {
		if name == "-" {
			return stdout, nil
		}
		file, err := os.Create(name)
		if err == nil {
			created = append(created, file)
		}
		return file, err
	}
	var files openFiles
	if f.PerSecond != "" {
		out, err := create(f.PerSecond)
		if err != nil {
			return err
		}
		newWriter := newJSONLines
		if strings.HasSuffix(f.PerSecond, ".csv") {
			newWriter = newCSV
		}
		if files.perSecond, err = newWriter(out); err != nil {
			return err
		}
	}
	if f.HistogramLog != "" {
		out, err := create(f.HistogramLog)
		if err != nil {
			return err
		}
		if files.log, err = benchmarks.NewLog(out); err != nil {
			return err
		}
	}
	return use(&files)
}

func (o *openFiles) begin(setup *benchmarks.Setup) error {
	if o.log == nil {
		return nil
	}
	return o.log.Begin(setup)
}

func (o *openFiles) write(i benchmarks.Interval) (err error) {
	if o.perSecond != nil {
		err = o.perSecond(i)
	}
	if o.log != nil {
		err = errors.Join(err, o.log.Write(i))
	}
	return err
}

func (o *openFiles) end(ending *benchmarks.Ending) error {
	if o.log == nil || ending == nil {
		return nil
	}
	return o.log.End(ending)
}

func (o *openFiles) writeRun(run benchmarks.LoggedRun) error {
	if err := o.begin(run.Setup); err != nil {
		return err
	}
	for _, second := range run.Seconds {
		if err := o.write(second); err != nil {
			return err
		}
	}
	return o.end(run.Ending)
}

// summary is the figures of an interval.
type summary struct {
	Time        string  `json:"time"`
	Seconds     float64 `json:"seconds"`
	Pairs       uint64  `json:"pairs"`
	Errors      uint64  `json:"errors,omitempty"`
	PairsPerSec float64 `json:"pairs_per_s"`
	P50         float64 `json:"p50_us"`
	P99         float64 `json:"p99_us"`
	P999        float64 `json:"p999_us"`
	Max         float64 `json:"max_us"`
}

func summarise(i benchmarks.Interval) summary {
	return summary{
		i.Start.UTC().Format("2006-01-02T15:04:05.000Z"), i.Length.Seconds(), i.Pairs, i.Errors, i.PairsPerSec(),
		i.Micros(50), i.Micros(99), i.Micros(99.9), i.Micros(100),
	}
}

func (s summary) String() string {
	return fmt.Sprintf("%d pairs in %.2f s: %.0f per second\nlatency: p50 %.0f µs, p99 %.0f µs, p99.9 %.0f µs, max %.0f µs",
		s.Pairs, s.Seconds, s.PairsPerSec, s.P50, s.P99, s.P999, s.Max)
}

func newJSONLines(w io.Writer) (intervalWriter, error) {
	return func(i benchmarks.Interval) error { return json.NewEncoder(w).Encode(summarise(i)) }, nil
}

func newCSV(w io.Writer) (intervalWriter, error) {
	_, err := fmt.Fprintln(w, "time,seconds,pairs,errors,pairs_per_s,p50_us,p99_us,p999_us,max_us")
	return func(i benchmarks.Interval) error {
		s := summarise(i)
		_, err := fmt.Fprintf(w, "%s,%.3f,%d,%d,%.1f,%.1f,%.1f,%.1f,%.1f\n", s.Time, s.Seconds, s.Pairs, s.Errors, s.PairsPerSec, s.P50, s.P99, s.P999, s.Max)
		return err
	}, err
}
