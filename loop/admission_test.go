package loop

import (
	"crypto/tls"
	"fmt"
	"io"
	"maps"
	"net"
	"net/netip"
	"slices"
	"strconv"
	"sync"
	"sync/atomic"
	"testing"
	"time"

	"ticketing/internal/proxied"
	"ticketing/node/edge"
	"ticketing/proto"
	"ticketing/test/kit/require"
)

// site is a server with a stopped clock behind a proxy, which lets a test choose the host of each client.
// The secrets a, b and c have those names at first.
type site struct {
	*testServer
	t     *testing.T
	clock *testClock
	port  listenerKind // for the next connections

	mu       sync.Mutex
	accounts map[string]Account
	loads    atomic.Uint64
}

func startSite(t *testing.T, maxConns int, change ...func(*Config)) *site {
	s := &site{t: t, clock: newTestClock(), accounts: map[string]Account{"a": {Name: "a"}, "b": {Name: "b"}, "c": {Name: "c"}}}
	s.testServer = start(t, func(cfg *Config) {
		withClock(s.clock)(cfg)
		withTLS(cfg)
		withWire3(cfg)
		cfg.Wire3.ListenTLS, cfg.MaxConns = "127.0.0.1:0", maxConns
		cfg.Proxies = proxied.Trusted{netip.MustParsePrefix("127.0.0.1/32")}
		cfg.Secrets = func() [][]byte { return [][]byte{[]byte("a"), []byte("b"), []byte("c")} }
		cfg.Rights = func([]byte, string) edge.Rights { return nil }
		cfg.Loads = s.loads.Load
		cfg.Account = func(secret []byte) Account {
			s.mu.Lock()
			defer s.mu.Unlock()
			return s.accounts[string(secret)]
		}
		for _, f := range change {
			f(cfg)
		}
	})
	return s
}

func (s *site) reload(secret string, a Account) {
	s.mu.Lock()
	defer s.mu.Unlock()
	s.accounts[secret] = a
	s.loads.Add(1)
}

func (s *site) speaksWire3() bool { return s.port == wire3Listener || s.port == wire3TLSListener }

// arrive connects from 192.0.2.host, and sends the secret and the requests in one write.
func (s *site) arrive(secret string, host int, requests ...byte) *client {
	s.t.Helper()
	var nc net.Conn = s.dialWith(s.t, s.port, "")
	_, _ = fmt.Fprintf(nc, "PROXY TCP4 192.0.2.%d 192.0.2.1 40000 5225\r\n", host)
	if s.port == tlsListener || s.port == wire3TLSListener {
		nc = tls.Client(nc, &tls.Config{InsecureSkipVerify: true})
	}
	if s.speaksWire3() {
		c := s.adopt3(s.t, nc)
		c.write(append(c.digest(secret), requests...))
		return c.client
	}
	c := s.adopt(s.t, nc)
	c.write(append(answer(secret, c.nonce()), requests...))
	return c
}

func (s *site) acquireFrame(key string) []byte {
	if s.speaksWire3() {
		return acquire3(1, key)
	}
	return acquire(1, key)
}

// served reads the answer to a first request, and reports whether there was one before the close.
func (s *site) served(c *client) bool {
	if s.speaksWire3() {
		if _, err := c.In.ReadByte(); err != nil {
			return false
		}
	}
	_, err := c.Next()
	return err == nil
}

// holder returns a connection that has been granted the key.
func (s *site) holder(secret string, host int, key string) *client {
	s.t.Helper()
	c := s.arrive(secret, host, s.acquireFrame(key)...)
	if !s.served(c) {
		s.t.Fatalf("%s was refused on host %d; the log has %s", secret, host, s.log.text())
	}
	s.pass(s.t, s.clock, time.Millisecond)
	return c
}

// leak returns n idle connections without a lock, the one that is idle longest first.
func (s *site) leak(secret string, host, n int) (all []*client) {
	s.t.Helper()
	for range n {
		before := s.filed()
		all = append(all, s.arrive(secret, host))
		require.Eventually(s.t, "it is in", func() bool { return s.filed() > before })
		s.pass(s.t, s.clock, time.Millisecond)
	}
	return all
}

