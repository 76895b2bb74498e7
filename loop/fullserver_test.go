package loop

import (
	"fmt"
	"math/rand/v2"
	"testing"
	"testing/synctest"
	"time"

	"ticketing/consensus"
	"ticketing/lock"
	"ticketing/node"
	"ticketing/node/edge"
	"ticketing/proto"
	"ticketing/test/kit/need"
)

// The search for harm at a full server. A seed draws a server, and holders, leaks and newcomers with their names and
// hosts. The real frontends and sequencer serve them. Each client judges only what it sees:
//
//   - A holder keeps its locks.
//   - A newcomer gets a lock while leaked connections that hold nothing are open.
//   - Only a name with a quota is ever told "busy".

const (
	searchTick = 50 * time.Millisecond // also the time from a request to its answer
	searchTime = 14 * time.Second
	// newcomerPatience is how long a newcomer dials again before it counts as locked out.
	newcomerPatience = time.Second
	// expiredLockStay is how long a standalone server may keep an expired lock, and so its binding to a connection.
	expiredLockStay = 5 * time.Second
)

func TestAFullServerCostsNoLockAndIdleLeaksLockNobodyOut(t *testing.T) {
	need.Slow(t)
	first, seen := need.Seed(t), map[string]int{}
	for i := range need.SizeUnlessShort[uint64](40, 2000) {
		if err := runFullServer(t, first+i, seen); err != nil {
			t.Fatalf("TEST_SEED=%d: %v", first+i, err)
		}
	}
	t.Log(seen)
	for _, event := range []string{sawNewcomerAtFullServer, sawHolderReturn} {
		if seen[event] == 0 {
			t.Errorf("no run had %s", event)
		}
	}
}

const (
	sawNewcomerAtFullServer = "a newcomer at a full server"
	sawHolderReturn         = "a holder that came back to a full server"
)

type fullServer struct {
	*simNet
	now      time.Duration
	accounts map[string]Account // by secret, which is also the name
	loads    uint64
	binds    bool // --release-on-disconnect
	actors   []func()
	conns    []*simClient
	keys     int
	seen     map[string]int
	err      error
}

// simClient is one connection at a time of a client, which passes the answers to onReply.
type simClient struct {
	*simConn
	name    string
	host    byte
	onReply func(proto.Reply)
	// unusedFrom is when a leaked connection has last had a lock or a request, as far as it is known yet.
	unusedFrom time.Duration
	leaked     bool
}

func runFullServer(t *testing.T, seed uint64, seen map[string]int) (err error) {
	synctest.Test(t, func(t *testing.T) { // whose clock stands still, so that no timer rings by itself
		w := newFullServer(t, rand.New(rand.NewPCG(seed, 0)), seen)
		w.populate()
		for ; w.now < searchTime && w.err == nil; w.now += searchTick {
			w.tick()
		}
		w.closeAll()
		err = w.err
	})
	return err
}

func newFullServer(t *testing.T, r *rand.Rand, seen map[string]int) *fullServer {
	w := &fullServer{accounts: map[string]Account{"": {}}, binds: r.IntN(5) == 0, seen: seen}
	clock := func() consensus.MonotonicTime { return consensus.MonotonicTime(time.Hour + w.now) }
	sequencer, err := node.New(node.Config{
		Consensus: consensus.Config{Node: 1, List: consensus.Founders(1)}, MaxInflight: 100,
		Settings: lock.Settings{
			Version: lock.Version, MaxKeys: 1e6, MaxWaiters: 1e6, MaxWaitersPerKey: 1000, TokenSeed: 1000,
			TakeOverExpired: true, ReleaseOnDisconnect: w.binds,
		},
	}, consensus.Recovered{}, nil, clock())
	if err != nil {
		t.Fatal(err)
	}
	cfg := testConfig(sequencer)
	cfg.Clock, cfg.MaxConns, cfg.IOLoops = clock, 6+r.IntN(40), 1+r.IntN(3)
	if r.IntN(2) == 0 {
		w.accounts = map[string]Account{"a": {Name: "a"}, "b": {Name: "b"}, "c": {Name: "c"}, "leak": {Name: "leak", MaxConns: r.IntN(2) * 5}}
		cfg.Secrets = func() [][]byte {
			secrets := [][]byte{[]byte("a"), []byte("b"), []byte("c")}
			if !w.accounts["leak"].Revoked {
				secrets = append(secrets, []byte("leak"))
			}
			return secrets
		}
		cfg.Rights = func(secret []byte, _ string) edge.Rights { return allRights{w, string(secret)} }
		cfg.Account, cfg.Loads = func(secret []byte) Account { return w.accounts[string(secret)] }, func() uint64 { return w.loads }
	}
	if w.simNet, err = newSimNet(cfg, r); err != nil {
		t.Fatal(err)
	}
	return w
}

