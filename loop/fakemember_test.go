package loop

import (
	"errors"
	"fmt"
	"io"
	"io/fs"
	"net"
	"os"
	"slices"
	"testing"
	"time"

	"ticketing/consensus"
	"ticketing/lock"
	"ticketing/loop/transport"
	"ticketing/node"
	"ticketing/proto/peer"
)

// fakeMember is node 1 of three. It sends what the test sets, and records what it receives.
type fakeMember struct {
	*fakeSequencer
	sends           []consensus.Send // of the next flush
	reads           []consensus.ChunkRead
	sayHello        bool
	meetError       error
	forming         bool
	keptOut         bool
	copies          []consensus.Copy // of the next flush
	rejections      []string
	leader          consensus.NodeID
	contacts        []consensus.Member
	contactsChanged bool
	checked         node.Progress
	checkError      error
	request         func(node.MemberRequest) (node.Progress, error)

	met      []consensus.Hello
	messages []consensus.Message
	dialled  []node.Dialled
	lost     []consensus.NodeID
	chunks   map[consensus.ChunkRead][]byte
}

// helloOf is the hello of node n.
func helloOf(n consensus.NodeID) consensus.Hello {
	return consensus.Hello{Node: n, Store: consensus.StoreID{byte(n)},
		State: consensus.MemberVoter, Self: consensus.LastSeen{Incarnation: 1, Process: 1}}
}

func (f *fakeMember) Hello() (consensus.Hello, bool) { return helloOf(1), true }

func (f *fakeMember) HandleHello(h *consensus.Hello, _ node.Program) error {
	f.mu.Lock()
	defer f.mu.Unlock()
	f.met = append(f.met, *h)
	return f.meetError
}

// HandleClaim ignores every claim, as one of several voters does.
func (f *fakeMember) HandleClaim(node.Claim) bool { return false }

func (f *fakeMember) AcceptsFrom(h *consensus.Hello) bool {
	return look(f.fakeSequencer, func() bool { return !f.keptOut && h.Self.Process != copyProcess })
}

func (f *fakeMember) RejectedBy(from consensus.NodeID, why string) {
	f.mu.Lock()
	defer f.mu.Unlock()
	f.rejections = append(f.rejections, fmt.Sprint(from, ": ", why))
}

func (f *fakeMember) Message(from consensus.NodeID, m *consensus.Message) {
	f.mu.Lock()
	defer f.mu.Unlock()
	if from != 2 {
		panic("BUG: only node 2 sends in these tests")
	}
	f.messages = append(f.messages, *m)
}

func (f *fakeMember) PeerConnected(_ consensus.NodeID, at node.Dialled) {
	f.mu.Lock()
	defer f.mu.Unlock()
	f.dialled = append(f.dialled, at)
}

func (f *fakeMember) Contacts() []consensus.Member {
	return look(f.fakeSequencer, func() []consensus.Member { return f.contacts })
}

func (f *fakeMember) List() consensus.MemberList {
	return consensus.MemberList{Members: append(consensus.Founders(1).Members, f.Contacts()...)}
}

func (f *fakeMember) Forming() bool { return f.forming }

func (f *fakeMember) CheckMembers(node.MemberRequest) (node.Progress, error) {
	f.mu.Lock()
	defer f.mu.Unlock()
	return f.checked, f.checkError
}

func (f *fakeMember) RequestMembers(r node.MemberRequest) (node.Progress, error) {
	f.mu.Lock()
	defer f.mu.Unlock()
	return f.request(r)
}

func (f *fakeMember) PeerDisconnected(from consensus.NodeID) {
	f.mu.Lock()
	defer f.mu.Unlock()
	f.lost = append(f.lost, from)
}

func (f *fakeMember) ChunkRead(r consensus.ChunkRead, data []byte) {
	f.mu.Lock()
	defer f.mu.Unlock()
	f.chunks[r] = data
}

func (f *fakeMember) EndRound(now consensus.MonotonicTime, out *node.Output) {
	f.fakeSequencer.EndRound(now, out)
	f.mu.Lock()
	defer f.mu.Unlock()
	out.Sends, f.sends = f.sends, nil
	out.Copies, f.copies = f.copies, nil
	out.Reads, f.reads = f.reads, nil
	out.Hello, f.sayHello = f.sayHello, false
	out.Members, f.contactsChanged = f.contactsChanged, false
	out.Leader = f.leader
}

// chunkStore is a fakeStore with chunks to read.
type chunkStore struct {
	fakeStore
	err error
}

func (d *chunkStore) ReadChunk(gen uint64, index uint32) ([]byte, error) {
	switch {
	case d.err != nil:
		return nil, d.err
	case gen != 1:
		return nil, fs.ErrNotExist
	}
	return []byte{byte(index)}, nil
}

// memberServer runs node 1; the test plays the other members.
type memberServer struct {
	*testServer
	fake   *fakeMember
	store  *chunkStore
	others [2]net.Listener // of nodes 2 and 3
}

func identity(n consensus.NodeID) peer.Identity {
	return peer.Identity{
		Cluster: "blue", Node: n, Store: consensus.StoreID{byte(n)}, Secrets: [][]byte{[]byte("one")}, Program: peer.Program{Rules: lock.Version},
	}
}

// self shows the same identity in each handshake.
func self(id peer.Identity) func() peer.Identity { return func() peer.Identity { return id } }