// filed rises with each connection that gets a slot.
func (s *site) filed() (n int) {
	counts := s.Connections()
	for _, name := range []string{"", "a", "b", "c"} {
		n += counts.ByName[name] + int(counts.OverQuota[name])
	}
	return n
}

func (s *site) wantRefused(secret string, host int) {
	s.t.Helper()
	c := s.arrive(secret, host, s.acquireFrame("refused")...)
	if got, err := c.In.ReadByte(); err == nil || slices.Contains(s.fake.keys(), "refused") {
		s.t.Fatalf("%s on host %d was served, or got the byte %q", secret, host, got)
	}
}

// want compares the connections with a list such as "a 1: 3", for three of name a from 192.0.2.1.
func (s *site) want(want ...string) {
	s.t.Helper()
	var got []string
	for h, open := range s.Connections().ByHost {
		got = append(got, fmt.Sprintf("%s %s: %d", h.Name, h.Host[len("192.0.2."):], open))
	}
	if slices.Sort(got); !slices.Equal(got, want) {
		s.t.Fatalf("the connections are %q, want %q", got, want)
	}
}

func (s *site) wantMetrics(want map[string]string) {
	s.t.Helper()
	for _, name := range slices.Sorted(maps.Keys(want)) {
		require.Eventually(s.t, name+" is "+want[name], func() bool { return s.metric(name) == want[name] })
	}
}

func (s *site) wantLog(text string) {
	s.t.Helper()
	if !s.log.has(text) {
		s.t.Errorf("the log lacks %s:\n%s", text, s.log.text())
	}
}

// wantClosed returns when the server has closed c.
func wantClosed(c *client) {
	c.t.Helper()
	if _, err := io.ReadAll(c.In); err != nil && err != io.ErrUnexpectedEOF { // TLS was not ended
		c.t.Fatalf("not closed: %v", err)
	}
}

func TestANewcomerEvictsTheLongestIdleOfTheLargestNameOnEveryPort(t *testing.T) {
	for port := range listenerKinds {
		s := startSite(t, 6, func(cfg *Config) { cfg.IOLoops = 3 })
		s.port = port
		s.leak("c", 3, 2)
		leaked := s.leak("a", 1, 4)
		s.holder("b", 2, "k")
		wantClosed(leaked[0])
		s.wantRefused("a", 1)
		s.want("a 1: 3", "b 2: 1", "c 3: 2")
		s.wantMetrics(map[string]string{
			"ticketd_connections": "6", "ticketd_connections_total": "7", tooManyConnections: "1", "ticketd_connections_dropped_total": "0",
			`ticketd_connections_evicted_total{name="a"}`: "1", `ticketd_connections_refused_total{name="a"}`: "1",
		})
		s.wantLog(`name=a client=192.0.2.1:40000 revoked=false name_connections=4 host_connections=4 for_name=b for_host=192.0.2.2`)
		s.wantLog(`refused a connection" name=a client=192.0.2.1:40000 largest_name=a name_connections=3 largest_host=192.0.2.1`)
	}
}

func TestEvictionsEndWhenTheNewcomerHasHalfAsMany(t *testing.T) {
	for by, other := range map[string]string{"name": "b", "host": "a"} {
		t.Run(by, func(t *testing.T) {
			s := startSite(t, 9)
			s.leak("a", 1, 9)
			for range 3 {
				s.holder(other, 2, "k")
				s.wantRefused("a", 1) // the evicted client dials again
			}
			s.wantRefused(other, 2)
			s.want("a 1: 6", other+" 2: 3")
		})
	}
}

