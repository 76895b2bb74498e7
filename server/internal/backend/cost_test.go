package backend

import (
	"fmt"
	"runtime"
	"runtime/debug"
	"slices"
	"testing"
	"time"

	"golang.org/x/sys/unix"

	"ticketing/consensus"
	"ticketing/internal/api"
	"ticketing/lock"
	"ticketing/server/internal/admin"
)

// The usual sizes. Both exceed the slices in which work is done, and ten times usualCrowd
// still fits one key.
const (
	usualTable = 30_000
	usualCrowd = 6_000
)

// usualResizedTable is the usual size for jobs whose longest stretch is spent on resizing the index.
// Its segments split and merge in waves, because all are about equally full. The part of a wave that
// falls into one slice rises steeply below this size, so a smaller table would make a bounded
// cost look like growth. Ten times this size still fits a bareTable.
const usualResizedTable = 100_000

// Bounds on the cost at ten times the size, as a multiple of the usual cost. They leave room
// for deeper trees and for a table that outgrows the processor's caches.
const (
	flat   = 5
	linear = 50 // for what docs/internals/TABLE.md lists as growing; a square would give 100
)

// job is something that the sequencer does. run builds a table of size n, and passes each
// stretch of work during which nothing else is decided to the stopwatch.
type job struct {
	name  string
	usual int
	bound float64
	run   func(b *testing.B, n int, w *stopwatch)
}

// BenchmarkSequencerCosts fails if the longest stretch of a job grows with the table or with
// a key's holders or waiters. make bench-guard runs it.
func BenchmarkSequencerCosts(b *testing.B) {
	for _, j := range append(readingJobs(), applyingJobs()...) {
		b.Run(j.name, func(b *testing.B) {
			var small, large stopwatch
			for range 3 * b.N {
				j.measure(b, j.usual, &small)
				j.measure(b, 10*j.usual, &large)
			}
			usual, tenfold := slices.Max(small.best), slices.Max(large.best)
			ratio := float64(tenfold) / float64(usual)
			b.ReportMetric(0, "ns/op")
			b.ReportMetric(usual.Seconds()*1e6, "µs-usual")
			b.ReportMetric(tenfold.Seconds()*1e6, "µs-tenfold")
			b.ReportMetric(ratio, "ratio")
			if ratio > j.bound {
				b.Errorf("%v at size %d and %v at ten times that: a ratio of %.1f, and the bound is %v", usual, j.usual, tenfold, ratio, j.bound)
			}
		})
	}
}

func (j *job) measure(b *testing.B, n int, w *stopwatch) {
	runtime.LockOSThread()
	defer runtime.UnlockOSThread()
	runtime.GC()
	defer debug.SetGCPercent(debug.SetGCPercent(-1)) // a collection would be charged to some stretch
	w.b, w.next = b, 0
	j.run(b, n, w)
}

// stopwatch measures processor time, which other load affects little. Each run of a job has
// the same stretches, and noise only adds, so it keeps the best time of each.
type stopwatch struct {
	b    *testing.B
	best []time.Duration
	next int // index of the next stretch
}

func (w *stopwatch) time(f func()) { w.average(1, f) }

// repeat is for work that is too short to be timed once.
func (w *stopwatch) repeat(f func()) { w.average(500, f) }

func (w *stopwatch) average(times int, f func()) {
	began := w.now()
	for range times {
		f()
	}
	w.record((w.now() - began) / time.Duration(times))
}

func (w *stopwatch) record(took time.Duration) {
	if w.next == len(w.best) {
		w.best = append(w.best, took)
	}
	w.best[w.next] = min(w.best[w.next], took)
	w.next++
}

func (w *stopwatch) total() (sum time.Duration) {
	for _, took := range w.best {
		sum += took
	}
	return sum
}

func (w *stopwatch) now() time.Duration {
	var t unix.Timespec
	if err := unix.ClockGettime(unix.CLOCK_THREAD_CPUTIME_ID, &t); err != nil {
		w.b.Fatal(err)
	}
	return time.Duration(t.Nano())
}

func numberedKey(i int) []byte { return fmt.Appendf(nil, "key-%07d", i) }

// nodeWithLocks has n plain locks with the tokens 1 to n, for a minute.
func nodeWithLocks(b *testing.B, n int) *memoryNode {
	m := newMemoryNode(b)
	for i := range n {
		m.submit(lock.AppendAcquire(nil, 0, 0, 0, 60, numberedKey(i)))
	}
	m.settle()
	return m
}

// nodeWithReaders has n readers of the key k, and a writer that waits for them.
func nodeWithReaders(b *testing.B, n int) *memoryNode {
	m := newMemoryNode(b)
	m.share("k", n)
	m.submit(lock.AppendAcquire(nil, 0, 0, 60, 60, []byte("k")))
	m.settle()
	return m
}

