package benchmarks

import (
	"bufio"
	"bytes"
	"encoding/json"
	"errors"
	"fmt"
	"io"
	"math"
	"os"
	"regexp"
	"slices"
	"strconv"
	"time"

	"github.com/HdrHistogram/hdrhistogram-go"
)

// A histogram log is an HdrHistogram interval log. Values are in nanoseconds, and time stamps are Unix times.
// What that format cannot say is in comments such as "#[Setup: JSON]", which its other readers skip.
const (
	setupComment  = "Setup"  // begins a run
	countsComment = "Counts" // of the next interval, unless each of its latencies is a pair and there are no errors
	endingComment = "Ending" // ends a run, unless that was cut short
)

// LoggedRun is one run in a histogram log. The log of a sweep has one for each rate.
type LoggedRun struct {
	Setup   *Setup
	Seconds []Interval
	Ending  *Ending // nil if the run was cut short
}

// Ending is the part of a Result that cannot be calculated from the seconds of its run.
type Ending struct {
	LongestPause     float64 `json:"longest_pause_s"`
	Disruption       string  `json:"disruption,omitempty"`
	RateMissed       bool    `json:"rate_missed"`
	GeneratorLimited bool    `json:"generator_limited"`
	Unconfirmed      uint64  `json:"unconfirmed,omitempty"`
}

// Ending returns what a log keeps of r.
func (r Result) Ending() *Ending {
	return &Ending{r.LongestPause, r.Disruption, r.RateMissed, r.GeneratorLimited, r.Unconfirmed}
}

// Remarks say why the figures of a run are not those of a healthy server at its rate.
func (e *Ending) Remarks() (remarks []string) {
	if e.RateMissed {
		remarks = append(remarks, "rate missed")
	}
	if e.GeneratorLimited {
		remarks = append(remarks, "generator limited")
	}
	if e.Unconfirmed > 0 {
		remarks = append(remarks, "replicas did not confirm")
	}
	if e.Disruption != "" {
		remarks = append(remarks, "disrupted: "+e.Disruption)
	}
	return remarks
}

type counts struct {
	Pairs  uint64 `json:"pairs"`
	Errors uint64 `json:"errors"`
}

// LogWriter writes a histogram log.
type LogWriter struct {
	log *hdrhistogram.HistogramLogWriter
}

// NewLog writes the header.
func NewLog(w io.Writer) (*LogWriter, error) {
	log := hdrhistogram.NewHistogramLogWriter(w)
	return &LogWriter{log}, errors.Join(log.OutputLogFormatVersion(), log.OutputLegend())
}

// Begin begins a run.
func (l *LogWriter) Begin(s *Setup) error { return l.comment(setupComment, s) }

// End ends a run.
func (l *LogWriter) End(e *Ending) error { return l.comment(endingComment, e) }

// Write adds an interval to the run.
func (l *LogWriter) Write(i Interval) error {
	if i.Errors > 0 || i.Pairs != uint64(i.latency.TotalCount()) {
		if err := l.comment(countsComment, counts{i.Pairs, i.Errors}); err != nil {
			return err
		}
	}
	i.latency.SetStartTimeMs(i.Start.UnixMilli())
	i.latency.SetEndTimeMs(i.Start.Add(i.Length).UnixMilli())
	return l.log.OutputIntervalPackedHistogram(i.latency.PackedHistogram)
}

func (l *LogWriter) comment(name string, value any) error {
	text, err := json.Marshal(value)
	if err != nil {
		return err
	}
	// HdrHistogram's reader looks for its own comments anywhere in a line, so it would find one in a label.
	text = bytes.ReplaceAll(text, []byte("#"), []byte(`\u0023`))
	return l.log.OutputComment(fmt.Sprintf("[%s: %s]", name, text))
}

// logLineMaxBytes is far more than a histogram with all its values takes.
const logLineMaxBytes = 4 << 20

var (
	commentLine = regexp.MustCompile(`^#\[(\w+): (.*)\]$`)
	// An interval's line has its start and length in seconds, its maximum, and then the histogram.
	// The limits on the digits keep the times within what a time.Duration holds.
	intervalLine = regexp.MustCompile(`^(?:Tag=[^,]*,)?(\d{1,10}(?:\.\d*)?),(\d{1,9}(?:\.\d*)?),[\d.]+,`)
)

// logReader has what the lines of a log have said so far. HdrHistogram's own reader drops the comments.
type logReader struct {
	runs   []LoggedRun
	counts *counts // of the next interval
}

// ReadLog returns the runs of a histogram log. There is at least one, and each has at least one interval.
func ReadLog(file string) ([]LoggedRun, error) {
	f, err := os.Open(file)
	if err != nil {
		return nil, err
	}
	defer f.Close()
	log := logReader{runs: []LoggedRun{{}}}
	lines := bufio.NewScanner(f)
	lines.Buffer(nil, logLineMaxBytes)
	for number := 1; lines.Scan(); number++ {
		if err := log.read(lines.Bytes()); err != nil {
			return nil, fmt.Errorf("%s is not a histogram log, or is damaged in line %d: %w", file, number, err)
		}
	}
	if err := lines.Err(); err != nil {
		return nil, fmt.Errorf("%s is not a histogram log: %w", file, err)
	}
	runs := slices.DeleteFunc(log.runs, func(run LoggedRun) bool { return run.Seconds == nil })
	if len(runs) == 0 {
		return nil, fmt.Errorf("%s is not a histogram log: it contains no histogram; write one with --histogram-log", file)
	}
	return runs, nil
}

// read skips a line that it does not know. A log that went to standard output has the summary in it.
func (l *logReader) read(line []byte) error {
	if fields := intervalLine.FindSubmatch(line); fields != nil {
		return l.readInterval(fields[1], fields[2], line[len(fields[0]):])
	}
	comment := commentLine.FindSubmatch(line)
	if comment == nil {
		return nil
	}
	switch name, value := string(comment[1]), comment[2]; name {
	case setupComment:
		l.runs = append(l.runs, LoggedRun{})
		return json.Unmarshal(value, &l.lastRun().Setup)
	case countsComment:
		return json.Unmarshal(value, &l.counts)
	case endingComment:
		return json.Unmarshal(value, &l.lastRun().Ending)
	}
	return nil
}

func (l *logReader) lastRun() *LoggedRun { return &l.runs[len(l.runs)-1] }

func (l *logReader) readInterval(start, length, histogram []byte) error {
	run := l.lastRun()
	if run.Setup == nil {
		return errors.New("this histogram belongs to no recorded setup; measure again with --histogram-log")
	}
	h, err := hdrhistogram.DecodePacked(histogram)
	if err != nil {
		return err
	}
	h.Compact() // a long log has many of these
	i := Interval{
		Start:   time.UnixMilli(millisOf(start)),
		Length:  time.Duration(millisOf(length)) * time.Millisecond,
		Pairs:   uint64(h.TotalCount()),
		latency: latencies{h},
	}
	if l.counts != nil {
		i.Pairs = l.counts.Pairs
		i.Errors = l.counts.Errors
		l.counts = nil
	}
	run.Seconds = append(run.Seconds, i)
	return nil
}

// millisOf converts seconds that intervalLine has matched.
func millisOf(seconds []byte) int64 {
	value, _ := strconv.ParseFloat(string(seconds), 64)
	return int64(math.Round(value * 1000))
}