// allRights is a name that may use every key until its secret is revoked.
type allRights struct {
	server *fullServer
	name   string
}

func (r allRights) Name() string         { return r.name }
func (r allRights) MayWrite([]byte) bool { return !r.Revoked() }
func (r allRights) MayRead([]byte) bool  { return !r.Revoked() }
func (r allRights) Revoked() bool        { return r.server.accounts[r.name].Revoked }

func (w *fullServer) populate() {
	for range 1 + w.rand.IntN(w.cfg.MaxConns/2) {
		w.addHolder(w.drawName("a", "b"), byte(1+w.rand.IntN(8)))
	}
	for i := range 1 + w.rand.IntN(2) {
		w.addLeak(byte(100 + 10*i))
	}
	for i := range 8 {
		w.addNewcomer(w.drawName("a", "c"), byte(200+i), 5*time.Second+w.upTo(7*time.Second))
	}
	if len(w.accounts) > 1 && w.rand.IntN(4) == 0 {
		w.at(w.upTo(searchTime), func() {
			w.accounts["leak"] = Account{Revoked: true}
			w.loads++
			w.CloseRevoked()
		})
	}
}

func (w *fullServer) drawName(names ...string) string {
	if len(w.accounts) == 1 {
		return ""
	}
	return names[w.rand.IntN(len(names))]
}

func (w *fullServer) upTo(d time.Duration) time.Duration {
	return time.Duration(w.rand.Int64N(int64(d/searchTick))) * searchTick
}

func (w *fullServer) at(when time.Duration, f func()) {
	w.actors = append(w.actors, func() {
		if w.now == when {
			f()
		}
	})
}

func (w *fullServer) newKey() []byte {
	w.keys++
	return fmt.Append(nil, "k", w.keys)
}

func (w *fullServer) fail(format string, args ...any) {
	if w.err == nil {
		w.err = fmt.Errorf("at %v, %s\nThe server has %d slots, and %v. Accounts: %v. It binds locks: %v",
			w.now, fmt.Sprintf(format, args...), w.cfg.MaxConns, w.Connections().ByHost, w.accounts, w.binds)
	}
}

func (w *fullServer) isFull() bool { return int(w.gate.conns.Load()) == w.cfg.MaxConns }

func (w *fullServer) newClient(name string, host byte, onReply func(proto.Reply)) *simClient {
	c := &simClient{simConn: &simConn{ended: true, socket: new(simSocket)}, name: name, host: host, onReply: onReply}
	w.conns = append(w.conns, c)
	return c
}

// redial gives c a new connection if it has none. It does so in every other tick.
func (w *fullServer) redial(c *simClient, waitsForAdmission bool) bool {
	if !c.ended || w.rand.IntN(2) == 0 {
		return false
	}
	sent := w.queues // what clients have sent in this tick is still on its way
	w.queues = nil
	c.simConn = w.dial(c.name, c.host, waitsForAdmission)
	w.queues = sent
	return true
}

func (w *fullServer) tick() {
	for _, c := range w.conns {
		if c.ended {
			continue
		}
		replies, err := c.receive()
		if err != nil {
			w.fail("%v", err)
		}
		for _, r := range replies {
			if r.Op == proto.ReplyBusy && c.name != "leak" {
				w.fail("%q on host %d has no quota, and is told that the server is busy", c.name, c.host)
			}
			c.onReply(r)
		}
	}
	w.rand.Shuffle(len(w.actors), func(i, j int) { w.actors[i], w.actors[j] = w.actors[j], w.actors[i] })
	for _, act := range w.actors {
		act()
	}
	w.ringTimers()
	w.settle()
}

// closeAll checks that no slot is lost.
func (w *fullServer) closeAll() {
	for _, c := range w.conns {
		if !c.ended {
			c.close()
		}
	}
	w.settle()
	if hosts := w.Connections().ByHost; w.gate.conns.Load() != 0 || len(hosts) > 0 {
		w.fail("all clients have gone, and the server counts %d connections: %v", w.gate.conns.Load(), hosts)
	}
}
