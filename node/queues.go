package node

import (
	"bytes"

	"ticketing/lock"
	"ticketing/node/exchange"
)

// A connection has two queues: one for its renewals of held locks, and one for its other commands. Each keeps its
// order, but they take their turns separately. So a renewal does not wait for the acquires that were sent before it.
//
// Clients match the answers for one token by their order, so requests with the same token must not pass each other.
// Call a request a "release" if it has a token and is among the other commands. Two rules then keep that order:
//
//  1. A release waits for all renewals that its connection has queued before it. See run.after.
//  2. A request with the token of a queued release goes into the queue of that release. See queues.releases.
//
// The first rule is coarse on purpose. To wait only for the renewals with its own token, a release would need an index
// of them. That costs more than deciding them does, just when a client renews all its locks at once after a break.
//
// The connection of an HTTP gateway carries the calls of many tenants. It has a queue of other commands for each of them.
// But it has only one queue of renewals, because two tenants may renew the same token.

// gatewayTenant has the gateways' queues of renewals. No secret has this name.
const gatewayTenant = "HTTP callers"

// queues hold the commands for which the window has no room yet.
type queues struct {
	*turns
	conns      map[lock.Conn]*connQueues // the connections that have a run
	releases   map[connToken]*run        // the last run with a release of each token, for the connections that are indexed
	bytes      int                       // of all commands
	tombstones tombstones
}

type connToken struct {
	conn  lock.Conn
	token uint64
}

// connQueues is what one connection has queued.
type connQueues struct {
	id       lock.Conn
	renewals share
	others   []*share // one for each tenant
	runs     int
	bytes    int
	// indexed says that its releases are in queues.releases. That begins once they could be passed, so that a job which
	// only acquires and releases does not pay for it.
	indexed bool
	logged  string // the connection's last Identify in the log
	latest  string // the last Identify that the edge has sent for it
	marked  bool   // the edge is to be told when its runs are decided
	closed  bool   // its disconnect waits behind its runs
}

// run is up to about 4 KiB of commands from one caller, which leave their queue together in one turn.
type run struct {
	exchange.Batch
	commands   []byte
	conn       *connQueues
	queue      *share      // nil once the run has left it
	after      *run        // the run of renewals that must leave first, or nil
	tokens     []uint64    // those that it has in queues.releases
	generation *generation // see tombstones
}

func (r *run) waitsForRenewals() bool { return r.after != nil && r.after.queue != nil }

func newQueues() *queues {
	return &queues{
		turns:      newTurns(),
		conns:      map[lock.Conn]*connQueues{},
		releases:   map[connToken]*run{},
		tombstones: tombstones{newGeneration(), newGeneration()},
	}
}

func (q *queues) empty() bool { return len(q.conns) == 0 }

// memory is about how many bytes q takes.
func (q *queues) memory() int {
	runs := q.tombstones.older.runs + q.tombstones.newer.runs
	mapEntries := q.tombstones.len() + len(q.releases)
	return q.bytes + runs*runBytes + mapEntries*mapEntryBytes
}

// add copies the commands of b to the queues of their connection. goesFirst selects the renewals of held locks.
func (q *queues) add(b *exchange.Batch, commands []byte, goesFirst func(*lock.Sent) bool) {
	// An Identify is not queued. Each run knows its caller, and Node.identify logs that when the run leaves.
	commands, callerIsNew := bytes.CutPrefix(commands, []byte(b.Identify))
	c := q.conns[b.Conn]
	if c == nil {
		c = q.addConn(b)
		if !callerIsNew {
			c.logged = b.Identify
		}
	}
	c.latest = b.Identify
	if b.Supersedes {
		q.tombstones.add(commands)
	}

	others := c.queueOf(q.others.tenant(b.Name))
	if b.Renewals || len(c.others) > 1 {
		q.beginIndex(c)
	}
	if c.indexed && len(commands) > 0 {
		for s, command := range lock.Commands(commands) {
			switch earlier := q.releases[connToken{c.id, s.Token}]; {
			case s.Token == 0:
				q.push(c, others, b, command, nil)
			case earlier != nil:
				q.pushRelease(c, earlier.queue, b, command, s.Token)
			case goesFirst(s):
				q.push(c, &c.renewals, b, command, nil)
			default:
				q.pushRelease(c, others, b, command, s.Token)
			}
		}
	} else {
		q.push(c, others, b, commands, nil)
	}
	c.join()
}

func (q *queues) addConn(b *exchange.Batch) *connQueues {
	tenant := b.Name
	if b.Conn&lock.GatewayConn != 0 {
		tenant = gatewayTenant
	}
	c := &connQueues{id: b.Conn}
	c.renewals.parent = q.renewals.tenant(tenant)
	q.conns[b.Conn] = c
	return c
}

