package report

import (
	"cmp"
	"slices"
	"strings"

	"ticketing/jepsen/record"
)

// logLine is a line of a node's log. Node 0 marks the first violation among them.
type logLine struct {
	At   float64 `json:"at"`
	Node int     `json:"node"`
	Text string  `json:"text"`
}

// logsNear returns the lines of each node that are nearest to a moment, by time.
func logsNear(logs []record.LogLine, at int64, perNode int) []logLine {
	byNode := map[int][]record.LogLine{}
	for _, l := range logs {
		byNode[l.Node] = append(byNode[l.Node], l)
	}
	lines := []logLine{}
	for _, own := range byNode {
		for _, l := range nearest(own, perNode, func(l record.LogLine) int64 { return causeDistance(at, l.At) }) {
			if strings.HasPrefix(l.Text, "time=") { // the page has one clock
				_, l.Text, _ = strings.Cut(l.Text, " ")
			}
			lines = append(lines, logLine{seconds(l.At), l.Node, cut(l.Text)})
		}
	}
	slices.SortStableFunc(lines, func(a, b logLine) int { return cmp.Or(cmp.Compare(a.At, b.At), a.Node-b.Node) })
	return lines
}

// withoutTraces drops Go's stack traces, which would crowd out the lines before a crash.
func withoutTraces(logs []record.LogLine) (kept []record.LogLine) {
	inTrace := map[int]bool{}
	for _, l := range logs {
		inTrace[l.Node] = strings.HasPrefix(l.Text, "goroutine ") || inTrace[l.Node] && !strings.HasPrefix(l.Text, "time=")
		if !inTrace[l.Node] && l.Text != "" {
			kept = append(kept, l)
		}
	}
	return kept
}

// crash is a node's exit, with its panic or last lines.
type crash struct {
	At        float64
	What, Log string
}

func crashesOf(r *record.Run) (list []crash) {
	for _, e := range r.Events {
		if e.Kind != record.ExitKind || len(list) == crashesMost {
			continue
		}
		c := crash{At: seconds(e.From), What: cut(e.What)}
		for _, line := range e.Log[:min(len(e.Log), panicLinesMost)] {
			c.Log += cut(line) + "\n"
		}
		list = append(list, c)
	}
	return list
}
