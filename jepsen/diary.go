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

// diary is what happened in a run, with the times since its start. Any goroutine.
type diary struct {
	start  time.Time
	log    io.Writer
	leader atomic.Int64 // the node that was last seen to become it

	mu      sync.Mutex
	events  []record.Event
	digests map[record.Digest]bool
}

func newDiary(start time.Time, log io.Writer) *diary {
	return &diary{start: start, log: log, digests: map[record.Digest]bool{}}
}

func (d *diary) now() int64 { return int64(time.Since(d.start)) }

// note writes down what happened just now.
func (d *diary) note(kind string, nodes []int, what string) {
	d.write(record.Event{From: d.now(), Until: d.now(), Kind: kind, Nodes: nodes, What: what})
	d.tell("%s", what)
}

// exit writes down that a node has ended, or not started, through no fault's doing.
func (d *diary) exit(n int, how, log string) {
	lines, summary := lastWords(log)
	now, what := d.now(), fmt.Sprintf("node %d %s: %s", n, how, summary)
	d.write(record.Event{From: now, Until: now, Kind: record.ExitKind, Nodes: []int{n}, What: what, Log: lines})
	d.tell("%s", what)
}

// count is how many events of a kind are over, and how many of them had an effect.
func (d *diary) count(k Kind) (injected, effective int) {
	d.mu.Lock()
	defer d.mu.Unlock()
	for _, e := range d.events {
		if e.Kind == string(k) {
			injected++
			if e.Effect != "" {
				effective++
			}
		}
	}
	return injected, effective
}

// write writes down an event that is over.
func (d *diary) write(e record.Event) {
	d.mu.Lock()
	defer d.mu.Unlock()
	d.events = append(d.events, e)
}

func (d *diary) tell(format string, args ...any) {
	fmt.Fprintf(d.log, "%8.3f  %s\n", float64(d.now())/1e9, fmt.Sprintf(format, args...))
}

// digest writes down the state of a node after an entry.
func (d *diary) digest(g record.Digest) {
	d.mu.Lock()
	defer d.mu.Unlock()
	d.digests[g] = true
}

// common is the highest entry of which there is a digest from each of so many
// nodes; 0: there is none.
func (d *diary) common(nodes int) (index uint64) {
	d.mu.Lock()
	defer d.mu.Unlock()
	of := map[uint64]map[int]bool{}
	for g := range d.digests {
		if of[g.Index] == nil {
			of[g.Index] = map[int]bool{}
		}
		of[g.Index][g.Node] = true
		if len(of[g.Index]) == nodes {
			index = max(index, g.Index)
		}
	}
	return index
}

// fill puts what was written down into a run, by time.
func (d *diary) fill(r *record.Run) {
	d.mu.Lock()
	defer d.mu.Unlock()
	r.Events = slices.Clone(d.events)
	slices.SortStableFunc(r.Events, func(a, b record.Event) int { return cmp.Compare(a.From, b.From) })
	r.Digests = slices.SortedFunc(maps.Keys(d.digests), func(a, b record.Digest) int {
		return cmp.Or(cmp.Compare(a.Index, b.Index), cmp.Compare(a.Node, b.Node), cmp.Compare(a.Hash, b.Hash))
	})
}
