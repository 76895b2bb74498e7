package node

import (
	"bytes"
	"container/list"

	"ticketing/lock"
	"ticketing/node/exchange"
)

// queues hold the commands for which the window has no room yet.
type queues struct {
	turns
	conns      map[lock.Conn]*connQueues // the connections that have queued commands
	tokens     map[connToken]tokenQueue  // which queue has the requests with a token; see connQueues.indexed
	bytes      int                       // of all commands
	tombstones tombstones
}

// connQueues is what one connection has in all queues.
type connQueues struct {
	id      lock.Conn
	runs    list.List // oldest first
	bytes   int
	logged  string // the connection's last Identify in the log
	latest  string // the last Identify that the edge has sent for it
	indexed bool   // queues.tokens tracks its requests, because they may be in several queues: of renewals, or of tenants
	marked  bool   // the edge is to be told when its runs are decided
	closed  bool   // its disconnect waits behind its runs
}

// run is a batch of commands from one connection and one caller, which leave their queue together in one turn.
// A run can also be taken out of turn, as when its connection closes. It is then removed from connQueues.runs
// at once, but stays in its queue, empty, until its turn comes.
type run struct {
	exchange.Batch
	commands   []byte
	queue      *share
	conn       *connQueues
	element    *list.Element // in conn.runs; nil once the run is removed from there
	generation *generation   // see tombstones
}

type connToken struct {
	conn  lock.Conn
	token uint64
}

// tokenQueue names the queue that has a connection's requests with one token, and counts those requests.
type tokenQueue struct {
	queue    *share
	requests int
}

func newQueues() *queues {
	q := &queues{conns: map[lock.Conn]*connQueues{}, tokens: map[connToken]tokenQueue{}}
	q.tombstones = tombstones{newGeneration(), newGeneration()}
	q.shares, q.renewals.parent, q.others.parent = map[shareID]*share{}, &q.root, &q.root
	return q
}

func (q *queues) empty() bool { return len(q.root.children) == 0 && len(q.paused) == 0 }

// memory is about how many bytes q takes.
func (q *queues) memory() int {
	return q.bytes + (q.tombstones.older.runs+q.tombstones.newer.runs)*runBytes + (q.tombstones.len()+len(q.tokens))*mapEntryBytes
}

// add copies the commands of b to their queues. goesFirst selects the renewals for the renewals' share. If the
// connection has already queued a command with the same token, the new command joins that queue.
func (q *queues) add(b *exchange.Batch, commands []byte, goesFirst func(*lock.Sent) bool) {
	commands, identifies := bytes.CutPrefix(commands, []byte(b.Identify))
	c := q.conns[b.Conn]
	if c == nil {
		c = &connQueues{id: b.Conn}
		q.conns[b.Conn] = c
		if !identifies {
			c.logged = b.Identify
		}
	}
	c.latest = b.Identify
	if b.Supersedes {
		q.tombstones.add(commands)
	}
	if first := c.runs.Front(); !c.indexed && (b.Renewals || first != nil && first.Value.(*run).Name != b.Name) {
		c.indexed = true
		for e := first; e != nil; e = e.Next() {
			q.countTokens(e.Value.(*run), e.Value.(*run).commands, 1)
		}
	}
	if !c.indexed || len(commands) == 0 {
		q.push(q.queue(b.Name, 0, b.Conn), c, b, commands)
		return
	}
	for r, command := range lock.Commands(commands) {
		queue := q.tokens[connToken{b.Conn, r.Token}].queue
		if queue == nil && goesFirst(r) {
			queue = q.queue(b.Name, r.Token, b.Conn)
		} else if queue == nil {
			queue = q.queue(b.Name, 0, b.Conn)
		} else if !r.Renews() && queue.isForRenewals() {
			queue = q.demote(queue, q.queue(b.Name, 0, b.Conn))
		}
		q.push(queue, c, b, command)
	}
}

// demote moves a connection's renewals of one grant into the connection's queue for other commands, and returns that
// queue. A release of the grant must stay behind those renewals and in order with the connection's acquires,
// which is possible only if all are in one queue.
func (q *queues) demote(renewals, others *share) *share {
	for _, r := range renewals.runs {
		q.take(r, func(*run) []byte {
			q.push(others, r.conn, &r.Batch, r.commands)
			return nil
		})
	}
	return others
}

// push adds commands to the last run of a queue, or begins a new run. It never adds to the first run, because the
// time of the queue's next turn has been computed from the size of that run.
func (q *queues) push(queue *share, c *connQueues, b *exchange.Batch, commands []byte) {
	var r *run
	if last := len(queue.runs) - 1; last > 0 {
		r = queue.runs[last]
	}
	if r == nil || r.element == nil || r.Origin != b.Origin || len(r.commands)+len(commands) > exchange.BatchBytes {
		r = &run{Batch: *b, queue: queue, conn: c, generation: q.tombstones.newer}
		r.element, queue.runs = c.runs.PushBack(r), append(queue.runs, r)
		r.generation.runs++
	}
	r.commands, r.Inspects, r.Renewals = append(r.commands, commands...), r.Inspects || b.Inspects, r.Renewals || b.Renewals
	c.bytes, q.bytes = c.bytes+len(commands), q.bytes+len(commands)
	q.countTokens(r, commands, 1)
	queue.join()
}

// countTokens keeps q.tokens up to date. step is 1 if the commands are added to r, and -1 if they are taken from it.
func (q *queues) countTokens(r *run, commands []byte, step int) {
	if !r.conn.indexed {
		return
	}
	for s := range lock.Commands(commands) {
		id := connToken{r.Conn, s.Token}
		if requests := q.tokens[id].requests + step; s.Token != 0 && requests > 0 {
			q.tokens[id] = tokenQueue{r.queue, requests}
		} else {
			delete(q.tokens, id)
		}
	}
}

// take passes r to use, which consumes commands and returns those that must stay queued. If none stay, r is removed
// from its connection. take reports whether the connection has no runs left after that.
func (q *queues) take(r *run, use func(*run) (rest []byte)) (last bool) {
	if r.element == nil {
		return false
	}
	c, before := r.conn, len(r.commands)
	q.countTokens(r, r.commands, -1)
	r.commands = append([]byte(nil), use(r)...)
	q.countTokens(r, r.commands, 1)
	c.bytes, q.bytes = c.bytes-before+len(r.commands), q.bytes-before+len(r.commands)
	if len(r.commands) == 0 {
		c.runs.Remove(r.element)
		r.element = nil
		r.generation.runs--
	}
	if c.runs.Len() == 0 {
		delete(q.conns, c.id)
	}
	return c.runs.Len() == 0
}

func discard(*run) []byte { return nil }
