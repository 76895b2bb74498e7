package benchmarks

import (
	"errors"
	"net"
	"strings"
	"sync"
	"sync/atomic"
	"testing"
	"time"

	"ticketing/proto"
	"ticketing/test/kit/need"
)

// failAtRequest is the request of a load at which its first leader fails. The one before all others finds that leader.
const failAtRequest = 20

// twoLeaders are a leader that gives the answer failure from some request on, and one that takes over an outage later.
type twoLeaders struct {
	first, next string
	outage      time.Duration
	failure     []byte
	failedAt    atomic.Pointer[time.Time]
	served      atomic.Int32 // by next
}

func newTwoLeaders(t *testing.T, outage time.Duration) *twoLeaders {
	l := &twoLeaders{outage: outage}
	var requests atomic.Int32
	l.first = fakeTicketd(t, func(*proto.Request) []byte {
		if requests.Add(1) < failAtRequest {
			return nil
		}
		l.failedAt.CompareAndSwap(nil, new(time.Now()))
		return l.failure
	})
	l.next = fakeTicketd(t, func(*proto.Request) []byte {
		if at := l.failedAt.Load(); at == nil || time.Since(*at) < l.outage {
			return proto.AppendError(nil, proto.NoLeader)
		}
		l.served.Add(1)
		return nil
	})
	return l
}

func TestARunGoesOnThroughAChangeOfLeader(t *testing.T) {
	need.Slow(t)
	// The run leaves ample time to find the next leader, yet the outage delays well over a hundredth of its pairs.
	const outage, length = 200 * time.Millisecond, 3 * time.Second
	for name, test := range map[string]struct {
		failure   func(next string) []byte
		cause     string
		pairsFail bool
	}{
		"a redirect": {func(next string) []byte { return proto.AppendMoved(nil, next) }, "leader changed to", false},
		"news and a redirect": {func(next string) []byte {
			return proto.AppendMoved(proto.AppendLeader(nil, next), next)
		}, "leader changed to", false},
		"no leader": {func(string) []byte { return proto.AppendError(nil, proto.NoLeader) }, "no_leader", true},
		"silence":   {func(string) []byte { return []byte{'\n'} }, "stopped answering", true},
	} {
		for loop, rate := range map[string]float64{"closed loop": 0, "open loop": 500} {
			t.Run(name+", "+loop, func(t *testing.T) {
				t.Parallel()
				l := newTwoLeaders(t, outage)
				l.failure = test.failure(l.next)
				r, err := Run(t.Context(), Config{Target: "ticketd", Addrs: []string{l.first, l.next}, Conns: 3, Pipeline: 2, Threads: 1,
					Rate: rate, For: length, Reconnect: true})
				if !errors.Is(err, ErrDisrupted) || !strings.Contains(r.Disruption, test.cause) || r.Reconnects != 3 {
					t.Fatalf("got %#v, error %v", r, err)
				}
				if served := l.served.Load(); served <= failAtRequest {
					t.Errorf("the next leader has served only %d requests", served)
				}
				if (r.Lost > 0) != test.pairsFail || r.Errors != r.Lost || r.Lost > 6 || r.Unreleased > 0 {
					t.Errorf("got %#v", r)
				}
				// A reply from before the failure may be read late, which shortens the pause that the worker sees.
				if r.LongestPause < outage.Seconds()/2 {
					t.Errorf("a pause of %v s", r.LongestPause)
				}
				if rate == 0 {
					return
				}
				if r.P99 < float64(outage.Microseconds())/2 {
					t.Errorf("the pause is not in the latencies: p99 is %v µs", r.P99)
				}
			})
		}
	}
}

// With a redirect no request is in doubt, so the server's count of its grants must come out even.
func TestPairsThatHoldTheirKeysReleaseThemAtTheNextLeader(t *testing.T) {
	var held sync.Map
	var requests atomic.Int32
	count := func(r *proto.Request) []byte {
		if r.Op == proto.OpAcquire {
			held.Store(string(r.Key), true)
		} else {
			held.Delete(string(r.Key))
		}
		return nil
	}
	next := fakeTicketd(t, count)
	first := fakeTicketd(t, func(r *proto.Request) []byte {
		if requests.Add(1) > 10 {
			return proto.AppendMoved(nil, next)
		}
		return count(r)
	})
	r, err := Run(t.Context(), Config{Target: "ticketd", Addrs: []string{first}, Conns: 2, Pipeline: 8, Threads: 2,
		Rate: 1000, For: 50 * time.Millisecond, HoldTime: 5 * time.Millisecond, Reconnect: true})
	if !errors.Is(err, ErrDisrupted) || r.Errors > 0 {
		t.Errorf("got %#v, error %v", r, err)
	}
	for key := range held.Range {
		t.Errorf("%s is still held", key)
	}
}