func TestManyNewcomersAtOnceGetNoMoreThanTheirShare(t *testing.T) {
	s := startSite(t, 30, func(cfg *Config) { cfg.IOLoops = 3 })
	s.leak("a", 1, 30)
	if err := s.Do(t.Context(), func() {}); err != nil {
		t.Fatal(err)
	}
	s.driver.halt() // so that all choose their victims in one round
	var newcomers []*client
	for range 25 {
		newcomers = append(newcomers, s.arrive("b", 2, acquire(1, "k")...))
	}
	require.Eventually(t, "all wait", func() bool {
		return s.sum(t, func(c *conn) int { return map[phase]int{phaseQueued: 1}[c.phase] }) == len(newcomers)
	})
	s.driver.busy.Store(false)
	s.driver.request()
	if served := len(slices.DeleteFunc(newcomers, func(c *client) bool { return !s.served(c) })); served != 10 {
		t.Errorf("%d were served", served)
	}
	s.want("a 1: 20", "b 2: 10")
	s.wantMetrics(map[string]string{"ticketd_connections": "30", tooManyConnections: "15"})
}

func TestAnOnlyConnectionIsNotEvicted(t *testing.T) {
	s := startSite(t, 3)
	for host := range 3 {
		s.leak("a", host, 1)
	}
	s.wantRefused("a", 9)

	s = startSite(t, 1)
	s.leak("a", 1, 1)
	if got := s.dial(t).rest(); got != "too_many_connections\n" {
		t.Errorf("a newcomer that cannot get in receives %q", got)
	}
}

func TestWithoutNamesOrAProxyTheHostIsKnownBeforeTheChallenge(t *testing.T) {
	ts := start(t, func(cfg *Config) { cfg.MaxConns = 2 })
	for range 2 {
		c := ts.connect(t)
		c.write(proto.AppendRelease(nil, c.acquire(1, "k").Token, []byte("k")))
		c.next()
	}
	if got := ts.dial(t).rest(); got != "too_many_connections\n" || !ts.log.has("largest_host=127.0.0.1 host_connections=2") {
		t.Errorf("the same host receives %q, and the log has %s", got, ts.log.text())
	}
	nc, err := (&net.Dialer{LocalAddr: &net.TCPAddr{IP: net.IPv4(127, 0, 0, 2)}}).Dial("tcp", ts.Addr().String())
	if err != nil {
		t.Fatal(err)
	}
	ts.visit(t, func(*frontend) {})
	c := ts.adopt(t, nc)
	c.write(answer("", c.nonce()))
	c.acquire(1, "another-host")
}

func TestAPendingClientIsToldThatTheServerIsFullAndThenThatItMayGoOn(t *testing.T) {
	s := startSite(t, 2)
	full := func(c *client, secret string) bool {
		challenge := proto.Challenge{Nonce: c.nonce()}
		c.write(answer(secret, challenge.Nonce))
		return challenge.Full()
	}
	for range 2 {
		if full(s.dial(t), "a") {
			t.Error("a server with room says that it is full")
		}
	}
	require.Eventually(t, "both are idle", func() bool {
		return s.sum(t, func(c *conn) int { return map[phase]int{phaseOpen: 1}[c.phase] }) == 2
	})
	for _, try := range []struct{ secret, want string }{{"a", ""}, {"wrong", "\n"}, {"b", "\n"}} {
		c := s.dial(t)
		marked := full(c, try.secret)
		if got, _ := c.In.ReadString('\n'); !marked || got != try.want {
			t.Errorf("%s: marked as full: %v; then it receives %q, want %q", try.secret, marked, got, try.want)
		}
	}
}

func TestAConnectionInUseIsNeverEvicted(t *testing.T) {
	for use, key := range map[string]string{"a waiter or another unanswered request": "wait", "a bound lock": "bound"} {
		t.Run(use, func(t *testing.T) {
			s := startSite(t, 3)
			for range 3 {
				s.arrive("a", 1, acquire(1, key)...)
			}
			require.Eventually(t, "all have asked", func() bool { return len(s.fake.keys()) == 3 })
			s.pass(t, s.clock, time.Millisecond)
			s.pass(t, s.clock, time.Millisecond)
			s.wantRefused("b", 2)
			s.reload("a", Account{Revoked: true})
			s.wantRefused("b", 2)
			s.want("a 1: 3")
		})
	}
}

func TestKeepAlivesAreNoActivityButRequestsAre(t *testing.T) {
	s := startSite(t, 3)
	leaked := s.leak("a", 1, 3)
	leaked[0].write(proto.AppendRelease(nil, 1, []byte("k")))
	leaked[0].next()
	leaked[1].write(proto.AppendKeepAlive(nil))
	s.pass(t, s.clock, DefaultLimits().KeepAlive)
	s.holder("b", 2, "k")
	wantClosed(leaked[1])
}

