package node

import (
	"bytes"
	"cmp"
	"container/heap"
	"math"
	"slices"

	"ticketing/consensus"
	"ticketing/lock"
	"ticketing/node/exchange"
)

// The hold-back
//
// A store that may be an old copy lacks the grants that were made since, so its node must grant nothing until their
// leases have ended. Under rules 7 the table cannot do that: it begins a waiting period only at a log's first entry. So
// while this node leads, it keeps acquires out of the log, and answers them as the table does in its waiting period. All
// other commands pass, so a store that was merely moved loses no lock. This goes once lock.OldestLedVersion is rules 8.
//
// That is enough, because a leader's first entry detaches all waiters, and only an acquire attaches one again.

// holdBack has the acquires that wait outside the log. It has none unless this node leads.
type holdBack struct {
	until consensus.MonotonicTime // 0: it is over, or there was none

	acquires heldAcquires
	fresh    []*heldAcquire // those that have come since the last round, and are not dated yet
	byID     map[acquireID]*heldAcquire
	conns    map[lock.Conn]*heldConn
	waiters  int // a key set counts once for each key, and a single try not at all
	arrivals uint64
}

type heldAcquire struct {
	origin  exchange.Origin
	command []byte
	sent    lock.Sent // of command
	arrival uint64
	due     consensus.MonotonicTime // when its wait ends
	index   int                     // in holdBack.acquires, or -1 once it has left
}

type heldConn struct {
	latest   exchange.Origin // of its last commands
	acquires map[*heldAcquire]bool
}

const notDue = consensus.MonotonicTime(math.MaxUint64)

func newHoldBack(until consensus.MonotonicTime) holdBack {
	return holdBack{until: until, byID: map[acquireID]*heldAcquire{}, conns: map[lock.Conn]*heldConn{}}
}

func (h *holdBack) running() bool { return h.until != 0 }

// holdBackLeft returns for how much longer this node keeps its clients from being granted anything.
func (n *Node) holdBackLeft() consensus.MonotonicTime {
	if !n.isLeader() {
		return 0
	}
	return max(n.holdBack.until, n.now) - n.now
}

// holdAcquires takes the acquires out of commands, and returns the rest.
func (n *Node) holdAcquires(b *exchange.Batch, commands []byte) (rest []byte) {
	h := &n.holdBack
	for s, command := range lock.Commands(commands) {
		earlier := h.byID[acquireID{s.Number, string(s.FirstKey)}]
		if earlier != nil && earlier.sent.Try < s.Try { // s is a retry or a withdrawal
			n.refuseHeld(earlier, nil)
			earlier = nil
		}
		switch {
		case !s.Acquires:
			n.endWaitsOfHolder(s)
			rest = append(rest, command...)
		case earlier != nil && s.Repeatable: // s was delayed in the network
			n.answerUnlogged(s, lock.TimedOut)
		case n.waiterCount(s) > int(n.cfg.Settings.MaxWaiters)-h.waiters:
			n.answerUnlogged(s, lock.Busy)
		default:
			n.hold(b.Origin, bytes.Clone(command))
		}
	}
	if c := h.conns[b.Conn]; c != nil {
		c.latest = b.Origin
	}
	return rest
}

func (n *Node) waiterCount(s *lock.Sent) int {
	if wait, limited := s.Wait(&n.cfg.Settings); limited && wait == 0 {
		return 0
	}
	return s.Keys
}

func (n *Node) hold(origin exchange.Origin, command []byte) {
	h := &n.holdBack
	h.arrivals++
	a := &heldAcquire{origin: origin, command: command, arrival: h.arrivals, due: notDue}
	for s := range lock.Commands(command) {
		a.sent = *s
	}
	if h.conns[origin.Conn] == nil {
		h.conns[origin.Conn] = &heldConn{acquires: map[*heldAcquire]bool{}}
	}
	h.conns[origin.Conn].acquires[a] = true
	if a.sent.Repeatable {
		h.byID[a.id()] = a
	}
	h.waiters += n.waiterCount(&a.sent)
	h.fresh = append(h.fresh, a)
	heap.Push(&h.acquires, a)
}

func (a *heldAcquire) id() acquireID { return acquireID{a.sent.Number, string(a.sent.FirstKey)} }

func (n *Node) dropHeld(a *heldAcquire) {
	h := &n.holdBack
	heap.Remove(&h.acquires, a.index)
	h.waiters -= n.waiterCount(&a.sent)
	if a.sent.Repeatable {
		delete(h.byID, a.id())
	}
	c := h.conns[a.origin.Conn]
	if delete(c.acquires, a); len(c.acquires) == 0 {
		delete(h.conns, a.origin.Conn)
	}
}

// refuseHeld ends the wait of a. why may be nil.
func (n *Node) refuseHeld(a *heldAcquire, why *lock.Refusal) {
	n.dropHeld(a)
	s := &a.sent
	n.answer(&lock.Outcome{Result: lock.TimedOut, Conn: s.Conn, Owner: s.Number, Key: s.FirstKey, Keys: s.Keys, Refusal: why})
}

