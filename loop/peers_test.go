package loop

import (
	"bytes"
	"errors"
	"net"
	"os"
	"slices"
	"strconv"
	"strings"
	"testing"
	"time"

	"golang.org/x/sys/unix"

	"ticketing/consensus"
	"ticketing/loop/transport"
	"ticketing/proto/peer"
	"ticketing/test/kit/require"
)

func TestAConnectionBeginsWithTheHelloAndMessagesFollowInOrder(t *testing.T) {
	ms := startMember(t, nil)
	l := ms.accept(t, 2)
	if h := l.hello(); h != helloOf(1) {
		t.Fatalf("hello %+v", h)
	}
	require.Eventually(t, "the connection counts", func() bool { return ms.metric("ticketd_peers_connected") == "1" })
	ms.want(func(f *fakeMember) {
		for slot := range consensus.Slot(100) {
			f.sends = append(f.sends, consensus.Send{To: 2, Message: beat(1, slot)}, consensus.Send{To: 3, Message: beat(1, slot)})
		}
	})
	for slot := range consensus.Slot(100) {
		if m := l.message(); m.Slot != slot {
			t.Fatalf("message of slot %d where %d was due", m.Slot, slot)
		}
	}
	if got := ms.metric(`ticketd_peer_dropped_messages_total{why="not_connected"}`); got != "100" {
		t.Errorf("%s messages for a member that is not connected", got)
	}
}

func TestChangedHelloIsSentBeforeTheNextMessages(t *testing.T) {
	ms := startMember(t, nil)
	two, three := ms.accept(t, 2), ms.accept(t, 3)
	two.hello()
	three.hello()
	ms.want(func(f *fakeMember) {
		f.sayHello = true
		f.sends = []consensus.Send{{To: 3, Message: beat(1, 7)}}
	})
	two.hello()
	three.hello()
	if m := three.message(); m.Slot != 7 {
		t.Errorf("message %+v", m)
	}
}

func TestAMessageIsHandedOnWhileItsSenderIsAdmitted(t *testing.T) {
	const ignored = `ticketd_peer_dropped_messages_total{why="not_admitted"}`
	ms := startMember(t, nil)
	l := ms.join(t, identity(2))
	l.say(beatFrame(2, 1)) // before any hello
	require.Eventually(t, "it is ignored", func() bool { return ms.metric(ignored) == "1" })
	ms.want(func(f *fakeMember) { f.keptOut = true })
	l.say(helloFrame(2), beatFrame(2, 2))
	require.Eventually(t, "it is ignored too", func() bool { return ms.metric(ignored) == "2" })
	ms.want(func(f *fakeMember) { f.keptOut = false })
	l.say(beatFrame(2, 3))
	require.Eventually(t, "a message is handed on", func() bool { _, m := ms.received(); return len(m) > 0 })
	met, messages := ms.received()
	if len(met) != 1 || met[0] != helloOf(2) || len(messages) != 1 || messages[0].Slot != 3 {
		t.Errorf("met %+v, heard %+v", met, messages)
	}
}

// The replica learns when a member's last connection closes, but not of unauthenticated ones.
func TestAMembersDisconnectIsReported(t *testing.T) {
	ms := startMember(t, nil)
	lost := func() []consensus.NodeID {
		ms.fake.mu.Lock()
		defer ms.fake.mu.Unlock()
		return slices.Clone(ms.fake.lost)
	}
	first, second, silent := ms.join(t, identity(2)), ms.join(t, identity(2)), ms.join(t, identity(3))
	for i, l := range []*line{first, second} {
		l.say(helloFrame(2))
		require.Eventually(t, "its hello is read", func() bool { met, _ := ms.received(); return len(met) == i+1 })
	}
	require.Eventually(t, "all are there", func() bool { return ms.incoming() == 3 })
	first.Close()
	silent.Close()
	require.Eventually(t, "two have ended", func() bool { return ms.incoming() == 1 })
	if got := lost(); len(got) != 0 {
		t.Errorf("lost %v, and node 2 has a connection left and node 3 never said hello", got)
	}
	second.Close()
	require.Eventually(t, "node 2 is lost", func() bool { return slices.Equal(lost(), []consensus.NodeID{2}) })
}

func TestAHelloInAnOvertakenConnectionEndsItWithoutAVerdict(t *testing.T) {
	ms := startMember(t, nil)
	older, newer := ms.join(t, identity(2)), ms.join(t, identity(2))
	newer.say(helloFrame(2))
	require.Eventually(t, "its hello is read", func() bool { met, _ := ms.received(); return len(met) == 1 })
	ms.want(func(f *fakeMember) { f.meetError = consensus.ErrStaleCopy })
	older.say(helloFrame(2))
	if f := older.next(); f.Type != 0 {
		t.Errorf("got %d %q", f.Type, f.Body)
	}
}

