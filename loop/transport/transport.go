// Package transport connects a replica with the other members of its cluster. It is not part
// of the Go API, and may change in any release.
//
// Each member dials each other one and sends only on the connection that it has
// dialled. Messages may be lost; consensus repeats what matters. Who the others are changes
// while the server runs (members.go). The same port serves "ticketd join" (join.go).
//
// A Transport has no lock. Its goroutines dial, authenticate and read, and leave the
// rest to the goroutine that drives the replica, through Driver.Call.
package transport

import (
	"cmp"
	"context"
	"crypto/tls"
	"errors"
	"fmt"
	"io/fs"
	"log/slog"
	"net"
	"sync"
	"time"

	"github.com/VictoriaMetrics/metrics"

	"ticketing/consensus"
	"ticketing/internal/dial"
	"ticketing/internal/logqueue"
	"ticketing/loop/internal/socket"
	"ticketing/node"
	"ticketing/proto/peer"
)

// Config describes the cluster.
type Config struct {
	// Self is called for each handshake, on any goroutine. Only its secrets may change.
	Self func() peer.Identity
	// TLS, if members use TLS, is called for each connection, on any goroutine. It serves
	// both sides, each of which verifies the other.
	TLS func() *tls.Config
	// Listen is the host:port that the others connect to.
	Listen string
	// Names looks up the addresses that are dialled. If it is nil, the Transport makes its own.
	Names *dial.Names
	// Peers, if set, returns the addresses at which to dial a member in place of its listed one. They are
	// tried in turn.
	Peers func(consensus.Member) []string
	// ElectionTimeout says how long round trips may be.
	ElectionTimeout time.Duration
	// Audit takes the lines about joins.
	Audit *logqueue.Logger
	// RecordClaim makes a claim durable that has withdrawn this node. It is called at most once, inside
	// a round, so that nobody learns of the claim before a restart would.
	RecordClaim func(node.Claim)
	// Safeguards are what this member tells a founder that asks.
	Safeguards peer.Safeguards
	// AdoptSafeguards, if set, takes those of another founder. It is called inside a round.
	AdoptSafeguards func(from consensus.NodeID, theirs peer.Safeguards)
	// ClientHosts, if set, returns what this member answers to AskClientHosts. It is called inside a round.
	ClientHosts func() ClientHosts

	// Meet is set in a cluster in memory, and answers the function Meet. A Transport calls it inside a round, and
	// an ApplicantPort on any goroutine.
	Meet func(theirs *peer.Presence) peer.Presence
	// Dialled is told of each member that dials an ApplicantPort, on any goroutine. A Transport tells it, if it
	// is set, only of those with other settings.
	Dialled func(peer.Dialler)
}

// tlsConfig returns nil if members do not use TLS.
func (c *Config) tlsConfig() *tls.Config {
	if c.TLS == nil {
		return nil
	}
	return c.TLS()
}

// Sequencer is the part of node.Node that a Transport calls.
type Sequencer interface {
	Hello() (consensus.Hello, bool)
	HandleHello(h *consensus.Hello, p node.Program) error
	HandleClaim(c node.Claim) (withdrawn bool)
	AcceptsFrom(h *consensus.Hello) bool
	RejectedBy(from consensus.NodeID, why string)
	Message(from consensus.NodeID, m *consensus.Message)
	PeerConnected(to consensus.NodeID, d node.Dialled)
	PeerDisconnected(from consensus.NodeID)
	ChunkRead(r consensus.ChunkRead, data []byte)
	Contacts() []consensus.Member
	List() consensus.MemberList
	Forming() bool
	CheckMembers(r node.MemberRequest) (node.Progress, error)
	RequestMembers(r node.MemberRequest) (node.Progress, error)
}