// holders returns n connections that have been granted a lock, the one that is idle longest first.
func (s *site) holders(secret string, host, n int) (all []*client) {
	s.t.Helper()
	for range n {
		all = append(all, s.holder(secret, host, "k"))
	}
	return all
}

func TestAHolderIsEvictedOnlyOnceItsLeaseHasEnded(t *testing.T) {
	s := startSite(t, 6)
	renewing := s.arrive("a", 1, proto.AppendKeep(nil, 1, 30, []byte("k"))...)
	renewing.next()
	s.pass(t, s.clock, time.Second)
	s.holders("a", 1, 2)
	s.holders("c", 3, 3)
	s.wantRefused("b", 2)
	s.pass(t, s.clock, fakeLeaseSeconds*time.Second-time.Second)
	s.holder("b", 2, "k")
	wantClosed(renewing)
	s.wantRefused("b", 2)
}

func TestALeakCostsALargerTeamNoLock(t *testing.T) {
	for by, names := range map[string][3]string{"name": {"a", "b", "c"}, "host": {"a", "a", "a"}} {
		t.Run(by, func(t *testing.T) {
			team, leaker, third := names[0], names[1], names[2]
			s := startSite(t, 12)
			s.holders(team, 1, 10)
			leaked := s.leak(leaker, 2, 2)
			s.wantRefused(leaker, 2)
			s.holder(third, 3, "k")
			wantClosed(leaked[0])
			s.want(team+" 1: 10", leaker+" 2: 1", third+" 3: 1")
		})
	}
}

// askForReserve is arrive for a client that says it holds a lock.
func (s *site) askForReserve(secret string, host int, requests ...byte) *client {
	s.t.Helper()
	return s.arrive(secret, host, append(proto.AppendKeepAlive(nil), requests...)...)
}

// inReserve returns a connection that has asked for the reserve, and has had a probe answered.
func (s *site) inReserve(secret string, host int) *client {
	s.t.Helper()
	c := s.askForReserve(secret, host, proto.AppendRelease(nil, 1, []byte("probe"))...)
	if got, err := c.Next(); got.Op != 'R' {
		s.t.Fatalf("got %v, %v", got, err)
	}
	return c
}

func renewInReserve(c *client) {
	c.t.Helper()
	c.write(proto.AppendKeep(nil, 7, 30, []byte("k")))
	if kept, err := c.Next(); kept.Op != 'K' {
		c.t.Fatalf("got %v, %v", kept, err)
	}
}

func TestAConnectionThatRenewsInTheReserveTakesAnIdleSlot(t *testing.T) {
	for _, port := range []listenerKind{plainListener, tlsListener} {
		s := startSite(t, 4, func(cfg *Config) { cfg.IOLoops = 3 })
		s.port = port
		leaked := s.leak("a", 1, 4)
		s.wantRefused("a", 1)
		renewInReserve(s.inReserve("a", 1))
		wantClosed(leaked[0])
		s.want("a 1: 4")
		s.wantMetrics(map[string]string{"ticketd_connections": "4", "ticketd_connections_total": "5", tooManyConnections: "1"})
	}
}

func TestAConnectionStaysInTheReserveOnlyWhileItsLeaseRuns(t *testing.T) {
	s := startSite(t, 4)
	for range 4 {
		s.arrive("a", 1, acquire(1, "wait")...)
	}
	require.Eventually(t, "all wait", func() bool { return len(s.fake.keys()) == 4 })
	holder, other := s.inReserve("b", 2), s.inReserve("b", 2)
	renewInReserve(holder)
	s.pass(t, s.clock, trialTime)
	if got := other.rest(); got != "" {
		t.Errorf("the connection that did not renew receives %q", got)
	}
	s.wantMetrics(map[string]string{"ticketd_connections": "4", `ticketd_connections_refused_total{name="b"}`: "1"})
	holder.acquire(2, "still-open")
	s.pass(t, s.clock, fakeLeaseSeconds*time.Second)
	wantClosed(holder)
}