func TestLargeMessagesPassBothWays(t *testing.T) {
	large := func(fill byte) consensus.Message {
		return consensus.Message{Type: consensus.MsgChunk, Meta: consensus.SnapshotMeta{Chunks: 1},
			Data: bytes.Repeat([]byte{fill}, consensus.MaxChunk)}
	}
	ms := startMember(t, nil)
	in, out := ms.join(t, identity(2)), ms.accept(t, 2)
	in.say(helloFrame(2))
	for i := range byte(5) {
		m := large(i)
		in.say(peer.AppendMessage(nil, &m))
	}
	require.Eventually(t, "all have come", func() bool { _, m := ms.received(); return len(m) == 5 })
	_, messages := ms.received()
	for i, m := range messages {
		if want := large(byte(i)); !bytes.Equal(m.Data, want.Data) {
			t.Errorf("message %d has changed", i)
		}
	}
	out.hello() // before that nothing is sent to it
	ms.want(func(f *fakeMember) { f.sends = []consensus.Send{{To: 2, Message: large(9)}} })
	if m := out.message(); !bytes.Equal(m.Data, large(9).Data) {
		t.Error("a message has changed")
	}
}

// A stream that breaks the rules, or a hello that is not good, ends the
// connection; both logs can say why.
func TestInvalidPeerStreamsAreRejected(t *testing.T) {
	broken := beatFrame(2, 1)
	broken[len(broken)-1] ^= 1
	for name, c := range map[string]struct {
		frames [][]byte
		want   string
	}{
		"damaged":             {[][]byte{helloFrame(2), broken}, "checksum mismatch"},
		"longer than any":     {[][]byte{{0xff, 0xff, 0xff, 0xff, 1, 0, 0, 0, 0}}, "frame too long"},
		"unknown type":        {[][]byte{{0, 0, 0, 0, 9, 0, 0, 0, 0}}, "unknown frame type"},
		"another's hello":     {[][]byte{helloFrame(3)}, "node 2 identified itself as node 3"},
		"another's message":   {[][]byte{helloFrame(2), beatFrame(3, 1)}, "ballot belongs to another member"},
		"refused":             {[][]byte{peer.AppendRejected(nil, "no")}, "unexpected rejection from the peer that opened the connection"},
		"not to be met":       {[][]byte{helloFrame(2)}, "stale copy of the store"},
		"much behind a fault": {[][]byte{broken, make([]byte, 1<<20)}, "checksum mismatch"},
	} {
		t.Run(name, func(t *testing.T) {
			// A close would reset what is still written.
			ms := startMember(t, func(cfg *Config) { cfg.Limits.Peer.Linger = patience })
			if name == "not to be met" {
				ms.want(func(f *fakeMember) { f.meetError = errors.New("stale copy of the store") })
			}
			l := ms.join(t, identity(2))
			l.say(c.frames...)
			if f := l.next(); f.Type != peer.TypeRejected || !strings.Contains(string(f.Body), c.want) {
				t.Errorf("got %d %q, want %q", f.Type, f.Body, c.want)
			}
			if f := l.next(); f.Type != 0 {
				t.Errorf("and then %+v", f)
			}
			if !ms.log.has(c.want) || ms.metric(`ticketd_peer_refusals_total{by="this_node"}`) != "1" {
				t.Errorf("not logged or not counted: %s", ms.log.text())
			}
			if _, messages := ms.received(); len(messages) > 0 {
				t.Errorf("%d messages handed on", len(messages))
			}
		})
	}
}

// A rejected peer that does not disconnect is closed.
func TestARejectedPeerThatStaysIsClosed(t *testing.T) {
	clock := newTestClock()
	ms := startMember(t, withClock(clock))
	l := ms.join(t, identity(2))
	l.say(helloFrame(3))
	l.next()
	ms.round(t)
	ms.pass(t, clock, ms.cfg.Limits.Peer.Linger-1)
	if n := ms.incoming(); n != 1 {
		t.Fatalf("%d connections before the moment is over", n)
	}
	ms.pass(t, clock, 1)
	require.Eventually(t, "it is closed", func() bool { return ms.incoming() == 0 })
}

// incoming counts the connections that members have to the server.
func (ms *memberServer) incoming() int {
	n, _ := strconv.Atoi(ms.metric("ticketd_peer_incoming_connections"))
	return n
}