func listingJob(name string, usual int, build func(*testing.B, int) *memoryNode, q admin.Query) job {
	return job{name, usual, flat, func(b *testing.B, n int, w *stopwatch) {
		m := build(b, n)
		for l := (&listing{query: q}); !l.done; l.keepBest() {
			w.time(func() { l.visit(m.Node) })
		}
	}}
}

// readingJobs are what HTTP requests do on the sequencer, and the sweep.
func readingJobs() []job {
	return []job{
		{"status and metrics", usualTable, flat, func(b *testing.B, n int, w *stopwatch) {
			m := nodeWithLocks(b, n)
			w.repeat(func() {
				m.Status()
				viewMembers(m.Node, nil)
				m.Redirected()
				m.Rules()
				showPlaces(m.Table())
				readTableMetrics(m.Node)
			})
		}},
		{"the oldest lock of a name behind all others", usualTable, flat, func(b *testing.B, n int, w *stopwatch) {
			m := nodeWithLocks(b, n)
			m.acquireAs("late", "k")
			for o := new(oldestLocks); !o.done; {
				w.time(func() { o.visit(m.Node) })
			}
		}},
		{"the holder in a 409", usualCrowd, flat, func(b *testing.B, n int, w *stopwatch) {
			m := nodeWithReaders(b, n)
			w.repeat(func() { (&listing{query: admin.Query{Key: "k", Limit: 1}}).visit(m.Node) })
		}},
		{"the check of a forced release", usualCrowd, flat, func(b *testing.B, n int, w *stopwatch) {
			m := nodeWithReaders(b, n)
			w.repeat(func() { _, _ = new(Backend).checkRelease(m.Node, admin.Release{Key: "k"}) })
		}},
		listingJob("list by prefix", usualTable, nodeWithLocks, admin.Query{Prefix: "none", Limit: 100}),
		listingJob("list sorted", usualTable, nodeWithLocks, admin.Query{Sort: "-key", Limit: 100}),
		listingJob("list behind an ended lock", usualTable, nodeWithLocks, admin.Query{AfterToken: 1 << 40, AfterKey: "none", Limit: 100}),
		listingJob("list readers sorted", usualCrowd, nodeWithReaders, admin.Query{Key: "k", Sort: "remaining", Limit: 100}),
		listingJob("list contended first", usualCrowd, nodeWithReaders, admin.Query{Sort: admin.ContendedFirst, Limit: 100}),
		{"list while its last locks end", usualTable, flat, listWhileItsLastLocksEnd},
		{"watch", usualCrowd, flat, func(b *testing.B, n int, w *stopwatch) {
			m := nodeWithReaders(b, n)
			for s := (&subscription{query: admin.Query{Key: "k", Limit: api.RowsMax}, feeds: feeds{}, notify: func(*admin.Change) {}}); !s.done; {
				w.time(func() { s.visit(m.Node) })
			}
		}},
		{"waiters", usualCrowd, flat, func(b *testing.B, n int, w *stopwatch) {
			m := nodeWithLocks(b, 1)
			for range n {
				m.submit(lock.AppendAcquire(nil, 0, 0, 60, 60, numberedKey(0)))
			}
			m.settle()
			w.repeat(func() { listWaiters(m.Node, &admin.Query{Key: string(numberedKey(0)), Limit: 10}) })
		}},
		{"history", usualTable, flat, func(b *testing.B, n int, w *stopwatch) {
			m := nodeWithLocks(b, n)
			for i := range n {
				m.submit(lock.AppendForce(nil, 0, uint64(i+1), numberedKey(i)))
			}
			m.settle()
			w.time(func() { listHistory(m.Node, &admin.Query{Limit: api.RowsMax}) })
			w.time(func() { reachOf(m.Node, &admin.Query{}) })
		}},
		{"mass expiry", usualTable, flat, massExpiry},
	}
}

func listWhileItsLastLocksEnd(b *testing.B, n int, w *stopwatch) {
	m := nodeWithLocks(b, n)
	l := &listing{query: admin.Query{Prefix: "none", Limit: 100}}
	for seen := visitLocks; !l.done; seen += visitLocks {
		w.time(func() { l.visit(m.Node) })
		for i := seen - visitLocks/4; i < seen; i++ {
			m.submit(lock.AppendRelease(nil, 0, uint64(i+1), numberedKey(i)))
		}
		m.settle()
	}
}

func massExpiry(b *testing.B, n int, w *stopwatch) {
	m := nodeWithLocks(b, n)
	m.now += consensus.MonotonicTime(2 * time.Minute)
	for m.Table().Keys() > 0 {
		m.now += consensus.MonotonicTime(time.Millisecond)
		w.time(func() { m.EndRound(m.now, &m.out) })
		if writes := m.out.Writes; len(writes) > 0 {
			m.Persisted(writes[len(writes)-1].Seq)
		}
	}
}
