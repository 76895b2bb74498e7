package loop

import (
	"strings"
	"testing"
	"time"

	"ticketing/node"
	"ticketing/node/exchange"
	"ticketing/proto"
	"ticketing/proto/wire3"
	"ticketing/test/kit/need"
	"ticketing/test/kit/require"
)

func TestWaiterKeepsItsPositionAtTheSuccessor(t *testing.T) {
	need.Slow(t)
	c := newCluster(t)
	old := c.leader(-1)
	client := c.procs[old].connect(t)
	wait := func(owner uint64) []byte { return proto.AppendAcquire(nil, 600, 600, owner, []byte("k")) }
	client.write(append(wait(1), wait(2)...))
	token := client.next().Token
	client.acquire(9, "behind the waiter")
	c.procs[old].Drain(0)
	last := client.rest()
	next := c.leader(old)
	if !strings.HasSuffix(last, string(proto.AppendMoved(nil, clientAddress(next)))) || strings.Contains(last, "E") {
		t.Fatalf("the connection ended with %q", last)
	}
	client = c.procs[next].connect(t)
	client.write(proto.AppendRelease(append(wait(3), wait(2)...), token, []byte("k")))
	if released, granted := client.next(), client.next(); released.Op != 'R' || granted.Owner != 2 {
		t.Errorf("got %+v, %+v", released, granted)
	}
}

func TestWire3RetryIsRefusedTogetherWithTheClose(t *testing.T) {
	clock := newTestClock()
	clock.at.Store(uint64(BootClock()) + uint64(time.Hour))
	pause := DefaultLimits().DrainPause
	p := startReal(t, func(_ *node.Config, cfg *Config) {
		withWire3(cfg)
		cfg.Clock, cfg.IOLoops = clock.read, 1
	})
	v2, v3 := p.connect(t), p.connect3(t)
	v2.acquire(1, "a")
	v3.mustAcquire3(1, "b")
	p.Drain(0)
	if got := v2.rest(); got != "" {
		t.Errorf("wire 2 got %q", got)
	}
	v3.write(acquire3(2, "c"))
	require.Eventually(t, "the refusal is kept back", func() (kept bool) {
		p.visit(t, func(f *frontend) { kept = kept || f.closing.phase == closingWithholding })
		return kept && p.metric("ticketd_requests_total") == "3"
	})
	clock.at.Add(uint64(pause))
	if got := v3.rest(); got != string(wire3.AppendError(nil, 2, wire3.NotActive)) {
		t.Errorf("wire 3 got %q", got)
	}
	clock.at.Add(uint64(pause))
	<-p.Done()
}

func TestStoppingFollowerRedirectsUntilItsClientsAreQuiet(t *testing.T) {
	clock := newTestClock()
	ts := start(t, func(cfg *Config) {
		withWire3(cfg)
		cfg.Clock = clock.read
		cfg.Sequencer.(*fakeSequencer).view = exchange.View{Leader: 1, Self: 3}
	})
	pause := uint64(DefaultLimits().DrainPause)
	c := ts.connect3(t)
	ts.Drain(0)
	if got := c.next(); got.Op != wire3.ReplyLeader {
		t.Errorf("got %+v", got)
	}
	for id := range uint64(5) {
		clock.at.Add(pause - 1)
		c.write(acquire3(id+1, "k"))
		if got := c.next(); got.Op != wire3.ReplyMoved {
			t.Errorf("got %+v", got)
		}
	}
	clock.at.Add(pause)
	if got := c.rest(); got != "" {
		t.Errorf("got %q", got)
	}
	clock.at.Add(pause)
	<-ts.Done()
}