func startMember(t *testing.T, change func(*Config)) *memberServer {
	t.Helper()
	ms := &memberServer{store: &chunkStore{}}
	var contacts []consensus.Member
	for i := range ms.others {
		ms.others[i] = listen(t)
		contacts = append(contacts, contact(consensus.NodeID(i+2), ms.others[i]))
	}
	ms.testServer = start(t, func(cfg *Config) {
		ms.fake = &fakeMember{fakeSequencer: cfg.Sequencer.(*fakeSequencer), chunks: map[consensus.ChunkRead][]byte{}, contacts: contacts}
		cfg.Sequencer = ms.fake
		cfg.Store = ms.store
		cfg.Transport = &transport.Config{Self: self(identity(1)), Listen: "127.0.0.1:0", Audit: auditLog(io.Discard)}
		cfg.Limits.Peer.Handshake = patience // the test may have to wait for a processor
		if change != nil {
			change(cfg)
		}
	})
	return ms
}

// want changes the fake and runs a round.
func (ms *memberServer) want(change func(*fakeMember)) {
	look(ms.fake.fakeSequencer, func() int { change(ms.fake); return 0 })
	ms.driver.request()
}

// received returns what the fake has received.
func (ms *memberServer) received() (met []consensus.Hello, messages []consensus.Message) {
	ms.fake.mu.Lock()
	defer ms.fake.mu.Unlock()
	return slices.Clone(ms.fake.met), slices.Clone(ms.fake.messages)
}

// line is a connection of another member with the server.
type line struct {
	t *testing.T
	net.Conn
	reader peer.Reader
	left   []byte // read and not looked at
}

func newLine(t *testing.T, nc net.Conn) *line {
	t.Cleanup(func() { nc.Close() })
	_ = nc.SetDeadline(time.Now().Add(patience))
	return &line{t: t, Conn: nc}
}

// accept takes the server's connection to node 2 or 3.
func (ms *memberServer) accept(t *testing.T, n consensus.NodeID) *line {
	t.Helper()
	return acceptAs(t, ms.others[n-2], identity(n))
}

func acceptAs(t *testing.T, ln net.Listener, who peer.Identity) *line {
	t.Helper()
	_ = ln.(*net.TCPListener).SetDeadline(time.Now().Add(patience))
	nc, err := ln.Accept()
	if err != nil {
		t.Fatal(err)
	}
	l := newLine(t, nc)
	if _, err := peer.ServerHandshake(nc, who); err != nil {
		t.Fatal(err)
	}
	return l
}

// join connects and authenticates as who.
func (ms *memberServer) join(t *testing.T, who peer.Identity) *line {
	t.Helper()
	l := newLine(t, ms.reach(t))
	if _, err := peer.ClientHandshake(l, who, 1); err != nil {
		t.Fatal(err)
	}
	return l
}

// reach connects and says nothing.
func (ms *memberServer) reach(t *testing.T) net.Conn {
	t.Helper()
	nc, err := net.Dial("tcp", ms.transport.Addr().String())
	if err != nil {
		t.Fatal(err)
	}
	t.Cleanup(func() { nc.Close() })
	return nc
}

// next reads a frame; its type is 0 at the end of the stream.
func (l *line) next() peer.Frame {
	l.t.Helper()
	for {
		f, used, err := l.reader.Next(l.left)
		l.left = l.left[used:]
		if err != nil {
			l.t.Fatalf("the stream breaks: %v", err)
		}
		if f.Type != 0 {
			return f
		}
		b := make([]byte, 64<<10)
		n, err := l.Read(b)
		if errors.Is(err, os.ErrDeadlineExceeded) {
			l.t.Fatal("nothing comes, and no end")
		}
		if err != nil {
			return peer.Frame{}
		}
		l.left = b[:n]
	}
}

// hello reads a hello, or fails.
func (l *line) hello() consensus.Hello {
	l.t.Helper()
	f := l.next()
	h, err := consensus.DecodeHello(f.Body)
	if f.Type != peer.TypeHello || err != nil {
		l.t.Fatalf("no hello: %+v, %v", f, err)
	}
	return h
}

// message reads a message of node 1, or fails.
func (l *line) message() consensus.Message {
	l.t.Helper()
	f := l.next()
	m, err := consensus.DecodeMessage(1, f.Body)
	if f.Type != peer.TypeMessage || err != nil {
		l.t.Fatalf("no message: frame of type %d, %v", f.Type, err)
	}
	return m
}

// say sends hellos and messages.
func (l *line) say(frames ...[]byte) {
	l.t.Helper()
	for _, b := range frames {
		if _, err := l.Write(b); err != nil {
			l.t.Fatal(err)
		}
	}
}

func helloFrame(n consensus.NodeID) []byte {
	h := helloOf(n)
	return peer.AppendHello(nil, &h)
}

// copyProcess runs on a copy of a store, so the fake never accepts its messages.
const copyProcess = 99

func copyHelloFrame(n consensus.NodeID) []byte {
	h := helloOf(n)
	h.Self.Process = copyProcess
	return peer.AppendHello(nil, &h)
}

// beat is a message that names a slot.
func beat(from consensus.NodeID, slot consensus.Slot) consensus.Message {
	return consensus.Message{Type: consensus.MsgHeartbeat, Ballot: consensus.Ballot{Round: 1, Node: from}, Slot: slot}
}

func beatFrame(from consensus.NodeID, slot consensus.Slot) []byte {
	m := beat(from, slot)
	return peer.AppendMessage(nil, &m)
}