// Driver is what a Transport needs of its server. Any goroutine may call the functions.
type Driver struct {
	Sequencer Sequencer
	// Call queues f for the start of the next round, and Drive makes that round happen.
	Call  func(f func())
	Drive func()
	// Poll hands a connection to an event loop, which calls the methods of c and drives a
	// round afterwards. It closes nc. secure is nil, or the TLS on top of nc.
	Poll func(nc net.Conn, secure *socket.TLS, c *Incoming) error
	// ServeTunnel likewise takes the other end of a DialTunnel.
	ServeTunnel func(nc net.Conn, secure *socket.TLS, from peer.Member)
	// ReadChunk reads from a stored snapshot. fs.ErrNotExist says that it was dropped.
	ReadChunk func(gen uint64, index uint32) ([]byte, error)
	// Fail ends the server.
	Fail    func(error)
	Log     *slog.Logger
	Metrics *metrics.Set
	// Clock is the one that the replica is given.
	Clock func() consensus.MonotonicTime
}

// Transport carries the messages of one member.
type Transport struct {
	cfg      *Config
	limits   Limits
	driver   Driver
	metrics  *peerMetrics
	warnings *rateLimitedLogger
	names    *dial.Names

	ln      net.Listener
	lobby   socket.Lobby
	chunks  chan consensus.ChunkRead
	running sync.WaitGroup
	ctx     context.Context
	cancel  context.CancelFunc

	arrivals uint64 // counts the connections to ln, on the goroutine that accepts them

	members [consensus.MaxMembers]*member // by NodeID-1; this node's own stays idle

	// These belong to the driving goroutine.
	leader   leaderLog
	listSlot consensus.Slot // of the list that was logged last
	rejected []*Incoming    // about to be closed, oldest first
}

// Listen opens the port for the other members. The replica must not be running yet.
func Listen(cfg *Config, limits Limits, d Driver) (*Transport, error) {
	self := cfg.Self().Node
	if _, ok := d.Sequencer.Hello(); !ok {
		panic(fmt.Sprintf("BUG: node %d has other members but no hello", self))
	}
	ln, err := socket.Listen(cfg.Listen, &tcpOptions)
	if err != nil {
		return nil, err
	}
	limits.Handshake = max(limits.Handshake, cfg.ElectionTimeout) // it takes up to four round trips
	t := &Transport{
		cfg: cfg, limits: limits, driver: d, metrics: newPeerMetrics(d.Metrics), warnings: newRateLimitedLogger(d.Log),
		ln: ln, lobby: socket.Lobby{Max: HandshakesMax}, chunks: make(chan consensus.ChunkRead, chunkReadsMax),
	}
	t.names = cmp.Or(cfg.Names, dial.NewNames(d.Log))
	t.leader = leaderLog{log: d.Log, self: self, clock: d.Clock, timeout: consensus.MonotonicTime(cfg.ElectionTimeout), address: t.leaderAddress}
	t.ctx, t.cancel = context.WithCancel(context.Background())
	for i := range t.members {
		t.members[i] = &member{id: consensus.NodeID(i + 1)}
	}
	return t, nil
}

// Addr is where the other members connect to.
func (t *Transport) Addr() net.Addr { return t.ln.Addr() }

// Start begins to accept and to dial.
func (t *Transport) Start() {
	t.running.Go(t.readChunks)
	t.inRound(t.followContacts)
	t.running.Go(func() { socket.Accept(t.ln, t.driver.Log, t.admit) })
}

// Stop closes the port, and all connections but those given to Poll or ServeTunnel. What
// was sent still goes out if the others take it soon.
func (t *Transport) Stop() {
	t.cancel()
	_ = t.ln.Close()
}

// Wait returns when the goroutines have ended after Stop. Poll and ServeTunnel must work
// until then.
func (t *Transport) Wait() { t.running.Wait() }

// inRound has f run at the start of a round, which this goroutine may drive itself. It does
// not wait for f otherwise.
func (t *Transport) inRound(f func()) {
	t.driver.Call(f)
	t.driver.Drive()
}

// readChunks reads this node's snapshot for other members, so that no round waits for it.
func (t *Transport) readChunks() {
	for {
		select {
		case <-t.ctx.Done():
			return
		case want := <-t.chunks:
			data, err := t.driver.ReadChunk(want.Gen, want.Index)
			if err != nil && !errors.Is(err, fs.ErrNotExist) {
				t.driver.Fail(fmt.Errorf("read snapshot for another member: %w", err))
				return
			}
			t.inRound(func() { t.driver.Sequencer.ChunkRead(want, data) })
		}
	}
}
