package node

import (
	"bytes"
	"cmp"

	"ticketing/lock"
	"ticketing/node/exchange"
)

// Fair service under overload
//
// Commands are decided in the order of the log, so a request waits for all that is ahead of it there. The
// leader therefore keeps that short (see window), and holds the rest back, each command with its
// connection. When there is room, the secrets' names take turns, and within a name its connections do.
// So a heavy client waits for its own requests, and a light one does not wait for them. Nobody is refused,
// because released clients fail on "busy".
//
// The commands of one connection keep their order. Between connections, a later command may now overtake
// an earlier one. That matters in two cases:
//
//   - An acquire that is overtaken by its own withdrawal, or by its retry and the release of that, would
//     hold a key for nobody. So a withdrawal or a retry leaves a tombstone, which voids the earlier tries.
//   - A renewal must not overtake the disconnect that ends its lock. See disconnectFirst.

// held are the commands that the leader has not yet given a place in the log.
type held struct {
	bytes int
	lines map[lock.Conn]*line
	names map[string]*name
	turns roster[*name]

	// Tombstones must outlast the runs that were there when they were made. So there are two generations
	// of both, and the older tombstones go when the last of the older runs has.
	generation uint64
	runs       [2]int                      // by generation, modulo 2
	tombstones [2]map[exchange.Acquire]int // the same; the tries below the value are void
}

// name is a secret's name, with the lines whose next run is its own.
type name struct {
	text  string
	turns roster[*line]
}

// line is what is held of one connection.
type line struct {
	conn   lock.Conn
	runs   []run
	bytes  int
	marked bool // the connection has asked for a mark behind its commands
	closed bool // the last of its commands is the disconnect
}

// run is a piece of a line: whole commands, or none if all have been dropped.
type run struct {
	commands []byte
	sender
	generation uint64
	inspects   bool // see exchange.Batch
}

// sender is whose turn and quota some commands use.
type sender struct {
	name    string // of a gateway's connection, that of the HTTP callers
	surplus bool   // see exchange.Batch
}

func senderOf(b *exchange.Batch) sender { return sender{b.Name, b.Surplus} }

// add copies commands to the end of the line of b's connection.
func (h *held) add(b *exchange.Batch, commands []byte) {
	if h.lines == nil {
		h.lines, h.names = map[lock.Conn]*line{}, map[string]*name{}
	}
	l := h.lines[b.Conn]
	if l == nil {
		l = &line{conn: b.Conn}
		h.lines[b.Conn] = l
	}
	l.bytes, h.bytes = l.bytes+len(commands), h.bytes+len(commands)
	if len(l.runs) > 0 {
		if last := &l.runs[len(l.runs)-1]; last.sender == senderOf(b) && len(last.commands)+len(commands) <= exchange.BatchBytes {
			last.commands, last.inspects = append(last.commands, commands...), last.inspects || b.Inspects
			return
		}
	}
	l.runs = append(l.runs, run{bytes.Clone(commands), senderOf(b), h.generation, b.Inspects})
	if h.runs[h.generation%2]++; len(l.runs) == 1 {
		h.enrol(l)
	}
}

// enrol makes l wait for its turn under the name of its next run.
func (h *held) enrol(l *line) {
	next := &l.runs[0]
	n := h.names[next.name]
	if n == nil {
		n = &name{text: next.name}
		h.names[n.text] = n
		h.turns.join(n, len(next.commands))
	}
	n.turns.join(l, len(next.commands))
}

func (h *held) empty() bool { return h.turns.empty() }

// take removes the run whose turn it is, and returns it with its line.
func (h *held) take() (run, *line) {
	n := h.turns.first()
	l := n.turns.first()
	r := l.runs[0]
	l.runs[0], l.runs = run{}, l.runs[1:]
	size := len(r.commands)
	l.bytes, h.bytes = l.bytes-size, h.bytes-size
	h.runs[r.generation%2]--

	stays := len(l.runs) > 0 && l.runs[0].name == n.text
	n.turns.served(size, stays)
	if h.turns.served(size, !n.turns.empty()); n.turns.empty() {
		delete(h.names, n.text)
	}
	if len(l.runs) == 0 {
		delete(h.lines, l.conn)
	} else if !stays {
		h.enrol(l)
	}
	return r, l
}

// each calls f for every line, in an order that depends on no map.
func (h *held) each(f func(*line)) {
	for _, n := range h.turns.entries {
		for _, l := range n.value.turns.entries {
			f(l.value)
		}
	}
}

// drop removes the requests of l that unwanted selects. They get no answer.
func (h *held) drop(l *line, unwanted func(*lock.Sent) bool) {
	var filter lock.Filter
	for i := range l.runs {
		r := &l.runs[i]
		before := len(r.commands)
		r.commands = bytes.Clone(filter.Delete(r.commands, unwanted))
		l.bytes, h.bytes = l.bytes-before+len(r.commands), h.bytes-before+len(r.commands)
	}
}

// bury makes void the held tries that s has superseded.
func (h *held) bury(s *exchange.Supersession) {
	graves := &h.tombstones[h.generation%2]
	if *graves == nil {
		*graves = map[exchange.Acquire]int{}
	}
	(*graves)[s.Acquire] = max((*graves)[s.Acquire], s.Below)
}

func (h *held) tombstoneCount() int { return len(h.tombstones[0]) + len(h.tombstones[1]) }
func (h *held) hasTombstones() bool { return h.tombstoneCount() > 0 }