func TestTheReserveIsBounded(t *testing.T) {
	s := startSite(t, 4)
	s.holders("a", 1, 4)
	for range reserveMax {
		s.inReserve("a", 1)
	}
	if s.served(s.askForReserve("a", 1, acquire(1, "k")...)) {
		t.Error("one more was served")
	}
}

func TestAClientThatEndsTLSWhileItWaitsForASlotLeavesItFree(t *testing.T) {
	s := startSite(t, 2)
	s.port = tlsListener
	s.leak("a", 1, 2)
	s.driver.halt()
	c := s.arrive("b", 2)
	require.NoError(t, c.Conn.Conn.(*tls.Conn).CloseWrite())
	require.Eventually(t, "it is closing", func() bool {
		return s.sum(t, func(c *conn) int { return map[phase]int{phaseClosing: 1}[c.phase] }) == 1
	})
	s.driver.busy.Store(false)
	s.round(t)
	s.visit(t, func(*frontend) {})
	s.visit(t, func(*frontend) {})
	c.Close()
	s.wantMetrics(map[string]string{tooManyConnections: "1", "ticketd_connections": "1"})
}

func TestAConnectionThatIsEndingLooksForNoSlot(t *testing.T) {
	s := startSite(t, 4)
	s.leak("a", 1, 4)
	c := s.inReserve("a", 1)
	s.driver.halt()
	c.write(append(proto.AppendKeep(nil, 7, 30, []byte("k")), "malformed\n"...))
	require.Eventually(t, "the bad frame is read", func() bool { return s.metric("ticketd_bad_frames_total") == "1" })
	s.driver.busy.Store(false)
	s.driver.request()
	wantClosed(c)
	s.round(t)
	s.visit(t, func(*frontend) {})
	c.Close()
	s.wantMetrics(map[string]string{"ticketd_connections": "4"})
	s.want("a 1: 4")
}

// The third-party clients never ask. In the reserve, their calls would fail with other errors than at a refusal.
func TestAClientThatDoesNotAskForTheReserveIsRefusedAtOnce(t *testing.T) {
	for port := range listenerKinds {
		s := startSite(t, 4)
		s.port = port
		s.holders("a", 1, 4)
		s.wantRefused("a", 1)
	}
}

// A third-party client cannot ask for the reserve, and must get in all the same.
func TestAClientThatHoldersCrowdOutIsServedInHalfOfTheReserve(t *testing.T) {
	for port := range listenerKinds {
		s := startSite(t, 4)
		s.port = port
		s.holders("a", 1, 4)
		s.holders("b", 2, reserveMax/2)
		s.wantRefused("c", 3)
		s.want("a 1: 4")
		s.port = plainListener
		renewInReserve(s.inReserve("c", 3))
	}
}

func TestARejectedClientGetsAChallengeOnlyIfItAsksForTheReserve(t *testing.T) {
	clock := newTestClock()
	ts := start(t, func(cfg *Config) {
		withClock(clock)(cfg)
		cfg.MaxConns = 4
	})
	for range 4 {
		ts.connect(t).acquire(1, "k")
	}
	holder, silent, other := ts.dial(t), ts.dial(t), ts.dial(t)
	for _, c := range []*client{holder, silent, other} {
		if line, _ := c.In.ReadString('\n'); line != "too_many_connections\n" {
			t.Fatalf("the greeting is %q", line)
		}
	}
	holder.write(proto.AppendKeepAlive(nil))
	holder.write(proto.AppendKeepAlive(answer("", holder.nonce())))
	renewInReserve(holder)
	if ts.log.has("refused a connection") {
		t.Errorf("nobody has been refused yet, but the log says so:\n%s", ts.log.text())
	}
	other.write(acquire(1, "never"))
	got := other.rest()
	if !ts.log.has(`refused a connection" name=(unknown) client=` + other.LocalAddr().String()) {
		t.Errorf("the log lacks the refusal:\n%s", ts.log.text())
	}
	ts.pass(t, clock, trialTime)
	if got += silent.rest(); got != "" {
		t.Errorf("the rejection is followed by %q", got)
	}
}

