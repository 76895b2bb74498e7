package loop

import (
	"errors"
	"fmt"
	"io"
	"net"
	"slices"
	"strings"
	"sync/atomic"
	"syscall"
	"testing"
	"time"

	"ticketing/consensus"
	"ticketing/loop/internal/socket"
	"ticketing/node"
	"ticketing/node/edge"
	"ticketing/proto"
	"ticketing/test/kit/need"
	"ticketing/test/kit/require"
)

// relayCluster is a cluster whose followers offer relays.
type relayCluster struct {
	*cluster
	leading, following int
	leaderNode         atomic.Uint32 // for the settings that differ between the leader and the followers
}

// startRelayCluster changes the configuration of each server. isLeader tells its functions whether that server leads.
func startRelayCluster(t *testing.T, change func(cfg *Config, isLeader func() bool), changeNode ...func(*node.Config)) *relayCluster {
	need.Slow(t)
	t.Parallel()
	c := &relayCluster{}
	c.cluster = &cluster{t: t, electionTimeout: testElectionTimeout, changeNode: changeNode, change: func(cfg *Config) {
		if self := cfg.Transport.Self().Node; change != nil {
			change(cfg, func() bool { return c.leaderNode.Load() == uint32(self) })
		}
	}}
	c.startAll(0)
	c.leading = c.leader(-1)
	c.following = (c.leading + 1) % 3
	c.leaderNode.Store(uint32(c.leading + 1))
	require.Eventually(t, "the follower offers relays", func() (offered bool) {
		c.follower().visit(t, func(f *frontend) { offered = f.edge.Jobs() })
		return offered
	})
	return c
}

func (c *relayCluster) follower() *process { return c.procs[c.following] }

func (c *relayCluster) leaderProcess() *process { return c.procs[c.leading] }

func relayRequest(wantsReserve bool) []byte {
	return proto.AppendRelayRequest(nil, proto.RelayRequest{Key: []byte("k"), WantsReserve: wantsReserve})
}

// askForRelay returns the follower's refusal, or "" once the leader has answered through the relay.
func (c *client) askForRelay(wantsReserve bool) (refusal string) {
	c.t.Helper()
	c.write(relayRequest(wantsReserve))
	line := "\n"
	for line == "\n" {
		line = require.Value(c.In.ReadString('\n'))
	}
	var reply proto.RelayReply
	if _, ok := proto.ParseRelayReply([]byte(line), &reply); !ok {
		c.t.Fatalf("the answer is %q", line)
	}
	if reply.Refusal == "" {
		if got := require.Value(c.Next()); got.Op != 'N' || got.Token != proto.ProbeToken || got.Text != "k" {
			c.t.Fatalf("the leader answers %+v", got)
		}
	}
	return reply.Refusal
}

func (c *client) wantRefusal(want string) {
	c.t.Helper()
	if got := c.askForRelay(false); got != want {
		c.t.Fatalf("the refusal is %q, want %q", got, want)
	}
}

func (c *relayCluster) relayed() *client {
	c.t.Helper()
	cl := c.follower().connect(c.t)
	cl.wantRefusal("")
	return cl
}

func (p *process) connectWith(t *testing.T, secret string) *client {
	c := p.dial(t)
	c.write(answer(secret, c.nonce()))
	return c
}

// awaitNoRelay also checks that both members have got back what the relays had taken.
func (c *relayCluster) awaitNoRelay() {
	c.t.Helper()
	require.Eventually(c.t, "all slots and descriptors are free", func() bool {
		for _, p := range []*process{c.follower(), c.leaderProcess()} {
			if p.ConnsUsed() != 0 || p.gate.lent.Load() != 0 || p.relays.count.Load() != 0 || p.metric("ticketd_relays") != "0" {
				return false
			}
		}
		return true
	})
}

func withTLSAddresses(cfg *node.Config) { cfg.TLSOnClientPort = true }

