package loop

import (
	"slices"
	"sync"
	"sync/atomic"
	"testing"
	"time"

	"ticketing/consensus"
	"ticketing/lock"
	"ticketing/node"
	"ticketing/node/edge"
	"ticketing/node/exchange"
	"ticketing/proto"
	"ticketing/test/kit/require"
)

// startReal runs a standalone server with a real sequencer, three loops and a TLS port.
func startReal(t *testing.T, change func(*node.Config, *Config)) *process {
	p := &process{}
	p.testServer = start(t, func(cfg *Config) {
		nodeCfg := node.Config{
			Consensus:   consensus.Config{Node: 1, List: consensus.Founders(1)},
			Settings:    lock.Settings{Version: lock.Version, MaxKeys: 1 << 16, MaxWaiters: 1 << 16, MaxWaitersPerKey: 1 << 16, TakeOverExpired: true},
			MaxInflight: 1 << 16,
		}
		cfg.IOLoops, cfg.Limits.KeepAlive = 3, time.Hour
		withTLS(cfg)
		if change != nil {
			change(&nodeCfg, cfg)
		}
		var rec consensus.Recovered
		if store, ok := cfg.Store.(*memoryStore); ok {
			rec, _ = store.open()
		}
		var err error
		if p.node, err = node.New(nodeCfg, rec, nil, BootClock()); err != nil {
			t.Fatal(err)
		}
		cfg.Sequencer = p.node
	})
	return p
}

// Each hand-off of the key crosses from one frontend to another.
func TestClientsOfAllFrontendsShareOneLock(t *testing.T) {
	for name, disk := range map[string]func(*node.Config, *Config){
		"memory": nil,
		"sync":   func(_ *node.Config, cfg *Config) { cfg.Store, cfg.WriteOnLoop = &fakeStore{}, true },
		"async":  func(_ *node.Config, cfg *Config) { cfg.Store = &fakeStore{} },
	} {
		t.Run(name, func(t *testing.T) {
			p := startReal(t, disk)
			var last atomic.Uint64
			var clients sync.WaitGroup
			for range 6 {
				for _, c := range []*client{p.connect(t), p.connectTLS(t)} {
					clients.Go(func() {
						for range 50 {
							c.write(proto.AppendAcquire(nil, 600, 600, 1, []byte("k")))
							got := c.next()
							before := last.Swap(got.Token)
							c.write(proto.AppendRelease(nil, got.Token, []byte("k")))
							if released := c.next(); got.Token != before+1 || released.Op != 'R' {
								t.Errorf("%+v after token %d, then %+v", got, before, released)
							}
						}
					})
				}
			}
			clients.Wait()
			p.visit(t, func(f *frontend) {
				if n := f.load.Load(); n != 4 {
					t.Errorf("edge %d has %d connections", f.box.edge, n)
				}
			})
		})
	}
}

// The fake sets no timer that could make up for a lost wake-up.
func TestWorkThatArrivesDuringARoundGetsAnother(t *testing.T) {
	ts := start(t, func(cfg *Config) { cfg.IOLoops = 3 })
	var left atomic.Int64
	left.Store(10 * roundsInARow * turnsInARow)
	var again func()
	again = func() {
		if left.Add(-1) > 0 {
			ts.driver.calls.add(again)
			ts.driver.drive(nil) // finds the sequencer busy
		}
	}
	ts.driver.call(again)
	require.Eventually(t, "all calls have run", func() bool { return left.Load() == 0 })
}

// Each answer for the closed connection causes a command, and each such command another answer.
func TestNoRunOfRoundsKeepsALoopFromItsSockets(t *testing.T) {
	for _, loops := range []int{1, 3} {
		ts := start(t, func(cfg *Config) { cfg.IOLoops = loops })
		var others []*client
		for range 2 * loops {
			others = append(others, ts.connect(t))
		}
		dead := ts.connect(t)
		dead.write(proto.AppendAcquire(nil, 9, 9, 1, []byte("wait")))
		require.Eventually(t, "it waits", func() bool { return len(ts.fake.keys()) == 1 })
		dead.Close()
		require.Eventually(t, "it has gone", func() bool { return ts.goneCount() == 1 })

		f := ts.fake
		look(f, func() int { f.endlessRow, f.asked = true, slices.Clone(f.waiting); return 0 })
		t.Cleanup(func() { look(f, func() int { f.endlessRow = false; return 0 }) })
		ts.driver.request()
		require.Eventually(t, "the row has begun", func() bool { return len(f.givenBack()) > 0 })
		for _, c := range others {
			c.expect(proto.AppendRelease(nil, 7, []byte("k")), reply{Op: 'R', Token: 7, Text: "k"})
		}
	}
}

func TestUnfetchedAnswersHoldBackCommands(t *testing.T) {
	var m mailbox
	e := edge.New(0)
	e.Open(edge.V2{}, edge.Client{})
	m.putSubmission(e)
	m.putDelivery(&exchange.Delivery{Keys: make([]byte, mailboxBytesMax+1)})
	if m.takeSubmission(&exchange.Submission{}) {
		t.Error("taken although the answers wait")
	}
	if !m.takeDelivery(&exchange.Delivery{}) || !m.takeSubmission(&exchange.Submission{}) {
		t.Error("still held back after the answers were fetched")
	}
}

func TestRequestedRoundsWakeOneLoopAndEndlessWorkWakesAll(t *testing.T) {
	var d driver
	var woken [3]int
	for i := range woken {
		d.boxes = append(d.boxes, &mailbox{wake: func() { woken[i]++ }})
	}
	for range 6 {
		d.request()
		d.passOn()
	}
	if want := [3]int{6 + 2, 2, 2}; woken != want {
		t.Errorf("the loops were woken %v times, want %v", woken, want)
	}
}

func TestDefaultIOLoops(t *testing.T) {
	for procs, want := range map[int]int{1: 1, 2: 1, 5: 1, 6: 2, 8: 3, 32: 15, 128: IOLoopsMax} {
		if got := DefaultIOLoops(procs); got != want {
			t.Errorf("%d loops for %d processors, want %d", got, procs, want)
		}
	}
}
