package client

import (
	"context"
	"fmt"
	"maps"
	"math/rand/v2"
	"net"
	"slices"
	"sync"
	"time"
)

// pool holds the connections to one list of addresses, and tracks which is the leader's.
// Only the leader decides requests, so all of them go to the server that is presumed to
// lead. A redirect, an announcement or a failure changes that presumption.
type pool struct {
	client    *Client
	addrs     []string
	nodes     map[string]*node // one for each of addrs; the map never changes
	negotiate negotiator
	features  *features // of the best codec that negotiate can return
	watching  sync.Once // starts watch

	mu            sync.Mutex
	conns         map[*conn]struct{} // all whose reader runs, including retired ones
	leaderAddr    string             // the presumed leader; always one of addrs
	leaderChanged chan struct{}      // closed and replaced when leaderAddr changes
}

// negotiator does a protocol's handshake with the server at addr.
type negotiator func(nc net.Conn, addr string, secret []byte) (codec, error)

// node is one server. The pool's mu guards it.
type node struct {
	addr    string
	conn    *conn    // takes new requests, so it is never a retired one; nil if there is none
	attempt *attempt // the dial in progress, or nil; requests share it instead of each dialling
	// failures counts failed dials and connections since the server last decided a request.
	// The pause before the next dial grows with it.
	failures int

	// About the latest attempt:
	dialledAt     time.Duration
	endpoint      string // ip:port
	misconfigured bool   // it failed for a reason that waiting does not remove
}

// attempt is a dial that any number of requests wait for.
type attempt struct {
	skipBackoff func()        // ends the pause before the dial
	done        chan struct{} // closed when conn or err is set
	conn        *conn
	err         error
}

func newPool(c *Client, addrs []string, negotiate negotiator, best *features) (*pool, error) {
	if len(addrs) == 0 {
		return nil, invalid("no server address")
	}
	nodes := map[string]*node{}
	for _, addr := range addrs {
		if _, _, err := net.SplitHostPort(addr); err != nil {
			return nil, fmt.Errorf("%w: %w (expected host:port)", ErrArgument, err)
		}
		nodes[addr] = &node{addr: addr}
	}
	return &pool{
		client: c, addrs: slices.Clone(addrs), nodes: nodes, negotiate: negotiate, features: best,
		conns: map[*conn]struct{}{}, leaderAddr: addrs[0], leaderChanged: make(chan struct{}),
	}, nil
}

// connection returns the connection to the presumed leader. It dials if there is none, or
// if it is the one that the caller passes as stale, and pauses for at most maxBackoff first.
// A failure makes the next server the presumed leader, so callers search by calling again.
func (p *pool) connection(ctx context.Context, stale *conn, maxBackoff time.Duration) (*conn, error) {
	for {
		p.mu.Lock()
		n, changed := p.nodes[p.leaderAddr], p.leaderChanged
		if cn := n.conn; cn != nil && cn != stale {
			p.mu.Unlock()
			return cn, nil
		}
		a := p.startDial(n)
		p.mu.Unlock()
		select {
		case <-ctx.Done():
			return nil, ctx.Err()
		case <-time.After(maxBackoff):
			a.skipBackoff()
		case <-changed:
		case <-a.done:
		}
		if isClosed(a.done) {
			return a.conn, a.err
		}
	}
}

// startDial returns the running attempt, or starts one. The caller holds mu.
func (p *pool) startDial(n *node) *attempt {
	if n.attempt != nil {
		return n.attempt
	}
	if n.conn != nil {
		// The server works, and is dialled only to see whether it has been upgraded. Earlier
		// failures would delay that, and send the dial to another IP address of its name.
		n.failures = 0
	}
	pause, skip := context.WithTimeout(p.client.online, backoff(n.failures))
	n.attempt = &attempt{skipBackoff: skip, done: make(chan struct{})}
	p.client.workers.Go(func() {
		<-pause.Done()
		cn, err := p.dial(p.client.online, n)
		if !p.finishDial(n, cn, err) && cn != nil {
			_ = cn.nc.Close()
		}
	})
	return n.attempt
}

// finishDial publishes the result of an attempt, and reports whether cn is put to use.
//
// It replaces a working connection only if it has more features. The old one then
// stays open, because a server may release the locks of a connection that closes.
func (p *pool) finishDial(n *node, cn *conn, err error) (used bool) {
	p.mu.Lock()
	defer p.mu.Unlock()
	used = err == nil && (n.conn == nil || cn.features.extended)
	if used {
		n.conn = cn
		p.start(cn)
	}
	a := n.attempt
	n.attempt, n.misconfigured, n.dialledAt = nil, misconfigured(err), p.client.now()
	a.conn, a.err = n.conn, err
	close(a.done)
	if n.conn == nil {
		n.failures++
		p.tryNextServer(n.addr)
	}
	return used
}

// start runs cn until it ends or the Client is closed. The caller holds mu.
func (p *pool) start(cn *conn) {
	c := p.client
	p.conns[cn] = struct{}{}
	c.workers.Go(cn.write)
	c.workers.Go(func() {
		defer context.AfterFunc(c.online, func() { cn.end(ErrClosed) })()
		cn.read()
		p.mu.Lock()
		defer p.mu.Unlock()
		delete(p.conns, cn)
	})
	if cn.features.extended && len(p.nodes) > 1 {
		p.watching.Do(func() { c.workers.Go(p.watch) })
	}
}

// checkForUpgrade now and then dials a server that did not offer extended requests,
// so that a long-lived client gets to use them.
func (p *pool) checkForUpgrade(n *node) {
	p.mu.Lock()
	defer p.mu.Unlock()
	if p.client.now()-n.dialledAt > upgradeCheckEvery {
		p.startDial(n)
	}
}

func (p *pool) openConns() []*conn {
	p.mu.Lock()
	defer p.mu.Unlock()
	return slices.Collect(maps.Keys(p.conns))
}

// dropConn stops sending new requests to cn. answered says whether its server has decided
// any. Unless the client gave cn up by choice (errRetired), the server counts as failed, and
// requests go to the leader that it named, or else to the next address.
func (p *pool) dropConn(cn *conn, cause error, answered bool) {
	p.mu.Lock()
	defer p.mu.Unlock()
	n := cn.node
	if n.conn != cn {
		return
	}
	n.conn = nil
	if answered {
		n.failures = 0
	}
	if cause == errRetired {
		return
	}
	n.failures++
	if moved, ok := cause.(movedError); ok && moved.known {
		p.setLeader(moved.addr)
	} else {
		p.tryNextServer(n.addr)
	}
}

// knows reports whether addr was given to the Client, which talks to no others.
func (p *pool) knows(addr string) bool { return p.nodes[addr] != nil }

// tryNextServer moves on if failed is the presumed leader. The caller holds mu.
func (p *pool) tryNextServer(failed string) {
	if p.leaderAddr == failed {
		p.setLeader(p.addrs[(slices.Index(p.addrs, failed)+1)%len(p.addrs)])
	}
}

// setLeader also wakes the requests that wait for a dial to another server. The caller
// holds mu.
func (p *pool) setLeader(addr string) {
	if addr != p.leaderAddr {
		close(p.leaderChanged)
		p.leaderAddr, p.leaderChanged = addr, make(chan struct{})
	}
}

// backoff is how long to wait before a dial, with jitter so that many clients
// don't come back at once.
func backoff(failures int) time.Duration {
	if failures == 0 {
		return 0
	}
	d := min(backoffMin<<min(failures-1, 10), backoffMax)
	return d/2 + rand.N(d/2)
}
