package membership

import (
	"cmp"
	"context"
	"fmt"
	"maps"
	"slices"
	"sync"
	"testing"
	"time"

	"ticketing/benchmarks"
	"ticketing/client"
	"ticketing/internal/sleep"
	"ticketing/proto"
	"ticketing/test/kit/cluster"
	"ticketing/test/kit/rawclient"
)

// afterStep is how long a step's clients are still watched, for what follows it in the background.
const afterStep = time.Second

// BenchmarkChange reports the longest that a client waits for a call during each step of a change of
// the members. The results are the medians of those times, and of their ratios to a planned restart
// of the leader in the same round. All members share one disk and a few processors here, so a step
// is compared with a restart among about as many processes. And since the machine itself delays a
// call now and then, the longest call grows with the time that one watches. So a step is compared
// with an equally long time that begins with the restart.
// A procedure of two steps is compared with two restarts.
//
// Set TMPDIR=/dev/shm, so that one member's syncs do not delay another's. Compare the medians of the
// ratios, because single rounds often differ by a factor of two: the scheduler delays calls while a
// process starts beside the leader, and so does a new member that fetches a large snapshot. Allow two
// minutes for a round with a million keys.
//
//	TMPDIR=/dev/shm go test ./test/live/membership -timeout 2h -run '^$' -bench Change -benchtime 25x
func BenchmarkChange(b *testing.B) {
	for _, keys := range []int{0, 1_000_000} {
		b.Run(fmt.Sprint("held=", keys), func(b *testing.B) {
			s := runningSite(b, cluster.Options{Nodes: 3, Args: []string{"--max-keys=2000000"}})
			s.fill(keys)
			steps, watch := s.round(), s.startWatch()
			ms, ratios := map[string][]float64{}, map[string][]float64{}
			for b.Loop() {
				seen, longestStep := map[string]observation{}, map[string]time.Duration{}
				for _, step := range steps {
					s.allow(patience)
					for _, n := range s.Numbers() {
						s.awaitReady(n)
					}
					o := watch.during(step.do, longestStep[step.name])
					seen[step.name], longestStep[step.baseline] = o, max(longestStep[step.baseline], o.lasted)
				}
				for _, step := range steps {
					o := seen[step.name]
					longest := o.longestWithin(o.lasted).Seconds()
					ms[step.name+"-ms"] = append(ms[step.name+"-ms"], 1000*longest)
					if restart, ok := seen[step.baseline]; ok {
						name := step.name + "/" + step.baseline
						ratios[name] = append(ratios[name], longest/restart.longestWithin(max(o.lasted, restart.lasted)).Seconds())
					}
				}
			}
			b.ReportMetric(0, "ns/op")
			for name, values := range ms {
				b.ReportMetric(benchmarks.Median(values), name)
			}
			for _, name := range slices.Sorted(maps.Keys(ratios)) {
				b.Logf("%s %.2f", name, ratios[name])
				b.ReportMetric(benchmarks.Median(ratios[name]), name)
			}
		})
	}
}

type step struct {
	name     string
	baseline string // the name of the restart that it is compared with; empty for a restart
	do       func()
}

// round returns steps that lead from three voters to five and back. Those that concern one member
// concern the leader, which costs most. A restart comes after the long steps that are compared with
// it, so that it is known how long to watch it.
//
// Among five, each procedure takes two steps: a member is added and then promoted, or the leadership
// is passed on and then the list is changed. The longer of two stalls is compared with that of two restarts.
func (s *site) round() []step {
	const ofThree, ofFive = "restart3", "two-restarts5"
	restart := func() {
		n := s.leader()
		s.must(s.Stop(n))
		s.must(s.Start(n))
		s.awaitReady(n)
	}
	return []step{
		{"join", ofThree, func() { s.awaitReady(s.join(0)) }},
		{"join+promote", ofFive, func() {
			s.join(0)
			s.must(s.AwaitVoters(s.ctx, 5))
		}},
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
		{ofFive, "", func() { restart(); restart() }},
		{"remove", ofFive, func() {
			leader, follower := s.leader(), s.follower()
			s.withdraw(s.Machine(leader))
			s.withdraw(s.Machine(follower))
			s.remove(leader, follower)
		}},
		{"lead", ofThree, func() { s.must(s.Lead(s.ctx, s.follower())) }},
		{ofThree, "", restart},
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

// acquireAll reports whether the keys from first up to end are held. This load can cause an election
// at the default timeout, which the benchmark measures. A second try is then refused the keys that the first has got.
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

	mu    sync.Mutex
	calls []call // those that have ended since during began
	err   error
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
	w.calls, w.err = append(w.calls, call{began, time.Since(began)}), cmp.Or(w.err, err)
}

// during watches while do runs and for afterStep more, but for no less than atLeast.
func (w *watch) during(do func(), atLeast time.Duration) observation {
	w.take()
	o := observation{began: time.Now()}
	do()
	o.lasted = time.Since(o.began) + afterStep
	time.Sleep(time.Until(o.began.Add(max(o.lasted, atLeast))))
	o.calls = w.take()
	return o
}

func (w *watch) take() (calls []call) {
	w.mu.Lock()
	defer w.mu.Unlock()
	w.site.must(w.err)
	calls, w.calls = w.calls, nil
	return calls
}

type call struct {
	began time.Time
	took  time.Duration
}

// observation is what a watch has seen of one step.
type observation struct {
	began  time.Time
	lasted time.Duration // the step and afterStep; calls may go on beyond that
	calls  []call
}

// longestWithin returns the longest of the calls that began no later than d after the step did.
func (o observation) longestWithin(d time.Duration) (longest time.Duration) {
	for _, c := range o.calls {
		if c.began.Sub(o.began) <= d {
			longest = max(longest, c.took)
		}
	}
	return longest
}
