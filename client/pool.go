package client

import (
	"context"
	"maps"
	"math/rand/v2"
	"net"
	"slices"
	"sync"
	"sync/atomic"
	"time"
)

// pool holds the connections to one list of addresses, and tracks which is the leader's.
// Only the leader decides requests, so all of them go to the server that is presumed to
// lead. A redirect, an announcement or a failure changes that presumption.
type pool struct {
	client    *Client
	negotiate negotiator
	features  *features // of the best codec that negotiate can return
	watching  sync.Once // starts watch
	resolving sync.Once // looks up all names
	renewer   renewer

	// serversChanged tells watch to look again at the addresses, their endpoints and the presumed leader.
	serversChanged chan struct{}

	// current is the connection of the presumed leader, or nil. It is written under mu, and spares
	// a request that mutex.
	current atomic.Pointer[conn]
	// breaks counts the connections that have ended after their server had decided a request.
	breaks atomic.Uint64
	// refused is set when a server refuses the secret, until one answers a request.
	refused atomic.Bool

	mu            sync.Mutex
	addrs         []string           // replaced as a whole, never changed in place
	nodes         map[string]*node   // one for each address that was ever in addrs
	conns         map[*conn]struct{} // all whose reader runs, including retired ones
	leaderAddr    string             // the presumed leader; always one of nodes
	leaderGuessed bool               // it is merely the next in addrs; no server has named it
	leaderChanged chan struct{}      // closed and replaced when leaderAddr changes
	lastFailure   error              // of any server, since one last began to answer
}

// negotiator does a protocol's handshake with the server at addr.
type negotiator func(nc net.Conn, addr string, secret []byte) (codec, error)

// node is one server. The pool's mu guards it.
type node struct {
	addr    string
	only    string   // the one endpoint to dial, or "" for any; see otherMembers
	conn    *conn    // takes new requests, so it is never a retired one; nil if there is none
	attempt *attempt // the dial in progress, or nil; requests share it instead of each dialling
	// failures counts failed dials and connections since the server last decided a request.
	// The pause before the next dial grows with it.
	failures int

	lookup    *lookup  // the one in progress, or nil
	endpoints []string // from the last lookup that worked
	endpoint  string   // that of conn, or of the last one

	// named is the leader that its last redirect has named, if that is not among the Client's
	// addresses. The next dial uses it up.
	named string
	// namedBy has the leader that each of endpoints has named in its last redirect.
	namedBy map[string]string

	// About the latest attempt:
	dialledAt     time.Duration
	misconfigured bool // it failed for a reason that waiting does not remove
}

// servers returns how many servers n may stand for. Each gets a try before the pause grows, as
// it would if the Client had been given their addresses.
func (n *node) servers() int { return max(1, len(n.endpoints)) }

// attempt is a dial that any number of requests wait for.
type attempt struct {
	skipBackoff func()        // ends the pause before the dial
	dialling    chan struct{} // closed when that pause is over
	done        chan struct{} // closed when conn or err is set
	conn        *conn
	err         error
}

func newPool(c *Client, addrs []string, negotiate negotiator, best *features) (*pool, error) {
	p := &pool{
		client: c, nodes: map[string]*node{}, negotiate: negotiate, features: best,
		conns: map[*conn]struct{}{}, leaderChanged: make(chan struct{}), serversChanged: make(chan struct{}, 1),
	}
	if err := p.setAddresses(addrs); err != nil {
		return nil, err
	}
	p.leaderAddr = addrs[0]
	p.renewer.pool = p
	return p, nil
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
		if !p.awaitDial(ctx, n, a, changed, maxBackoff) {
			return nil, ctx.Err()
		}
		if isClosed(a.done) {
			return a.conn, a.err
		}
	}
}