func TestARelayedClientIsServedAndCountedLikeAnyOther(t *testing.T) {
	c := startRelayCluster(t, func(cfg *Config, _ func() bool) { withTLS(cfg); byTLSPeers(cfg) }, withTLSAddresses)
	for name, connect := range map[string]func(*testing.T) *client{"plain": c.follower().connect, "tls": c.follower().connectTLS} {
		cl := connect(t)
		cl.wantRefusal("")
		var requests []byte // more than fits into one read
		for i := range 2000 {
			requests = append(requests, acquire(uint64(i), fmt.Sprint(name, i))...)
		}
		go cl.Write(requests)
		for i := range 2000 {
			if got := require.Value(cl.Next()); got.Op != 'A' || got.Owner != uint64(i) {
				t.Fatalf("%s: got %+v", name, got)
			}
		}
		follower := c.follower()
		if follower.ConnsUsed() != 1 || c.leaderProcess().ConnsUsed() != 1 || follower.metric("ticketd_relays") != "1" {
			t.Errorf("%s: %d slots at the follower, %d at the leader", name, follower.ConnsUsed(), c.leaderProcess().ConnsUsed())
		}
		cl.Close()
		c.awaitNoRelay()
	}
	if counted := c.leaderProcess().metric("ticketd_connections_total"); counted != "2" {
		t.Errorf("the leader has counted %s connections", counted)
	}
	if hosts := c.follower().RelayedHosts(); !slices.Equal(hosts, []string{"127.0.0.1"}) || c.follower().metric("ticketd_relays_total") != "2" {
		t.Errorf("it has lately relayed %q", hosts)
	}
}

func TestRequestsBehindTheRequestForARelayReachTheLeader(t *testing.T) {
	c := startRelayCluster(t, nil)
	cl := c.follower().dial(t)
	cl.write(slices.Concat(answer("", cl.nonce()), []byte("\n"), relayRequest(false), acquire(7, "a")[:5]))
	if line := require.Value(cl.In.ReadString('\n')); line != "Y"+clientAddress(c.leading)+"\n" {
		t.Fatalf("got %q", line)
	}
	cl.write(acquire(7, "a")[5:])
	if probe, grant := require.Value(cl.Next()), require.Value(cl.Next()); probe.Op != 'N' || grant.Op != 'A' || grant.Owner != 7 {
		t.Errorf("got %+v and %+v", probe, grant)
	}
}

func TestWhoeverDoesNotRelayTakesTheRequestForAProbe(t *testing.T) {
	c := startRelayCluster(t, nil)
	for name, cl := range map[string]*client{"the leader": c.leaderProcess().connect(t), "the leader through a relay": c.relayed()} {
		if got := require.Value(cl.Ask(relayRequest(false))); got.Op != 'N' || got.Token != proto.ProbeToken {
			t.Errorf("%s answers %+v", name, got)
		}
	}
	cl := c.follower().connect(t)
	cl.write(append(proto.AppendRelease(nil, proto.ProbeToken, []byte("k")), relayRequest(false)...))
	if first := require.Value(cl.Next()); first.Op != 'M' {
		t.Errorf("a follower answers a probe with %+v", first)
	}
}

func TestAStandaloneServerOffersNoRelay(t *testing.T) {
	cl := start(t, nil).dial(t)
	nonce := cl.nonce()
	cl.write(append(answer("", nonce), relayRequest(false)...))
	if got := cl.rest(); (&proto.Challenge{Nonce: nonce}).Relays() || got != "Ebad_frame\n" {
		t.Errorf("the nonce is %s, and the answer %q", nonce, got)
	}
}

// prefixRights allows the keys that begin with the name.
type prefixRights string

func (r prefixRights) Name() string             { return string(r) }
func (r prefixRights) MayWrite(key []byte) bool { return strings.HasPrefix(string(key), string(r)) }
func (r prefixRights) MayRead(key []byte) bool  { return r.MayWrite(key) }
func (prefixRights) Revoked() bool              { return false }