// queueOf returns the queue for the other commands of a tenant.
func (c *connQueues) queueOf(tenant *share) *share {
	for _, queue := range c.others {
		if queue.parent == tenant {
			return queue
		}
	}
	queue := &share{parent: tenant}
	c.others = append(c.others, queue)
	return queue
}

// join lets those queues of c wait for a turn that have become ready.
func (c *connQueues) join() {
	c.renewals.join()
	for _, queue := range c.others {
		queue.join()
	}
}

// beginIndex indexes the releases that c has queued so far, unless that has been done.
func (q *queues) beginIndex(c *connQueues) {
	if c.indexed {
		return
	}
	c.indexed = true
	for _, r := range c.allRuns() {
		for s := range lock.Commands(r.commands) {
			if s.Token != 0 {
				q.index(r, s.Token)
			}
		}
	}
}

func (q *queues) index(r *run, token uint64) {
	q.releases[connToken{r.Conn, token}] = r
	r.tokens = append(r.tokens, token)
}

// allRuns returns the runs of c in an order in which they may be logged.
func (c *connQueues) allRuns() []*run {
	runs := make([]*run, 0, c.runs)
	runs = append(runs, c.renewals.runs...)
	for _, queue := range c.others {
		runs = append(runs, queue.runs...)
	}
	return runs
}

// pushRelease queues a release behind all renewals of its connection, and indexes it.
func (q *queues) pushRelease(c *connQueues, queue *share, b *exchange.Batch, command []byte, token uint64) {
	r := q.push(c, queue, b, command, c.renewals.lastRun())
	q.index(r, token)
}

// push adds commands to the end of a queue, and returns their run. Unless after is nil, they leave only after that run.
func (q *queues) push(c *connQueues, queue *share, b *exchange.Batch, commands []byte, after *run) *run {
	r := queue.lastRun()
	if r == nil || !r.canGrow(b, len(commands), after) {
		r = &run{Batch: *b, conn: c, queue: queue, after: after, generation: q.tombstones.newer}
		queue.runs = append(queue.runs, r)
		r.generation.runs++
		c.runs++
	}
	r.Inspects = r.Inspects || b.Inspects
	r.Renewals = r.Renewals || b.Renewals
	q.setCommands(r, append(r.commands, commands...))
	return r
}

func (s *share) lastRun() *run {
	if len(s.runs) == 0 {
		return nil
	}
	return s.runs[len(s.runs)-1]
}

// canGrow reports whether so many bytes of b may be added to r.
func (r *run) canGrow(b *exchange.Batch, bytes int, after *run) bool {
	if r.queue.waiting && r == r.queue.runs[0] {
		return false // its turn has been computed from its size
	}
	if after != nil && after != r.after {
		return false // the commands that it has must not wait for later renewals
	}
	return r.Origin == b.Origin && len(r.commands)+bytes <= exchange.BatchBytes
}

// setCommands replaces the commands of r, and keeps the counts of bytes right.
func (q *queues) setCommands(r *run, commands []byte) {
	growth := len(commands) - len(r.commands)
	r.commands = commands
	r.conn.bytes += growth
	q.bytes += growth
}

// endTurn ends the turn of r. rest is the end of its commands, which must wait for a quota, or is empty. If there is
// any, the tenant gets no turn until the next entry is applied.
func (q *queues) endTurn(r *run, rest []byte) {
	queue := r.queue
	served := len(r.commands) - len(rest)
	if len(rest) > 0 {
		q.setCommands(r, rest)
		queue.charge(served)
		q.pause(queue.parent)
		return
	}
	queue.runs[0] = nil
	queue.runs = queue.runs[1:]
	q.forget(r)
	queue.charge(served)
	r.conn.join() // a release may have waited for r
}

// remove drops all runs of c, whether or not it is their turn.
func (q *queues) remove(c *connQueues) {
	for _, r := range c.allRuns() {
		r.queue.leave()
		q.forget(r)
	}
}

// forget takes a run that leaves its queue out of the counts and the index. A connection is forgotten with its last run.
func (q *queues) forget(r *run) {
	for _, token := range r.tokens {
		if id := (connToken{r.Conn, token}); q.releases[id] == r {
			delete(q.releases, id)
		}
	}
	q.setCommands(r, nil)
	r.queue = nil
	r.generation.runs--
	r.conn.runs--
	if r.conn.runs == 0 {
		delete(q.conns, r.Conn)
	}
}