// awaitDial waits until a is done or the presumed leader has changed. It reports false if ctx is
// done first. After dialHeadStart it moves on to the next server while the dial continues, since
// a silent server would otherwise use up a short lease.
func (p *pool) awaitDial(ctx context.Context, n *node, a *attempt, changed <-chan struct{}, maxBackoff time.Duration) bool {
	dialling, pauseOver := a.dialling, time.After(maxBackoff)
	var headStartOver <-chan time.Time
	for {
		select {
		case <-ctx.Done():
			return false
		case <-changed:
			return true
		case <-a.done:
			return true
		case <-pauseOver:
			a.skipBackoff()
		case <-dialling:
			dialling, headStartOver = nil, time.After(dialHeadStart)
		case <-headStartOver:
			p.mu.Lock()
			if n.attempt == a && n.conn == nil {
				p.tryNextServer(n.addr)
			}
			p.mu.Unlock()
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
	pause, skip := context.WithTimeout(p.client.online, backoff(n.failures/n.servers()))
	a := &attempt{skipBackoff: skip, dialling: make(chan struct{}), done: make(chan struct{})}
	n.attempt = a
	p.client.workers.Go(func() {
		<-pause.Done()
		close(a.dialling)
		cn, err := p.dial(p.client.online, n)
		if !p.finishDial(n, cn, err) && cn != nil {
			_ = cn.nc.Close()
		}
	})
	return a
}

// finishDial publishes the result of an attempt, and reports whether cn is put to use.
//
// It replaces a working connection only if it has more features. The old one then
// stays open, because a server may release the locks of a connection that closes.
func (p *pool) finishDial(n *node, cn *conn, err error) (used bool) {
	p.mu.Lock()
	defer p.mu.Unlock()
	used = err == nil && (n.conn == nil || cn.features.exceeds(n.conn.features))
	if used {
		n.conn, n.endpoint = cn, cn.endpoint
		p.start(cn)
		signal(p.serversChanged)
		if p.nodes[p.leaderAddr].conn == nil && p.leaderGuessed { // requests moved on from this dial
			p.setLeader(n.addr)
			p.leaderGuessed = true
		}
		p.current.Store(p.nodes[p.leaderAddr].conn)
	}
	a := n.attempt
	n.attempt, n.misconfigured, n.dialledAt = nil, misconfigured(err), p.client.now()
	a.conn, a.err = n.conn, err
	close(a.done)
	if n.conn == nil {
		n.failures += n.servers() // a dial tries them all
		p.recordFailure(n, err)
		p.tryNextServer(n.addr)
	}
	return used
}

// start runs cn until it ends or the Client is closed. The caller holds mu.
func (p *pool) start(cn *conn) {
	c := p.client
	p.conns[cn] = struct{}{}
	now := c.now()
	c.alarms.set(&cn.alarm, now+keepAliveEvery, now)
	c.workers.Go(cn.write)
	c.workers.Go(func() {
		defer context.AfterFunc(c.online, func() { cn.end(ErrClosed) })()
		cn.read()
		p.mu.Lock()
		defer p.mu.Unlock()
		delete(p.conns, cn)
	})
	if cn.features.extended {
		p.watching.Do(func() { c.workers.Go(p.watch) })
	}
}

// checkForUpgrade now and then dials a server that did not offer all features, so that a
// long-lived client gets to use them.
func (p *pool) checkForUpgrade(cn *conn) {
	if cn.features == p.features {
		return
	}
	n := cn.node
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
	p.current.CompareAndSwap(cn, nil)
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
		n.named = moved.addr
		if moved.mayBeListed { // with one name for all members, this is the usual way to the leader
			p.lastFailure = cause
		} else {
			p.recordFailure(n, cause)
		}
		p.tryNextServer(n.addr)
	}
}

// recordFailure logs why n cannot be used. The caller holds mu.
func (p *pool) recordFailure(n *node, err error) {
	if !p.client.closing.Load() {
		p.lastFailure = err
		p.client.log.trouble("cannot use the lock server; trying again", n.addr, err)
	}
}

func (p *pool) forgetFailure() {
	p.mu.Lock()
	defer p.mu.Unlock()
	p.lastFailure = nil
	p.refused.Store(false)
}

// failure returns the last failure of a server, or nil if there is a connection. One that would
// have ended a request by itself was not meant for the request that asks.
func (p *pool) failure() error {
	p.mu.Lock()
	defer p.mu.Unlock()
	if final(p.lastFailure) || p.current.Load() != nil {
		return nil
	}
	return p.lastFailure
}

// unanswered returns ErrUnavailable with the last failure.
func (p *pool) unanswered() error { return (&failures{last: p.failure()}).because(ErrUnavailable) }

// checkLocks has all locks renewed at once, because a connection has ended. Its server may have
// restarted without them, or may release the locks of a connection that closes.
func (p *pool) checkLocks() {
	p.breaks.Add(1)
	p.client.alarms.ringAll()
}

// tryNextServer moves on if failed is the presumed leader. The caller holds mu.
func (p *pool) tryNextServer(failed string) {
	if p.leaderAddr == failed {
		p.setLeader(p.addrs[(slices.Index(p.addrs, failed)+1)%len(p.addrs)])
		p.leaderGuessed = true
	}
}

// setLeader also wakes the requests that wait for a dial to another server. The caller
// holds mu.
func (p *pool) setLeader(addr string) {
	if p.leaderGuessed = false; addr != p.leaderAddr {
		close(p.leaderChanged)
		p.leaderAddr, p.leaderChanged = addr, make(chan struct{})
		p.current.Store(p.nodes[addr].conn)
		signal(p.serversChanged)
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
