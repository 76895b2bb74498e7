package membership

import (
	"cmp"
	"context"
	"fmt"
	"slices"
	"sync"
	"testing"
	"time"

	"ticketing/client"
	"ticketing/internal/sleep"
	"ticketing/proto"
	"ticketing/test/cluster"
	"ticketing/test/rawclient"
)

// afterStep is how long a step's clients are still watched, for the snapshot that follows a change.
const afterStep = time.Second

// BenchmarkChange reports the longest that a client waits for a call during each step of a change of
// the members. The results are the medians of those times, and of their ratios to a planned restart
// of the leader in the same round. All members share one disk and a few processors here, so a step
// is compared with a restart among about as many processes.
func BenchmarkChange(b *testing.B) {
	for _, keys := range []int{0, 1_000_000} {
		b.Run(fmt.Sprint("held=", keys), func(b *testing.B) {
			s := runningSite(b, cluster.Options{Nodes: 3, Args: []string{"--max-keys=2000000"}})
			s.fill(keys)
			steps, watch := s.round(), s.startWatch()
			stalls := make([][]time.Duration, len(steps))
			for b.Loop() {
				for i, step := range steps {
					s.allow(patience)
					for _, n := range s.Numbers() {
						s.awaitReady(n)
					}
					stalls[i] = append(stalls[i], watch.during(step.do))
				}
			}
			b.ReportMetric(0, "ns/op")
			for i, step := range steps {
				b.Log(step.name, stalls[i])
				b.ReportMetric(medianMs(stalls[i]), step.name+"-ms")
				if j := slices.IndexFunc(steps, step.isComparedWith); j >= 0 {
					b.ReportMetric(medianRatio(stalls[i], stalls[j]), step.name+"/"+step.baseline)
				}
			}
		})
	}
}

type step struct {
	name     string
	baseline string // the name of the restart that it is compared with; empty for a restart
	do       func()
}

func (s step) isComparedWith(other step) bool { return other.name == s.baseline }

// round returns steps that lead from three voters to five and back. Those that concern one member
// concern the leader, which costs most.
func (s *site) round() []step {
	const ofThree, ofFive = "restart3", "restart5"
	restart := func() {
		n := s.leader()
		s.must(s.Stop(n))
		s.must(s.Start(n))
		s.awaitReady(n)
	}
	return []step{
		{ofThree, "", restart},
		{"join", ofThree, func() { s.awaitReady(s.join(0)) }},
		{"join+promote", ofFive, func() {
			s.join(0)
			s.must(s.AwaitVoters(s.ctx, 5))
		}},
		{ofFive, "", restart},
		{"lead", ofFive, func() { s.must(s.Lead(s.ctx, s.follower())) }},
		{"move", ofFive, func() {
			n := s.leader()
			s.withdraw(s.Machine(n))
			s.must(s.SetAddresses(s.ctx, n, s.newMachine()))
			s.awaitReady(n)
		}},
		{"replace", ofFive, func() {
			dead := s.follower()
			s.must(s.Kill(dead))
			s.withdraw(s.Machine(dead))
			s.join(dead)
			s.must(s.AwaitVoters(s.ctx, 5))
		}},
		{"remove", ofFive, func() {
			leader, follower := s.leader(), s.follower()
			s.withdraw(s.Machine(leader))
			s.withdraw(s.Machine(follower))
			s.remove(leader, follower)
		}},
	}
}

// fill acquires that many keys for longer than the benchmark runs.
func (s *site) fill(keys int) {
	const batch = 5000
	for first := 0; first < keys; first += batch {
		s.allow(patience)
		s.await("a batch of keys is held", func() bool { return s.acquireAll(first, first+batch) })
	}
}

// acquireAll reports whether the keys from first up to end are held. On a busy machine the leader
// may change under it; a second try is then refused the keys that the first has got.
func (s *site) acquireAll(first, end int) bool {
	const leaseSeconds = 60_000
	conn, err := rawclient.Dial(s.Machine(s.leader()).Client, "")
	s.must(err)
	defer conn.Close()
	var requests []byte
	for i := first; i < end; i++ {
		requests = proto.AppendAcquire(requests, 0, leaseSeconds, uint64(i+1), fmt.Append(nil, "held/", i))
	}
	_ = conn.SetDeadline(time.Now().Add(patience))
	if _, err := conn.Write(requests); err != nil {
		return false
	}
	for range end - first {
		if r, err := conn.Next(); err != nil || r.Op != 'A' && r.Op != 'T' {
			return false
		}
	}
	return true
}

// watch is a client that acquires and releases a key every few milliseconds.
type watch struct {
	site *site

	mu      sync.Mutex
	longest time.Duration // of the calls that have ended since during began
	err     error
}

func (s *site) startWatch() *watch {
	w, c := &watch{site: s}, s.dial()
	running, stop := context.WithCancel(s.t.Context())
	var ended sync.WaitGroup
	s.t.Cleanup(func() { stop(); ended.Wait() })
	ended.Go(func() {
		for sleep.For(running, 2*time.Millisecond) {
			began := time.Now()
			lock, err := c.Acquire(running, "watch", client.WithWait(patience))
			if w.note(began, err); err == nil {
				began = time.Now()
				w.note(began, lock.Release(running))
			}
		}
	})
	return w
}

func (w *watch) note(began time.Time, err error) {
	w.mu.Lock()
	defer w.mu.Unlock()
	w.longest, w.err = max(w.longest, time.Since(began)), cmp.Or(w.err, err)
}

// during returns the longest call while do runs, and for afterStep more.
func (w *watch) during(do func()) time.Duration {
	w.take()
	do()
	time.Sleep(afterStep)
	return w.take()
}

func (w *watch) take() (longest time.Duration) {
	w.mu.Lock()
	defer w.mu.Unlock()
	w.site.must(w.err)
	longest, w.longest = w.longest, 0
	return longest
}

func medianMs(times []time.Duration) float64 {
	return slices.Sorted(slices.Values(times))[len(times)/2].Seconds() * 1000
}

func medianRatio(times, to []time.Duration) float64 {
	var ratios []float64
	for i := range times {
		ratios = append(ratios, times[i].Seconds()/to[i].Seconds())
	}
	slices.Sort(ratios)
	return ratios[len(ratios)/2]
}