func TestARotationCostsNoLock(t *testing.T) {
	s := startSite(t, 4, func(cfg *Config) { cfg.Rights = nil })
	s.reload("a", Account{})
	s.reload("b", Account{})
	s.holder("a", 1, "k")
	idle := s.leak("a", 1, 1)[0]
	s.reload("a", Account{Revoked: true})
	s.leak("b", 2, 2)
	s.holder("b", 2, "k")
	wantClosed(idle)
	s.wantRefused("b", 2)
}

func TestARevokedSecretsIdleConnectionsGoFirstAndAll(t *testing.T) {
	s := startSite(t, 6)
	s.leak("c", 3, 4)
	s.leak("a", 1, 2)
	s.reload("a", Account{Revoked: true})
	s.want("a 1: 2", "c 3: 4")
	s.holder("b", 2, "k")
	s.holder("c", 3, "k") // even for the largest name
	s.want("b 2: 1", "c 3: 5")
	s.wantLog("name=a client=192.0.2.1:40000 revoked=true")
}

func TestClientsWithAWrongSecretKeepNobodyOut(t *testing.T) {
	s := startSite(t, 2)
	for i := range 2 + 2*pendingMax {
		s.arrive("wrong", 1)
		s.wantMetrics(map[string]string{`ticketd_handshake_failures_total{why="digest"}`: strconv.Itoa(i + 1)})
		s.visit(t, func(*frontend) {})
	}
	s.holder("b", 1, "k")
	s.holder("b", 1, "k")
}

func TestConnectionsFollowARename(t *testing.T) {
	s := startSite(t, 9)
	first := s.leak("a", 1, 2)[0]
	s.leak("b", 1, 1)
	s.reload("a", Account{Name: "b"})
	s.want("b 1: 3")
	s.reload("a", Account{Revoked: true})
	s.want("b 1: 3")
	s.reload("a", Account{Name: "new"})
	s.want("b 1: 1", "new 1: 2")
	first.Close()
	require.Eventually(t, "the close is counted", func() bool {
		return maps.Equal(s.Connections().ByName, map[string]int{"b": 1, "new": 1})
	})
}

func TestAPendingClientThatWaitsForAStalledSequencerCostsNothingLasting(t *testing.T) {
	s := startSite(t, 2)
	s.leak("a", 1, 2)
	s.driver.halt()
	leaves, floods, waits := s.arrive("b", 2), s.arrive("b", 2), s.arrive("b", 2)
	leaves.Close()
	_, _ = floods.Write(make([]byte, queuedBytesMax+1)) // it may be cut off
	s.wantMetrics(map[string]string{tooManyConnections: "2"})
	require.Eventually(t, "the last waits", func() bool {
		return s.sum(t, func(c *conn) int { return map[phase]int{phaseQueued: 1}[c.phase] }) == 1
	})
	s.clock.at.Add(uint64(DefaultLimits().Handshake))
	s.visit(t, func(*frontend) {})
	wantClosed(waits)
	s.driver.busy.Store(false)
	s.round(t)
	s.want("a 1: 2")
	s.wantMetrics(map[string]string{tooManyConnections: "3", "ticketd_connections": "2"})
}

func TestAFullPendingListKeepsItsHandshakesAndComputesNoOthers(t *testing.T) {
	s := startSite(t, 2)
	s.leak("a", 1, 2)
	var silent []*client
	for range pendingMax {
		silent = append(silent, s.dial(t))
		silent[len(silent)-1].nonce()
	}
	if got := s.dial(t).rest(); got != "too_many_connections\n" {
		t.Errorf("one more receives %q", got)
	}
	if nc, err := tls.Dial("tcp", s.AddrTLS().String(), &tls.Config{InsecureSkipVerify: true}); err == nil {
		t.Errorf("a handshake was computed: %v", nc.Close())
	}
	s.pass(t, s.clock, pendingStay)
	s.holder("b", 2, "k")
	wantClosed(silent[0])
}

