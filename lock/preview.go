package lock

import (
	"fmt"
	"iter"
	"math"
)

// Sent describes a command that is not in the log yet. FirstKey aliases the batch.
type Sent struct {
	Answered   bool // a client waits for its outcome
	Acquires   bool
	Repeatable bool // it is an acquire that its client can retry or withdraw
	Conn       Conn
	Number     uint64 // the request's number, or its owner in older requests
	Token      uint64 // of a release or a renewal; 0 if that goes by holder ID
	Try        int    // of an acquire; math.MaxInt for a withdrawal, which supersedes every try
	FirstKey   []byte
	Keys       int

	command command
}

// Key returns the key with an index below s.Keys. It aliases the batch.
func (s *Sent) Key(i int) []byte { return s.command.keys.at(i) }

// Takes is how many keys the grant of the acquire s would have. That is less than s.Keys for a pool.
func (s *Sent) Takes() int { return s.command.takes() }

// HasHolderID reports whether s is an acquire with a holder ID.
func (s *Sent) HasHolderID() bool { return s.command.hasHolder }

// Renews reports whether s is a renewal, by token or by holder ID.
func (s *Sent) Renews() bool {
	op := s.command.op
	return op == opKeep || op == opRenew || op == opRenewHolder
}

// Commands yields the commands of batch, each with its bytes. A Sent is valid only until the next is yielded.
func Commands(batch []byte) iter.Seq2[*Sent, []byte] {
	return func(yield func(*Sent, []byte) bool) {
		var s Sent
		for c, rest := &s.command, batch; len(rest) > 0; {
			n := c.decode(rest)
			if n == 0 {
				panic(fmt.Sprintf("BUG: byte %d of a batch of %d begins no command", len(batch)-len(rest), len(batch)))
			}
			s.Answered = c.conn != 0 && c.keys.count > 0 && c.op != opRejection
			s.Repeatable = c.op == opAcquireExtended
			s.Acquires = s.Repeatable || c.op == opAcquire || c.op == opAcquireSet
			s.Conn, s.Number, s.Token, s.Try, s.FirstKey, s.Keys = c.conn, c.owner, c.token, int(c.try), c.keys.first, c.keys.count
			if c.op == opWithdraw {
				s.Try = math.MaxInt
			}
			if !yield(&s, rest[:n]) {
				return
			}
			rest = rest[n:]
		}
	}
}

// DeleteRequests removes from batch, in place, those of the clients' requests that unwanted selects. All
// other commands stay. unwanted must not keep its argument.
func DeleteRequests(batch []byte, unwanted func(*Sent) bool) []byte {
	kept := batch[:0]
	for s, command := range Commands(batch) {
		if !s.Answered || !unwanted(s) {
			kept = append(kept, command...)
		}
	}
	return kept
}

// A leader asks these questions about commands that are not in the log yet. The answers are as of the last applied
// entry, and change nothing that is replicated.

// Holds reports whether the token of the renewal s holds its key, or its holder ID one of its keys.
func (t *Table) Holds(s *Sent) bool {
	if s.command.op == opRenewHolder {
		return len(t.findByHolder(t.hashed(s)).grants) > 0
	}
	return t.holderWithToken(t.keys.find(s.FirstKey), s.Token) != 0
}

// hashed returns the command of s, ready for a look at its keys.
func (t *Table) hashed(s *Sent) *command {
	s.command.hash = t.keys.Hash(s.FirstKey)
	return &s.command
}

// Repeats reports whether the acquire s is the retry of one that is waiting or has been granted.
func (t *Table) Repeats(s *Sent) bool {
	if s.Repeatable {
		return t.waiters.byRequest[s.Number] != 0 || t.grants.ofRequest(s.Number) != 0
	}
	return s.command.op == opAcquire && t.inGracePeriod() && t.firstDetachedOf(ownerAtKey{s.Number, t.keys.find(s.FirstKey)}) != 0
}

// RepeatsHolder reports whether the acquire s asks for what its holder ID holds or waits for already. It then
// enters again, or takes the position of that waiter, or is refused as a single try.
func (t *Table) RepeatsHolder(s *Sent) bool {
	if !s.HasHolderID() {
		return false
	}
	c := t.hashed(s)
	found := t.findByHolder(c)
	return t.canReplace(c, &found)
}

// MayWait reports whether the acquire s waits if it cannot be granted at once.
func (t *Table) MayWait(s *Sent) bool { return !t.triesOnce(&s.command) }

// WouldWait reports whether the acquire s would become a waiter. wanted says that another acquire of one of its
// keys is ahead of it in the log. That need not keep a pool waiting.
func (t *Table) WouldWait(s *Sent, wanted bool) bool {
	a := t.newAttempt(t.hashed(s))
	t.assess(&a)
	return (!a.available || wanted && a.limit == exclusive && !a.isPool()) && t.MayWait(s)
}