// endWaitsOfHolder lets a release by holder ID end that ID's waits, or the job would get the lock after its clean-up.
func (n *Node) endWaitsOfHolder(s *lock.Sent) {
	if !s.FindsHolder() {
		return
	}
	for _, a := range slices.Clone(n.holdBack.acquires).inOrder(s.EndsWaitOf) {
		n.refuseHeld(a, &lock.Refusal{Reason: lock.RefusedSuperseded, Key: string(a.sent.FirstKey)})
	}
}

// dropHeldOf forgets the acquires of a connection that has closed.
func (n *Node) dropHeldOf(id lock.Conn) {
	if c := n.holdBack.conns[id]; c != nil {
		//tidy:unordered all of them go, and nobody is answered
		for a := range c.acquires {
			n.dropHeld(a)
		}
	}
}

// failHeld sends the clients of all held acquires to the next leader.
func (n *Node) failHeld() {
	for _, a := range n.holdBack.acquires.inOrder(nil) {
		n.failRequests(a.command, exchange.NoEffect)
	}
	n.holdBack = newHoldBack(n.holdBack.until)
}

// tickHoldBack ends the waits that are over, or the hold-back itself. Only now is the clock read, so the waits of
// new acquires begin here.
func (n *Node) tickHoldBack() {
	h := &n.holdBack
	if !h.running() {
		return
	}
	if n.looksForGaps() { // the wait is for the log, so the doubt stays
		n.admitHeld()
		return
	}
	if n.now >= h.until {
		n.endHoldBack()
		return
	}
	for _, a := range h.fresh {
		if wait, limited := a.sent.Wait(&n.cfg.Settings); limited && a.index >= 0 {
			a.due = n.now + consensus.MonotonicTime(wait)
			heap.Fix(&h.acquires, a.index)
		}
	}
	h.fresh = nil
	n.timeOutHeld()
}

func (n *Node) timeOutHeld() {
	for h := &n.holdBack; len(h.acquires) > 0 && h.acquires[0].due <= n.now; {
		a := h.acquires[0]
		var why *lock.Refusal
		if a.sent.AsksWhy() {
			why = n.heldBack(a.sent.FirstKey)
		}
		n.refuseHeld(a, why)
	}
}

// heldBack is the answer about a key while this node holds acquires back.
func (n *Node) heldBack(key []byte) *lock.Refusal {
	left := lock.Time(n.WaitingPeriod().Left)
	return &lock.Refusal{Reason: lock.RefusedWaitingPeriod, Key: string(key), Remaining: left, WaitReason: n.gaps.policy.Doubt}
}

func (n *Node) endHoldBack() {
	n.admitHeld()
	n.endDoubt()
}

// admitHeld admits the held acquires in the order of their arrival, each with what is left of its wait.
func (n *Node) admitHeld() {
	n.timeOutHeld()
	h := n.holdBack
	n.holdBack = holdBack{}
	for _, a := range h.acquires.inOrder(nil) {
		if a.due != notDue {
			lock.SetWait(a.command, lock.Time(a.due-n.now))
		}
		n.admit(&exchange.Batch{Origin: a.origin}, append([]byte(a.origin.Identify), a.command...))
		// The edge sends the next requests of its latest caller without an Identify.
		if c := h.conns[a.origin.Conn]; c.latest.Identify != a.origin.Identify {
			n.admit(&exchange.Batch{Origin: c.latest}, []byte(c.latest.Identify))
		}
	}
}

// noteGrant is told of an entry that has granted something. If a leader that is alive has proposed it, this node's
// copy is not the cluster's only memory, or that leader has waited already. So a member that was moved is soon like any other.
func (n *Node) noteGrant(e *consensus.Chosen) {
	if st := n.core.State(); st.Role != consensus.RoleLeader && st.Leader != 0 && e.Origin == st.Ballot {
		n.endHoldBack()
	}
}

// wake returns when tickHoldBack has something to do, or 0.
func (h *holdBack) wake() consensus.MonotonicTime {
	if len(h.acquires) > 0 {
		return min(h.until, h.acquires[0].due)
	}
	return h.until
}

// heldAcquires is a heap by the end of the wait.
type heldAcquires []*heldAcquire

// inOrder sorts those that wanted selects, or all, by their arrival. It ruins the heap.
func (q heldAcquires) inOrder(wanted func(*lock.Sent) bool) heldAcquires {
	q = slices.DeleteFunc(q, func(a *heldAcquire) bool { return wanted != nil && !wanted(&a.sent) })
	slices.SortFunc(q, func(a, b *heldAcquire) int { return cmp.Compare(a.arrival, b.arrival) })
	return q
}

func (q heldAcquires) Len() int { return len(q) }

func (q heldAcquires) Less(i, j int) bool {
	return cmp.Or(cmp.Compare(q[i].due, q[j].due), cmp.Compare(q[i].arrival, q[j].arrival)) < 0
}

func (q heldAcquires) Swap(i, j int) {
	q[i], q[j] = q[j], q[i]
	q[i].index, q[j].index = i, j
}

func (q *heldAcquires) Push(x any) {
	a := x.(*heldAcquire)
	a.index = len(*q)
	*q = append(*q, a)
}

func (q *heldAcquires) Pop() any {
	last := len(*q) - 1
	a := (*q)[last]
	(*q)[last], *q, a.index = nil, (*q)[:last], -1
	return a
}
