package jepsen

import (
	"cmp"
	"fmt"
	"io"
	"maps"
	"slices"
	"sync"
	"sync/atomic"
	"time"

	"ticketing/jepsen/record"
)

// eventLog is what happened in a run, with the times since its start. Any goroutine.
type eventLog struct {
	start  time.Time
	log    io.Writer
	leader atomic.Int64 // the node that was last seen to become it
	losses atomic.Int64 // how often all stores have been replaced

	mu      sync.Mutex
	events  []record.Event
	digests map[record.Digest]bool
	// outdated is the highest entry whose digest may be that of a store which has since left.
	outdated uint64
}

func newEventLog(start time.Time, log io.Writer) *eventLog {
	return &eventLog{start: start, log: log, digests: map[record.Digest]bool{}}
}

func (l *eventLog) now() int64 { return int64(time.Since(l.start)) }

// note records an event at the current time.
func (l *eventLog) note(kind string, nodes []int, what string) {
	l.write(record.Event{From: l.now(), Until: l.now(), Kind: kind, Nodes: nodes, What: what})
	l.logf("%s", what)
}

// exit writes down that a node has ended, or not started, through no fault's doing.
func (l *eventLog) exit(n int, how, log string) {
	lines, summary := lastWords(log)
	now, what := l.now(), fmt.Sprintf("node %d %s: %s", n, how, summary)
	l.write(record.Event{From: now, Until: now, Kind: record.ExitKind, Nodes: []int{n}, What: what, Log: lines})
	l.logf("%s", what)
}

// count is how many events of a kind are over, and how many of them had an effect.
func (l *eventLog) count(k Kind) (injected, effective int) {
	l.mu.Lock()
	defer l.mu.Unlock()
	for _, e := range l.events {
		if e.Kind == string(k) {
			injected++
			if e.Effect != "" {
				effective++
			}
		}
	}
	return injected, effective
}

// write records an event that has ended.
func (l *eventLog) write(e record.Event) {
	l.mu.Lock()
	defer l.mu.Unlock()
	l.events = append(l.events, e)
}

func (l *eventLog) logf(format string, args ...any) {
	fmt.Fprintf(l.log, "%8.3f  %s\n", float64(l.now())/1e9, fmt.Sprintf(format, args...))
}

// digest records a node's digest after an entry.
func (l *eventLog) digest(g record.Digest) {
	l.mu.Lock()
	defer l.mu.Unlock()
	l.digests[g] = true
}

// outdateDigests keeps the digests so far from counting for common, since a node has a new store.
func (l *eventLog) outdateDigests() {
	l.mu.Lock()
	defer l.mu.Unlock()
	for g := range l.digests {
		l.outdated = max(l.outdated, g.Index)
	}
}

// common is the highest entry with a digest from each of the nodes 1 to nodes, or 0.
func (l *eventLog) common(nodes int) (index uint64) {
	l.mu.Lock()
	defer l.mu.Unlock()
	of := map[record.Entry]map[int]bool{}
	for g := range l.digests {
		if g.Node > nodes || g.Index <= l.outdated {
			continue
		}
		if of[g.Entry()] == nil {
			of[g.Entry()] = map[int]bool{}
		}
		of[g.Entry()][g.Node] = true
		if len(of[g.Entry()]) == nodes {
			index = max(index, g.Index)
		}
	}
	return index
}

// fill copies the records into a run, sorted by time.
func (l *eventLog) fill(r *record.Run) {
	l.mu.Lock()
	defer l.mu.Unlock()
	r.Events = slices.Clone(l.events)
	slices.SortStableFunc(r.Events, func(a, b record.Event) int { return cmp.Compare(a.From, b.From) })
	r.Digests = slices.SortedFunc(maps.Keys(l.digests), func(a, b record.Digest) int {
		return cmp.Or(a.Entry().Compare(b.Entry()), cmp.Compare(a.Node, b.Node), cmp.Compare(a.Hash, b.Hash))
	})
}