func TestARefusalByTheOtherSideIsLoggedAndTheMemberDialledAgain(t *testing.T) {
	ms := startMember(t, nil)
	for range 3 {
		l := ms.accept(t, 2)
		l.hello()
		l.say(peer.AppendRejected(nil, "store 01 is not the one of node 1"))
		l.next()
	}
	ms.accept(t, 2).hello()
	const want = "rejected by peer: store 01 is not the one of node 1"
	if n := strings.Count(ms.log.text(), want); n != 1 {
		t.Errorf("%d lines of the refusal, want one for the three:\n%s", n, ms.log.text())
	}
	if n := strings.Count(ms.log.text(), "connected to cluster member"); n != 1 {
		t.Errorf("%d lines of connections that were refused at once, want one", n)
	}
	if got := ms.metric(`ticketd_peer_refusals_total{by="other_node"}`); got != "3" {
		t.Errorf("%s refusals counted", got)
	}
}

func TestALostConnectionIsDialledAgain(t *testing.T) {
	ms := startMember(t, nil)
	for range 3 {
		l := ms.accept(t, 2)
		l.hello()
		l.Close()
	}
	l := ms.accept(t, 2)
	l.hello()
	ms.want(func(f *fakeMember) { f.sends = []consensus.Send{{To: 2, Message: beat(1, 5)}} })
	if m := l.message(); m.Slot != 5 {
		t.Errorf("message %+v", m)
	}
	if !ms.log.has("connection lost") {
		t.Error("not logged")
	}
}

// A member that was away is dialled when it connects, however long it was.
func TestAMemberThatComesBackIsDialledAtOnce(t *testing.T) {
	ms := startMember(t, longBackOff)
	for range 3 {
		l := ms.accept(t, 2)
		l.hello()
		l.Close()
		ms.lost(t)
		ms.join(t, identity(2))
	}
	ms.accept(t, 2).hello()
}

// Two members that reject each other would otherwise redial without pause.
func TestAMemberThatRefusesIsNotDialledBecauseItConnects(t *testing.T) {
	ms := startMember(t, longBackOff)
	l := ms.accept(t, 2)
	l.hello()
	l.say(peer.AppendRejected(nil, "no"))
	ms.lost(t)
	ms.join(t, identity(2)).say(helloFrame(2))
	require.Eventually(t, "it is met", func() bool { met, _ := ms.received(); return len(met) == 1 })
	_ = ms.others[0].(*net.TCPListener).SetDeadline(time.Now().Add(10 * transport.ReconnectPause))
	if nc, err := ms.others[0].Accept(); err == nil {
		nc.Close()
		t.Error("it is dialled")
	}
}

func longBackOff(cfg *Config) { cfg.Limits.Peer.Retry, cfg.Limits.Peer.RetryMax = time.Hour, time.Hour }

// lost waits until no member is connected any more.
func (ms *memberServer) lost(t *testing.T) {
	t.Helper()
	require.Eventually(t, "the connection is lost", func() bool { return ms.metric("ticketd_peers_connected") == "0" })
}

func TestAnUnexpectedFrameClosesADialledConnection(t *testing.T) {
	ms := startMember(t, nil)
	l := ms.accept(t, 2)
	l.hello()
	l.say(beatFrame(2, 1))
	if f := l.next(); f.Type != 0 {
		t.Errorf("got %+v", f)
	}
	require.Eventually(t, "it is logged", func() bool { return ms.log.has("unexpected data from peer") })
	if _, messages := ms.received(); len(messages) > 0 {
		t.Error("the message is handed on")
	}
}

// A member that never reads costs a bounded amount of memory, and holds up
// nobody. When it reads again it finds whole frames.
func TestAMemberThatNeverReadsDoesNotGrowMemory(t *testing.T) {
	const limit = 4 << 20
	const chunk = consensus.MaxChunk / 2
	ms := startMember(t, func(cfg *Config) { cfg.Limits.Peer.OutboundBytes = limit })
	l := ms.accept(t, 2)
	l.hello()
	rounds := 0
	full := func() bool {
		ms.want(func(f *fakeMember) {
			rounds++
			for range 4 {
				f.sends = append(f.sends, consensus.Send{To: 2, Message: consensus.Message{Type: consensus.MsgChunk,
					Meta: consensus.SnapshotMeta{Slot: consensus.Slot(rounds), Chunks: 1}, Data: make([]byte, chunk)}})
			}
		})
		ms.round(t)
		buffered, err := strconv.Atoi(ms.metric("ticketd_peer_unsent_bytes"))
		if err != nil || buffered > limit+chunk+1024 {
			t.Fatalf("%d bytes are kept for it (%v)", buffered, err)
		}
		return ms.metric(`ticketd_peer_dropped_messages_total{why="backed_up"}`) > "1"
	}
	require.Eventually(t, "messages are dropped", full)
	if got := ms.connect(t).acquire(1, "k"); got.Op != 'A' {
		t.Fatalf("a client got %+v", got)
	}
	var last consensus.Slot
	for end := false; !end; {
		ms.want(func(f *fakeMember) { f.sends = append(f.sends, consensus.Send{To: 2, Message: beat(1, 1)}) })
		m := l.message()
		end = m.Type == consensus.MsgHeartbeat
		if !end && m.Meta.Slot < last {
			t.Fatalf("round %d after %d", m.Meta.Slot, last)
		}
		last = m.Meta.Slot
	}
}

