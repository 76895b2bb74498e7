package report

import (
	"fmt"
	"math"
	"slices"
	"time"

	"ticketing/benchmarks"
)

// timelinePoints is about as many as a chart has room for. More would only make the page of a long run slow.
const timelinePoints = 480

// timeline shows the seconds of one log.
type timeline struct {
	System         *system
	File, Began    string
	SecondsInPoint int
	Rate, Latency  *chart
}

// stretch sums up some seconds. It keeps the worst of them, so that one bad second in a night still shows.
type stretch struct {
	from             time.Time
	rate, lowestRate float64
	p50, p99, max    float64 // in milliseconds; NaN if no pair has ended
	errors           uint64
}

func newStretch(seconds []benchmarks.Interval) stretch {
	s := stretch{from: seconds[0].Start, lowestRate: math.Inf(1)}
	var sum benchmarks.Interval
	for _, second := range seconds {
		sum.Pairs += second.Pairs
		sum.Length += second.Length
		s.errors += second.Errors
		s.lowestRate = min(s.lowestRate, second.PairsPerSec())
		s.p50 = max(s.p50, second.Micros(50)/1000)
		s.p99 = max(s.p99, second.Micros(99)/1000)
		s.max = max(s.max, second.Micros(100)/1000)
	}
	s.rate = sum.PairsPerSec()
	if s.max == 0 {
		s.p50 = math.NaN()
		s.p99 = math.NaN()
		s.max = math.NaN()
	}
	return s
}

func newTimeline(s *system, runs []*run) timeline {
	start := runs[0].Total.Start
	seconds := 0
	for _, r := range runs {
		seconds += len(r.Seconds)
		if r.Total.Start.Before(start) {
			start = r.Total.Start
		}
	}
	t := timeline{System: s, File: runs[0].file, Began: date(start), SecondsInPoint: (seconds + timelinePoints - 1) / timelinePoints}

	var stretches [][]stretch // of each run
	var latencies []float64
	var highestRate float64
	var length time.Duration
	for _, r := range runs {
		var ofRun []stretch
		for chunk := range slices.Chunk(r.Seconds, t.SecondsInPoint) {
			st := newStretch(chunk)
			ofRun = append(ofRun, st)
			latencies = append(latencies, st.p50, st.max)
			highestRate = max(highestRate, st.rate)
			length = max(length, st.from.Sub(start))
		}
		stretches = append(stretches, ofRun)
	}

	unit, unitName := timeUnit(length)
	at := func(st stretch) float64 { return float64(st.from.Sub(start)) / float64(unit) }
	timeAxis := linearAxis(float64(length) / float64(unit))
	t.Rate = newChart("Pairs per second", unitName, timeAxis, linearAxis(highestRate*headroom))
	t.Latency = newChart("Latency of a pair, ms", unitName, timeAxis, logAxis(latencies))
	for _, ofRun := range stretches {
		draw := func(c *chart, class string, value func(stretch) float64) {
			var points []point
			for _, st := range ofRun {
				points = append(points, point{at(st), value(st)})
			}
			c.addLine(class, points)
		}
		if t.SecondsInPoint > 1 {
			draw(t.Rate, "worst", func(st stretch) float64 { return st.lowestRate })
		}
		draw(t.Rate, s.Class(), func(st stretch) float64 { return st.rate })
		draw(t.Latency, "worst", func(st stretch) float64 { return st.max })
		draw(t.Latency, "tail "+s.Class(), func(st stretch) float64 { return st.p99 })
		draw(t.Latency, s.Class(), func(st stretch) float64 { return st.p50 })
		for _, st := range ofRun {
			if st.errors > 0 {
				t.Rate.addMark(point{at(st), 0}, mark{Class: "failed", Shape: "failed", Tip: fmt.Sprintf("%d pairs failed at %s", st.errors, date(st.from))})
			}
		}
	}
	return t
}

func timeUnit(length time.Duration) (time.Duration, string) {
	switch {
	case length > 3*time.Hour:
		return time.Hour, "hours"
	case length > 5*time.Minute:
		return time.Minute, "minutes"
	}
	return time.Second, "seconds"
}