func TestTheLeaderAppliesItsOwnSecretsAndRightsToARelayedClient(t *testing.T) {
	var seenAt atomic.Value
	c := startRelayCluster(t, func(cfg *Config, isLeader func() bool) {
		cfg.Secrets = func() [][]byte {
			if isLeader() {
				return [][]byte{[]byte("other"), []byte("team")}
			}
			return [][]byte{[]byte("old"), []byte("team")}
		}
		cfg.Account = func(secret []byte) Account { return Account{Name: string(secret)} }
		cfg.Rights = func(secret []byte, address string) edge.Rights {
			if !isLeader() {
				return nil
			}
			seenAt.Store(address)
			return prefixRights(secret)
		}
	})
	old := c.follower().connectWith(t, "old")
	old.wantRefusal(refusedSecret)
	if rest := old.rest(); rest != "" {
		t.Errorf("after the refusal: %q", rest)
	}

	team := c.follower().connectWith(t, "team")
	team.wantRefusal("")
	if own, other := team.acquire(1, "team/a"), team.acquire(2, "other/a"); own.Op != 'A' || other.Op != 'T' {
		t.Errorf("its own key gets %+v, and another's %+v", own, other)
	}
	if counts := c.leaderProcess().Connections(); seenAt.Load() != team.LocalAddr().String() || counts.ByName["team"] != 1 {
		t.Errorf("the leader sees %v, and counts %+v", seenAt.Load(), counts)
	}
	// A gateway could name any caller.
	team.write(proto.AppendCaller(nil, &proto.Caller{Address: "192.0.2.1:1", SecretName: "other", CallID: [16]byte{1}}))
	if rest := team.rest(); rest != "Ebad_frame\n" {
		t.Errorf("a gateway's frame gets %q", rest)
	}
}

func TestARelayIsRefusedIfItWouldChangeTheRules(t *testing.T) {
	for name, test := range map[string]struct {
		change     func(*Config)
		changeNode func(*node.Config)
		overTLS    bool
		want       string
	}{
		"release on disconnect": {changeNode: func(cfg *node.Config) { cfg.Settings.ReleaseOnDisconnect = true }, want: refusedBound},
		"TLS only for clients":  {change: withTLS, overTLS: true, want: refusedPlainMembers},
		"another limit on leases": {
			change: func(cfg *Config) { cfg.MaxLease = time.Duration(cfg.Transport.Self().Node) * time.Minute }, want: refusedMaxLease,
		},
	} {
		t.Run(name, func(t *testing.T) {
			c := startRelayCluster(t, func(cfg *Config, _ func() bool) {
				if test.change != nil {
					test.change(cfg)
				}
			}, func(cfg *node.Config) {
				if withTLSAddresses(cfg); test.changeNode != nil {
					test.changeNode(cfg)
				}
			})
			connect := c.follower().connect
			if test.overTLS {
				connect = c.follower().connectTLS
			}
			cl := connect(t)
			for range 3 { // the connection stays, as after a probe
				cl.wantRefusal(test.want)
			}
			if refused := c.follower().metric("ticketd_relays_refused_total"); refused != "3" {
				t.Errorf("%s refusals are counted", refused)
			}
			cl.Close()
			c.awaitNoRelay()
		})
	}
}

func TestAPlainClientIsNotRelayedToALeaderThatRequiresTLS(t *testing.T) {
	c := startRelayCluster(t, func(cfg *Config, _ func() bool) {
		withTLS(cfg)
		byTLSPeers(cfg)
		cfg.Listen = ""
	}, withTLSAddresses)
	c.end(c.following)
	c.change = func(cfg *Config) { byTLSPeers(cfg) }
	c.start(c.following)
	c.alike()
	c.leader(-1)
	c.follower().connect(t).wantRefusal(refusedPort)
}

func TestAFullLeaderTakesOnlyAHolderThroughARelay(t *testing.T) {
	c := startRelayCluster(t, func(cfg *Config, _ func() bool) { cfg.MaxConns = reserveMinSlots })
	for i := range reserveMinSlots {
		cl := c.leaderProcess().connect(t)
		if got := require.Value(cl.Ask(proto.AppendAcquire(nil, 0, 600, 1, fmt.Append(nil, "k", i)))); got.Op != 'A' {
			t.Fatalf("got %+v", got)
		}
	}
	c.follower().connect(t).wantRefusal(refusedFull)
	if refusal := c.follower().connect(t).askForRelay(true); refusal != "" {
		t.Errorf("a holder is refused: %s", refusal)
	}
}