func TestOneHostCannotFillThePendingList(t *testing.T) {
	l, closed := pendingList{}, 0
	for range pendingMax {
		l.add("leaker", 0, false, func() { closed++ })
	}
	in := 0
	for range pendingMax {
		if l.add("other", 0, false, nil) != nil {
			in++
		}
		if l.add("leaker", 0, false, nil) != nil || l.add("third", 0, true, nil) != nil {
			t.Fatal("the leaker, or a rejected connection, has pushed another out")
		}
	}
	if want := (pendingMax + 2) / 3; in != want || closed != want {
		t.Errorf("%d got in and %d were closed, want %d", in, closed, want)
	}
}

func (s *site) surplusAtTheEdges() int {
	return s.sum(s.t, func(c *conn) int { return map[bool]int{true: 1}[c.edge != nil && c.edge.Surplus] })
}

func TestAnIdleConnectionBeyondTheQuotaIsClosedOnEveryPort(t *testing.T) {
	for port := range listenerKinds {
		s := startSite(t, 9)
		s.port = port
		s.reload("a", Account{Name: "a", MaxConns: 2})
		leaked := s.leak("a", 1, 3)
		s.leak("b", 2, 3)
		if got := s.Connections(); got.ByName["a"] != 2 || got.OverQuota["a"] != 1 || s.surplusAtTheEdges() != 1 {
			t.Errorf("got %+v, and %d surplus", got, s.surplusAtTheEdges())
		}
		s.pass(t, s.clock, trialTime)
		wantClosed(leaked[2])
		s.wantMetrics(map[string]string{"ticketd_connections": "5"})
		s.wantLog("name=a client=192.0.2.1:40000 max_connections=2")
	}
}

func TestAQuotaEndsNoLockAndNoWait(t *testing.T) {
	s := startSite(t, 4)
	s.reload("a", Account{Name: "a", MaxConns: 1})
	s.leak("a", 1, 4) // so the surplus fills the server, too
	renewing := s.arrive("a", 2, proto.AppendKeep(nil, 7, 30, []byte("k"))...)
	releasing := s.arrive("a", 3, proto.AppendRelease(nil, 8, []byte("k"))...)
	s.arrive("a", 4, acquire(1, "wait")...)
	kept, _ := renewing.Next()
	if released, _ := releasing.Next(); kept.Op != 'K' || released.Op != 'R' {
		t.Fatalf("got %v and %v", kept, released)
	}
	require.Eventually(t, "it waits", func() bool { return slices.Contains(s.fake.keys(), "wait") })
	for range 3 {
		s.pass(t, s.clock, trialTime)
	}
	wantClosed(releasing)
	s.want("a 1: 1", "a 2: 1")
	s.wantMetrics(map[string]string{"ticketd_connections": "3"})
}

func TestAReloadOfTheQuotaClosesNothingAndMakesRoomAtOnce(t *testing.T) {
	s := startSite(t, 9)
	s.leak("a", 1, 3)
	s.reload("a", Account{Name: "a", MaxConns: 1})
	s.pass(t, s.clock, trialTime)
	surplus := s.leak("a", 2, 2)
	s.want("a 1: 3")
	s.reload("a", Account{Name: "a", MaxConns: 4})
	surplus[1].write(proto.AppendRelease(nil, 1, []byte("k")))
	surplus[1].next()
	s.want("a 1: 3", "a 2: 1")
	s.reload("a", Account{Name: "a"})
	s.pass(t, s.clock, trialTime)
	s.want("a 1: 3", "a 2: 2")
}

func TestTheSurplusOfANameIsBoundedAndEvictsNobodyElse(t *testing.T) {
	const surplusMax = 64 // as SECURITY.md says
	s := startSite(t, 2*surplusMax)
	s.reload("a", Account{Name: "a", MaxConns: 1})
	leaked := s.leak("a", 1, 1+surplusMax)
	s.arrive("a", 1)
	wantClosed(leaked[1])
	s.wantMetrics(map[string]string{"ticketd_connections": strconv.Itoa(1 + surplusMax)})

	s = startSite(t, 5)
	s.reload("a", Account{Name: "a", MaxConns: 1})
	s.leak("a", 1, 1)
	s.leak("b", 2, 4)
	s.wantRefused("a", 1)
}