// Dead connections of a member that keeps reconnecting do not accumulate.
func TestTheConnectionsOfOneMemberAreBounded(t *testing.T) {
	ms := startMember(t, nil)
	first := ms.join(t, identity(2))
	require.Eventually(t, "it is there", func() bool { return ms.incoming() == 1 })
	for i := range transport.IncomingMax {
		ms.join(t, identity(2)).say(helloFrame(2))
		// Until a hello is read no connection is in use, and the server keeps one fewer.
		require.Eventually(t, "its hello is read", func() bool {
			hellos, _ := ms.received()
			return len(hellos) == i+1
		})
	}
	if f := first.next(); f.Type != 0 {
		t.Errorf("the oldest got %+v", f)
	}
	require.Eventually(t, "as many as there may be", func() bool { return ms.incoming() == transport.IncomingMax })
}

// A server ends at once, whatever its members are doing, and leaves nothing open.
func TestStoppingClosesMemberConnections(t *testing.T) {
	before := openFiles(t)
	ms := startMember(t, nil)
	connected := ms.accept(t, 2) // node 3 is dialled, and never answers
	connected.hello()
	joined := ms.join(t, identity(3))
	ms.endCloses(t, before, connected, joined)
}

// endCloses stops the server, and checks that it closes these connections and a silent
// one, and leaks no descriptor.
func (ms *memberServer) endCloses(t *testing.T, before int, lines ...*line) {
	t.Helper()
	lines = append(lines, newLine(t, ms.reach(t)))
	ms.stop(t)
	for _, l := range lines {
		if f := l.next(); f.Type != 0 {
			t.Errorf("got %+v", f)
		}
		l.Close()
	}
	for _, ln := range ms.others {
		ln.Close()
	}
	require.Eventually(t, "as many descriptors are open as before", func() bool { return openFiles(t) <= before })
}

func TestMemberConnectionsHaveShortTimeouts(t *testing.T) {
	ms := startMember(t, nil)
	out, in := ms.accept(t, 2), ms.join(t, identity(2))
	for _, l := range []*line{out, in} {
		require.Eventually(t, "the server's end has short timeouts", func() bool {
			fd := otherEnd(l)
			user, _ := unix.GetsockoptInt(fd, unix.IPPROTO_TCP, unix.TCP_USER_TIMEOUT)
			idle, _ := unix.GetsockoptInt(fd, unix.IPPROTO_TCP, unix.TCP_KEEPIDLE)
			return user == 3000 && idle == 1
		})
	}
}

// otherEnd returns the descriptor of this process that is connected to nc, or -1.
func otherEnd(nc net.Conn) int {
	names, _ := os.ReadDir("/proc/self/fd")
	for _, name := range names {
		fd, _ := strconv.Atoi(name.Name())
		sa, _ := unix.Getpeername(fd)
		if to, ok := sa.(*unix.SockaddrInet4); ok && to.Port == nc.LocalAddr().(*net.TCPAddr).Port {
			return fd
		}
	}
	return -1
}

func TestAMembersConfigurationIsChecked(t *testing.T) {
	for name, change := range map[string]func(*Config){
		"no store": func(cfg *Config) { cfg.Store = nil },
		"on loop":  func(cfg *Config) { cfg.WriteOnLoop = true },
		"port": func(cfg *Config) {
			ln, err := net.Listen("tcp", "127.0.0.1:0")
			if err != nil {
				t.Fatal(err)
			}
			t.Cleanup(func() { ln.Close() })
			cfg.Transport.Listen = ln.Addr().String()
		},
	} {
		fake := newFakeReplica()
		cfg := testConfig(fake)
		cfg.Sequencer = &fakeMember{fakeSequencer: fake}
		cfg.Store = &fakeStore{}
		cfg.Transport = &transport.Config{Self: self(identity(1)), Listen: "127.0.0.1:0"}
		change(&cfg)
		if _, err := Start(cfg); err == nil {
			t.Errorf("%s: it starts", name)
		}
	}
}

func TestAMemberWithoutAHelloIsABug(t *testing.T) {
	defer func() {
		if r, _ := recover().(string); !strings.HasPrefix(r, "BUG") {
			t.Errorf("%q", r)
		}
	}()
	_, _ = transport.Listen(&transport.Config{Self: self(identity(1))}, transport.DefaultLimits(), transport.Driver{Sequencer: mute{}})
}

type mute struct{ *fakeSequencer }

func (mute) Hello() (consensus.Hello, bool) { return consensus.Hello{}, false }