func TestAFollowerBoundsItsRelays(t *testing.T) {
	c := startRelayCluster(t, nil)
	c.follower().relays.count.Add(relaysMax - reserveMax - 1)
	c.relayed()
	c.follower().connect(t).wantRefusal(refusedFollowerFull)
	c.follower().relays.count.Add(reserveMax - 1)
	for _, want := range []string{"", refusedFollowerFull} {
		if got := c.follower().connect(t).askForRelay(true); got != want {
			t.Errorf("a holder gets the refusal %q, want %q", got, want)
		}
	}
}

func TestClientsThatTheLeaderRefusesKeepNoOtherFromItsTurn(t *testing.T) {
	c := startRelayCluster(t, func(cfg *Config, isLeader func() bool) {
		cfg.Secrets = func() [][]byte {
			if isLeader() {
				return [][]byte{[]byte("new")}
			}
			return [][]byte{[]byte("old"), []byte("new")}
		}
	})
	var refused []*client // more than can have a dial and its pause within the patience of the last
	for range 2 * relayDialsMax * int(RelayPatience/relayFailurePause) {
		refused = append(refused, c.follower().connectWith(t, "old"))
	}
	good := c.follower().connectWith(t, "new")
	for _, cl := range refused {
		cl.write(relayRequest(false))
	}
	good.wantRefusal("")
}

// Otherwise its tunnels would push the members out of the leader's handshakes.
func TestAFollowerOpensFewTunnelsAtATime(t *testing.T) {
	c := startRelayCluster(t, nil)
	silent, dials := listen(t), new(atomic.Int64)
	go func() {
		for nc, err := silent.Accept(); err == nil; nc, err = silent.Accept() {
			defer nc.Close()
			dials.Add(1)
		}
	}()
	c.links[c.following][c.leading].SetTarget(silent.Addr().String()) // the member's own connection stays
	const clients = 5 * relayDialsMax
	var all []*client
	for range clients {
		cl := c.follower().connect(t)
		cl.write(relayRequest(false))
		all = append(all, cl)
	}
	refusals := map[string]int{}
	for _, cl := range all {
		var reply proto.RelayReply
		proto.ParseRelayReply(require.Value(cl.In.ReadBytes('\n')), &reply)
		refusals[reply.Refusal]++
	}
	// A dial fails only once the others have waited long enough for their turn, so at most two groups of them get one.
	if dialled := dials.Load(); dialled == 0 || dialled > 2*relayDialsMax || refusals[refusedUnreachable]+refusals[refusedCrowded] != clients {
		t.Errorf("%d dials, and the refusals %v", dialled, refusals)
	}
}

// A reset would end `kubectl port-forward`, and with it all the client's connections.
func TestARelayEndsWithoutAResetAlthoughItsClientGoesOnSending(t *testing.T) {
	for name, end := range map[string]func(*relayCluster){
		"another member leads, and the former leader is silent": func(c *relayCluster) {
			for i := range c.links {
				c.links[i][c.leading].There.Cut(true)
				c.links[i][c.leading].Back.Cut(true)
				c.links[c.leading][i].Refuse(true)
			}
		},
		"the leader ends": func(c *relayCluster) { c.end(c.leading) },
	} {
		t.Run(name, func(t *testing.T) {
			c := startRelayCluster(t, nil)
			cl, follower := c.relayed(), c.follower()
			end(c)
			if _, err := io.ReadAll(cl.In); err != nil {
				t.Errorf("the relay ends with %v", err)
			}
			require.Eventually(t, "the relay no longer counts", func() bool {
				cl.write(proto.AppendKeepAlive(nil))
				return follower.relays.count.Load() == 0
			})
			cl.write(make([]byte, 16<<20)) // more than the kernels hold, so the follower has read some
			if used := follower.ConnsUsed(); used != 1 {
				t.Errorf("%d connections count while the client's is open", used)
			}
			cl.Close()
			require.Eventually(t, "the follower frees the slot", func() bool { return follower.ConnsUsed() == 0 })
		})
	}
}

func TestAFollowerThatStopsEndsItsRelays(t *testing.T) {
	c := startRelayCluster(t, nil)
	cl := c.relayed()
	c.end(c.following)
	if _, err := io.ReadAll(cl.In); err != nil {
		t.Errorf("the relay ends with %v", err)
	}
	require.Eventually(t, "the leader frees the slot", func() bool { return c.leaderProcess().ConnsUsed() == 0 })
}