// memory is about how many bytes h takes. Tombstones count, because they last as long as the longest line.
func (h *held) memory() int { return h.bytes + h.tombstoneCount()*tombstoneBytes }

func (h *held) isBuried(r *lock.Sent) bool {
	if !r.Repeatable {
		return false
	}
	a := exchange.Acquire{Number: r.Number, FirstKey: string(r.FirstKey)}
	return int(r.Try) < max(h.tombstones[0][a], h.tombstones[1][a])
}

// age forgets the tombstones that no held run can need.
func (h *held) age() {
	for h.hasTombstones() && h.runs[(h.generation+1)%2] == 0 {
		h.generation++
		h.tombstones[h.generation%2] = nil
	}
}

// admit passes an edge's commands on to the log, or holds them back. The edge's own never wait: they
// free the keys of grants that it could not deliver.
func (n *Node) admit(b *exchange.Batch, commands []byte) {
	if b.Conn == 0 || n.held.empty() && n.pending.queuedBytes() < n.window.entry && n.hasRoom() {
		n.enqueue(senderOf(b), commands, b.Inspects)
		return
	}
	n.held.add(b, commands)
}

// hasRoom reports whether more commands of clients may get a place in the log.
func (n *Node) hasRoom() bool { return n.pending.unsettledBytes() < n.window.bytes && n.canJudge() }

// tidyHeld applies to the held commands what else an edge has said with s.
func (n *Node) tidyHeld(s *exchange.Submission) {
	h := &n.held
	for i := range s.Superseded {
		h.bury(&s.Superseded[i])
	}
	for _, c := range s.Closed {
		if l := h.lines[c]; l != nil { // nobody would hear of a grant or an inspection, but releases and renewals still count
			h.drop(l, func(r *lock.Sent) bool { return r.Acquires || r.Inspects() })
			l.closed = true
		}
	}
	for h.memory() > cmp.Or(n.cfg.HeldBytesMax, pendingBytesMax) && n.evictHeaviest() {
	}
}

// evictHeaviest frees memory at the cost of the connection that has the most. Its client finds it closed,
// and repeats its requests. It reports whether that has freed any. A connection that needs only one turn is
// spared: it has no more here than in its read buffer, and keeps no tombstone for long.
func (n *Node) evictHeaviest() bool {
	heaviest := new(line)
	n.held.each(func(l *line) {
		if l.bytes > heaviest.bytes {
			heaviest = l
		}
	})
	before := heaviest.bytes
	if before <= exchange.BatchBytes {
		return false
	}
	n.held.drop(heaviest, func(*lock.Sent) bool { return true })
	if heaviest.bytes == before {
		return false
	}
	n.edges.send(&lock.Outcome{Conn: heaviest.conn, Result: exchange.Evicted})
	return true
}

// decidesHeld reports whether there are held commands, and this node still means to decide them.
func (n *Node) decidesHeld() bool {
	return !n.held.empty() && (!n.drain.begun() || n.now < n.drain.heldUntil)
}

// mayRelease reports whether there are such commands, and room for some.
func (n *Node) mayRelease() bool { return n.decidesHeld() && n.hasRoom() }

// releaseHeld fills the next entry with held commands. It takes only half of the window, so that one
// entry can be written while another is applied. Refused acquires fill no entry, so it also limits how much
// it looks at: one round for millions of them would delay the heartbeats.
func (n *Node) releaseHeld() {
	h := &n.held
	before, fill := h.bytes, min(n.window.entry, (n.window.bytes+1)/2)
	for n.mayRelease() && n.pending.queuedBytes() < fill && before-h.bytes < entryBytes {
		next, l := h.take()
		if n.cfg.Settings.ReleaseOnDisconnect && !l.closed {
			n.disconnectFirst(next.commands)
		}
		if h.hasTombstones() {
			next.commands = n.filter.Delete(next.commands, func(r *lock.Sent) bool {
				buried := h.isBuried(r)
				if buried {
					n.answerUnlogged(r, lock.TimedOut) // as the table answers a waiter that is withdrawn or replaced
				}
				return buried
			})
		}
		n.enqueue(next.sender, next.commands, next.inspects)
		if l.marked && len(l.runs) == 0 {
			n.mark(l.conn)
		}
	}
	h.age()
}

// disconnectFirst looks among commands for renewals of locks that are bound to closed connections, and lets
// all that is held of those connections go ahead. A client checks its locks after a break. It would otherwise
// learn that they last, just before they pass to somebody else.
func (n *Node) disconnectFirst(commands []byte) {
	n.filter.Delete(commands, func(r *lock.Sent) bool {
		if l := n.held.lines[n.table.BindingOfRenewal(r)]; l != nil && l.closed && l.bytes > 0 {
			for i := range l.runs {
				n.pending.addRun(l.runs[i].commands, l.runs[i].inspects) // there is no acquire among them for a quota to judge
				l.runs[i].commands = nil
			}
			l.bytes, n.held.bytes = 0, n.held.bytes-l.bytes
		}
		return false
	})
}

// failHeld answers all held requests with NoEffect.
func (n *Node) failHeld() {
	n.held.each(func(l *line) {
		for _, r := range l.runs {
			n.failRequests(r.commands, exchange.NoEffect)
		}
		if l.marked {
			n.mark(l.conn)
		}
	})
	n.held = held{}
}