func TestARunEndsOnTimeIfNoLeaderComesBack(t *testing.T) {
	shortDrain(t)
	l := newTwoLeaders(t, time.Hour)
	l.failure = proto.AppendError(nil, proto.NotActive)
	// The run is so long that no delay before the failure makes a longer pause than the one after it.
	cfg := Config{Target: "ticketd", Addrs: []string{l.first, l.next}, Conns: 1, Pipeline: 1, Rate: 1000, For: 2 * time.Second, Reconnect: true}
	r, err := Run(t.Context(), cfg)
	if !errors.Is(err, ErrDisrupted) || r.Pairs+r.Errors+r.Skipped != uint64(cfg.Rate*cfg.For.Seconds()) || r.Pairs > failAtRequest/2 || r.Lost != 1 {
		t.Errorf("got %#v, error %v", r, err)
	}
	if r.LongestPauseAt+r.LongestPause < cfg.For.Seconds() {
		t.Errorf("the pause of %v s from %v s does not last to the end", r.LongestPause, r.LongestPauseAt)
	}
}

// The first pair fails with its connection, and the second is due a second later.
func TestTheGapAfterALostPairIsNoPause(t *testing.T) {
	need.Slow(t)
	t.Parallel()
	var requests atomic.Int32
	addr := fakeTicketd(t, func(*proto.Request) []byte {
		if requests.Add(1) == 2 { // the first one finds the leader
			return proto.AppendError(nil, proto.NoLeader)
		}
		return nil
	})
	r, err := Run(t.Context(), Config{Target: "ticketd", Addrs: []string{addr}, Conns: 1, Pipeline: 1, Rate: 1, For: 1100 * time.Millisecond, Reconnect: true})
	if !errors.Is(err, ErrDisrupted) || r.Lost != 1 || r.Pairs != 1 {
		t.Fatalf("got %#v, error %v", r, err)
	}
	// On a busy machine both pairs may wait, one after the other.
	if halfAStep := 0.5 / r.Rate; r.LongestPause > 2*r.Max/1e6+halfAStep {
		t.Errorf("a pause of %v s, although no pair has waited for more than %v µs", r.LongestPause, r.Max)
	}
}

// The worker looks for another leader meanwhile, and finds the same.
func TestAStallOfTheLeaderIsAPauseButNoDisruption(t *testing.T) {
	t.Parallel()
	const stall = 2 * suspectAfter
	var once sync.Once
	addr := fakeTicketd(t, func(r *proto.Request) []byte {
		if r.Op == proto.OpAcquire {
			once.Do(func() { time.Sleep(stall) })
		}
		return nil
	})
	r, err := Run(t.Context(), Config{Target: "ticketd", Addrs: []string{addr}, Conns: 1, Pipeline: 1, Rate: 100, For: 100 * time.Millisecond, Reconnect: true})
	if err != nil || r.Pairs != 10 || r.Reconnects != 0 || r.LongestPause < 0.9*stall.Seconds() {
		t.Errorf("got %#v, error %v", r, err)
	}
}

func TestALoneServerThatHangsUpIsDialledAgain(t *testing.T) {
	var connections atomic.Int32
	addr := listen(t, func(nc net.Conn) {
		buf := make([]byte, readBytes)
		for first := connections.Add(1) == 1; ; {
			n, err := nc.Read(buf)
			if err != nil || first {
				return
			}
			nc.Write(buf[:n])
		}
	})
	r, err := Run(t.Context(), Config{Target: "echo", Addrs: []string{addr}, Conns: 1, Pipeline: 1, Rate: 1000, For: 20 * time.Millisecond, Reconnect: true})
	if !errors.Is(err, ErrDisrupted) || r.Pairs != 19 || r.Errors != 1 || r.Lost != 1 || r.Reconnects != 1 {
		t.Errorf("got %#v, error %v", r, err)
	}
}

func TestWhatNoNewConnectionCuresStillEndsARun(t *testing.T) {
	for name, test := range map[string]struct {
		cfg    Config
		answer []byte
	}{
		"garbage":                      {Config{For: patience}, []byte("?\n")},
		"a bad key":                    {Config{For: patience}, proto.AppendError(nil, proto.BadKey)},
		"while it is filling a server": {Config{Hold: 100}, proto.AppendError(nil, proto.NoLeader)},
	} {
		var requests atomic.Int32
		cfg := test.cfg
		cfg.Addrs = []string{fakeTicketd(t, func(*proto.Request) []byte {
			if requests.Add(1) == failAtRequest {
				return test.answer
			}
			return nil
		})}
		cfg.Target = "ticketd"
		cfg.Conns = 1
		cfg.Pipeline = 1
		cfg.Reconnect = true
		if _, err := Run(t.Context(), cfg); err == nil || errors.Is(err, ErrDisrupted) {
			t.Errorf("%s: error %v", name, err)
		}
	}
}

func TestAPauseIsATimeOfWaitingAfterTheWarmUp(t *testing.T) {
	var p pauseMeter
	p.begin(-50)
	p.end(3)
	if p.longest != 3 || p.longestFrom != 0 {
		t.Errorf("the warm-up counts: %+v", p)
	}
	p.end(100) // nothing was asked for
	p.begin(200)
	p.begin(205) // a further request does not end the wait of the first
	p.end(207)
	p.begin(300)
	p.end(301)
	if p.longest != 7 || p.longestFrom != 200 || p.lasted(1000) != 0 {
		t.Errorf("got %+v", p)
	}
}