// absentFollowers is a replica for which the other members are silent, or have been removed.
type absentFollowers struct {
	Sequencer
	silence *atomic.Int64
	removed *atomic.Bool
}

func (a absentFollowers) SilenceOf(id consensus.NodeID, store consensus.StoreID) (consensus.MonotonicTime, bool) {
	silence, isMember := a.Sequencer.SilenceOf(id, store)
	return silence + consensus.MonotonicTime(a.silence.Load()), isMember && !a.removed.Load()
}

func TestTheLeaderEndsTheRelaysOfAFollowerThatIsGone(t *testing.T) {
	var silence atomic.Int64
	var removed atomic.Bool
	c := startRelayCluster(t, func(cfg *Config, _ func() bool) {
		cfg.Sequencer = absentFollowers{cfg.Sequencer, &silence, &removed}
		cfg.Limits.KeepAlive = 20 * time.Millisecond
	})
	for _, goAway := range []func(){func() { silence.Store(int64(DefaultLimits().FollowerSilence)) }, func() { removed.Store(true) }} {
		cl := c.relayed()
		for range 5 { // with each of these keep-alives, the leader has looked at the follower
			if got := cl.next(); got.Op != 0 {
				t.Fatalf("got %+v", got)
			}
		}
		goAway()
		if rest := strings.Trim(cl.rest(), "\n"); rest != "" {
			t.Errorf("got %q", rest)
		}
		silence.Store(0)
	}
}

func TestAWaiterLeavesItsQueueWhenItsRelayedConnectionEnds(t *testing.T) {
	c := startRelayCluster(t, nil)
	c.leaderProcess().connect(t).Ask(proto.AppendAcquire(nil, 0, 600, 1, []byte("held")))
	waiters := func() (n int) {
		p := c.leaderProcess()
		require.NoError(t, p.Do(t.Context(), func() { n = p.node.Table().Waiters() }))
		return n
	}
	for name, end := range map[string]func(*net.TCPConn){
		"half-close": func(nc *net.TCPConn) { nc.CloseWrite() },
		"reset":      func(nc *net.TCPConn) { socket.Reset(nc) },
	} {
		cl := c.relayed()
		cl.write(proto.AppendAcquire(nil, 600, 600, 2, []byte("held")))
		require.Eventually(t, "it waits", func() bool { return waiters() == 1 })
		end(cl.Conn.Conn.(*net.TCPConn))
		require.Eventually(t, "it has left after a "+name, func() bool { return waiters() == 0 })
	}
}

// That is what a follower finds when it has been frozen.
func TestWhatAClientHasSentBeforeItsResetIsNotPassedOn(t *testing.T) {
	ln := listen(t)
	connect := func() (near, far net.Conn) {
		near = require.Value(net.Dial("tcp", ln.Addr().String()))
		far = require.Value(ln.Accept())
		t.Cleanup(func() { near.Close(); far.Close() })
		return near, far
	}
	client, fromClient := connect()
	toLeader, leader := connect()
	client.Write(acquire(1, "stale"))
	socket.Reset(client)
	require.Eventually(t, "the reset has arrived", func() bool { return !socket.IsConnected(fromClient) })
	passRequests(toLeader, unlessReset{fromClient, fromClient})
	if got, err := io.ReadAll(leader); len(got) > 0 || !errors.Is(err, syscall.ECONNRESET) {
		t.Errorf("the leader gets %q, %v", got, err)
	}
}

// Otherwise the leader would stay, and the clients that ask for no relay would starve.
func TestARelayedClientDoesNotAnswerARollCall(t *testing.T) {
	c := startRelayCluster(t, nil)
	call := node.RollCall{Since: BootClock(), AskedSince: BootClock(), Ask: 10}
	c.relayed().acquire(1, "k")
	if got := require.Value(c.leaderProcess().CallRoll(t.Context(), call)); got != (node.Attendance{}) {
		t.Errorf("with a relayed client: %+v", got)
	}
	c.leaderProcess().connect(t).acquire(1, "other")
	if got := require.Value(c.leaderProcess().CallRoll(t.Context(), call)); !got.Best.HasAnswered() {
		t.Errorf("with a direct client: %+v", got)
	}
}
