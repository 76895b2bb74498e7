package loop

import (
	"context"
	"crypto/tls"
	"fmt"
	"log/slog"
	"net"
	"sync"
	"sync/atomic"

	"ticketing/consensus"
	"ticketing/node"
	"ticketing/peer"
)

// Peers is what a Server is told of the other members of its cluster.
type Peers struct {
	// Self is asked for each handshake, on any goroutine: only its secrets may
	// change.
	Self func() peer.Identity
	// TLS, if members talk by TLS, is asked for each connection, on any goroutine.
	// It serves both sides, each of which verifies the other.
	TLS func() *tls.Config
	// Listen is host:port; the other members connect to it.
	Listen string
	// Members are their addresses by NodeID-1. This node's own is not used.
	Members []string
}

// peers is a Server's side of the other members. Each member dials each other one
// and sends only on what it has dialled, so between two there are two connections,
// one each way, and nothing to agree on.
//
//	peerdial.go     dialling, off the loop, until the connection is the loop's
//	peeraccept.go   accepting, likewise
//	peertls.go      TLS below both, which gnet does not know
//	peersend.go     what goes out on the connections that were dialled
//	peerreceive.go  what comes in on those that were accepted
//	peerchunks.go   reading chunks of snapshots, off the loop
//	peertell.go     lines in the log that would otherwise come again and again
type peers struct {
	cfg     *Peers
	self    consensus.NodeID
	metrics *peerMetrics
	teller  *teller

	ln         net.Listener
	handshakes handshakes
	bridges    bridges
	chunks     *chunkReader
	// running are the goroutines that dial and shake hands. ctx ends them.
	running sync.WaitGroup
	ctx     context.Context
	cancel  context.CancelFunc

	// The rest belongs to the loop's goroutine.

	members []*member // by NodeID-1; nil for this node
	leader  consensus.NodeID
	// leaving are connections that have been told why they end, oldest first.
	leaving []*incoming
}

// member is another member of the cluster. But for what never changes it belongs
// to the loop's goroutine.
type member struct {
	id      consensus.NodeID
	address string
	back    chan struct{} // of one place; see isBack
	// cameFrom is where it has connected from last, with the port of address.
	cameFrom atomic.Value
	out      *outgoing   // nil: not connected
	in       []*incoming // oldest first
	batch    []byte      // frames of this flush
}

func newPeers(s *Server) *peers {
	cfg := s.cfg.Peers
	p := &peers{cfg: cfg, self: cfg.Self().Node, metrics: newPeerMetrics(s.cfg.Metrics), teller: newTeller(s.cfg.Log), chunks: newChunkReader()}
	p.ctx, p.cancel = context.WithCancel(context.Background())
	for i, address := range cfg.Members {
		var m *member
		if id := consensus.NodeID(i + 1); id != p.self {
			m = &member{id: id, address: address, back: make(chan struct{}, 1)}
		}
		p.members = append(p.members, m)
	}
	return p
}

const peerPort = "the peer port"

// start opens the port for the other members, and begins to dial them.
func (p *peers) start(s *Server) error {
	if _, ok := s.replica.Hello(); !ok {
		panic(fmt.Sprintf("BUG: node %d has other members and nothing to say of itself", p.self))
	}
	ln, err := listen(p.cfg.Listen, &peerPatiences)
	if err != nil {
		return fmt.Errorf("%s: %w", peerPort, err)
	}
	p.ln = ln
	p.chunks.start(s)
	s.accepting.Go(func() { s.accept(ln, s.admitPeer) })
	for _, m := range p.members {
		if m != nil {
			p.running.Go(func() { s.keepDialling(m) })
		}
	}
	return nil
}

// stopListening lets nobody else in.
func (p *peers) stopListening() {
	p.cancel()
	if p.ln != nil {
		_ = p.ln.Close()
	}
}

// stopShaking returns when nothing more will be given to the loop, which still
// has to run.
func (p *peers) stopShaking() {
	p.handshakes.closeAll()
	p.running.Wait()
}

// carry takes along what a flush has for the other members.
func (p *peers) carry(s *Server, out *node.Output) {
	if out.Hello {
		p.sayHello(s)
	}
	if out.Leader != p.leader {
		p.leader = out.Leader
		p.tellLeader(s)
	}
	for i := range out.Sends {
		p.send(s, &out.Sends[i])
	}
	for _, m := range p.members {
		if m != nil && len(m.batch) > 0 {
			p.hand(m)
		}
	}
	for _, id := range out.Redials {
		p.members[id-1].hangUp()
	}
	for _, r := range out.Reads {
		if !p.chunks.read(r) {
			s.replica.ChunkRead(r, nil)
		}
	}
}

// tellLeader says who leads now.
func (p *peers) tellLeader(s *Server) {
	switch p.leader {
	case 0:
		s.cfg.Log.Warn("no leader")
	case p.self:
		s.cfg.Log.Info("became leader")
	default:
		s.cfg.Log.Info("following new leader", slog.Any("node", p.leader))
	}
}
