package main

import (
	"context"
	"errors"
	"flag"
	"math/rand/v2"
	"sync"
	"testing"
	"time"

	"ticketing/test/kit/need"
	"ticketing/test/kit/rawclient"
)

var killsFor = flag.Duration("kills-for", 0, "how long TestKillRandomNodesUnderLoad lasts; 0: a few kills")

const (
	killBooks     = 6 // clients that remember what was acknowledged
	killTurnsMost = 200
	killPauseMost = 700 * time.Millisecond // between two kills or starts
)

// dialLeader tries the nodes until one serves. It returns nil when ctx is done.
func (c *trio) dialLeader(ctx context.Context) *client {
	for n := 0; ctx.Err() == nil; n++ {
		if conn, err := rawclient.Dial(c.Addrs()[n%3], ""); err == nil {
			if got, err := conn.Ask(release(1, "nobody's")); err == nil && got.Op == 'N' {
				return conn
			}
			conn.Close()
		}
		<-time.After(5 * time.Millisecond)
	}
	return nil
}

// workAtLeader runs a client until ctx is done, and checks each leader against what earlier
// ones acknowledged.
func (c *trio) workAtLeader(ctx context.Context, client *crashClient) error {
	for {
		conn := c.dialLeader(ctx)
		if conn == nil {
			return nil
		}
		err := client.verify(conn)
		if err == nil {
			err = client.work(ctx, conn)
		}
		conn.Close()
		if err != nil && !errors.Is(err, errNotServed) {
			return err
		}
	}
}

// startClients returns once each client has had replies. stop waits for them to end.
func (c *trio) startClients() (clients []*crashClient, stop func()) {
	clients = newCrashClients(killBooks)
	ctx, cancel := context.WithCancel(context.Background())
	var all sync.WaitGroup
	for i, client := range clients {
		all.Go(func() {
			if err := c.workAtLeader(ctx, client); err != nil {
				c.t.Errorf("client %d: %v", i, err)
			}
		})
	}
	stop = func() { cancel(); all.Wait() }
	c.t.Cleanup(stop)
	c.wait("keys are granted and released", func() bool { return clients[0].answers.Load() > 100*killBooks })
	return clients, stop
}

// verifyAndRelease checks the acknowledged state, releases each lock, and expects its key to
// be free.
func (c *trio) verifyAndRelease(client *crashClient) {
	c.t.Helper()
	c.settle(func() error {
		conn := c.dialLeader(c.t.Context())
		defer conn.Close()
		err := client.verify(conn)
		for i := range client.keys {
			if k := &client.keys[i]; err == nil && k.token != 0 {
				err = client.release(conn, k)
			}
		}
		if err == nil {
			err = client.verify(conn)
		}
		if err != nil && !errors.Is(err, errNotServed) {
			c.t.Fatal(err)
		}
		return err
	})
}

// killer kills nodes and starts them.
type killer struct {
	*trio
	load *load
	rng  *rand.Rand
	down map[int]bool // the nodes that it has killed

	kills, leaders int
	minorities     int // times that a kill left no majority
}

// step kills one or two nodes or starts one, with or without a pause. A restarted node may
// thus be needed before it has caught up, while the most current one is down.
func (k *killer) step() {
	k.t.Helper()
	var up, down []int
	for _, i := range k.rng.Perm(3) {
		n := i + 1
		if k.down[n] {
			down = append(down, n)
			continue
		}
		up = append(up, n)
		if !k.Running(n) {
			k.t.Fatalf("node %d has ended by itself", n)
		}
	}
	switch {
	case len(down) == 0 && k.rng.IntN(4) == 0:
		k.kill(up[:2])
	case len(down) == 0 || len(up) > 0 && k.rng.IntN(3) == 0:
		k.kill(up[:1])
	default:
		k.start(down[0])
	}
	switch k.rng.IntN(3) {
	case 0:
		<-time.After(time.Duration(k.rng.Int64N(int64(killPauseMost))))
	case 1:
		if len(k.down) < 2 {
			k.load.more(1 + k.rng.IntN(killTurnsMost))
		}
	}
}

// kill kills nodes in quick succession.
func (k *killer) kill(victims []int) {
	k.t.Helper()
	for _, n := range victims {
		if s, err := k.Status(k.t.Context(), n); err == nil && s.Role == "leader" {
			k.leaders++
		}
	}
	before := len(k.down)
	for _, n := range victims {
		k.must(k.Kill(n))
		k.kills++
		k.down[n] = true
	}
	if before < 2 && len(k.down) >= 2 {
		k.minorities++
	}
}

func (k *killer) start(n int) {
	k.t.Helper()
	k.must(k.Start(n))
	delete(k.down, n)
}

// startAll starts the nodes that are down.
func (k *killer) startAll() {
	k.t.Helper()
	for n := 1; n <= 3; n++ {
		if k.down[n] {
			k.start(n)
		}
	}
	k.whole()
}

// docs/internals/SPEC.md D15, D19, D29: under load and repeated kill -9 of random nodes, no lock has two
// holders, tokens increase, nothing acknowledged is lost, and the nodes agree.
func TestKillRandomNodesUnderLoad(t *testing.T) {
	t.Parallel()
	seed := need.Seed(t)
	c := servingTrio(t)
	key, token := c.grant("kept")
	clients, stop := c.startClients()
	k := &killer{trio: c, load: startLoad(c), rng: rand.New(rand.NewPCG(seed, 0)), down: map[int]bool{}}
	least := need.Size(4, 10)
	for began := time.Now(); !t.Failed() && (k.kills < least || time.Since(began) < *killsFor); {
		k.step()
	}
	k.startAll()
	stop()
	for _, client := range clients {
		c.verifyAndRelease(client)
	}
	c.held(key)
	// A release that got no answer may have worked, so only the first try counts.
	if got, err := c.ask(c.leader(), release(token, key)); err == nil && got.Op == 'N' {
		t.Fatalf("%s was granted for an hour, and its token does not release it", key)
	}
	index := c.equal()
	k.load.end()
	t.Logf("%d kills, %d of them of a leader, %d left no majority; %d turns at %d counters; %d grants and %d answers in the books; "+
		"equal after entry %d", k.kills, k.leaders, k.minorities, k.load.Writes(), loadKeys, clients[0].grants.Load(), clients[0].answers.Load(), index)
}
