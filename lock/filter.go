package lock

import (
	"fmt"
	"iter"
)

// Sent describes a command that is not in the log yet. FirstKey aliases the batch.
type Sent struct {
	Answered   bool // a client waits for its outcome
	Acquires   bool
	Repeatable bool // it is an acquire that has tries, and can be withdrawn
	Conn       Conn
	Number     uint64 // or owner
	Token      uint64 // of a release or a renewal
	Try        uint16
	FirstKey   []byte
	Keys       int

	command command
}

// Key returns the key with an index below s.Keys. It aliases the batch.
func (s *Sent) Key(i int) []byte { return s.command.keys.at(i) }

// Renews reports whether s is a renewal.
func (s *Sent) Renews() bool { return s.command.op == opKeep || s.command.op == opRenew }

// Filter takes requests out of batches that are not in the log yet. The zero value is ready, and
// reusing it saves an allocation for each batch.
type Filter struct{ sent Sent }

// Each yields the commands of batch, each with its bytes. A Sent is valid until f is used again.
func (f *Filter) Each(batch []byte) iter.Seq2[*Sent, []byte] {
	return func(yield func(*Sent, []byte) bool) {
		s, c := &f.sent, &f.sent.command
		for rest := batch; len(rest) > 0; {
			n := c.decode(rest)
			if n == 0 {
				panic(fmt.Sprintf("BUG: byte %d of a batch of %d begins no command", len(batch)-len(rest), len(batch)))
			}
			s.Answered = c.conn != 0 && c.keys.count > 0 && c.op != opRejection
			s.Repeatable = c.op == opAcquireExtended
			s.Acquires = s.Repeatable || c.op == opAcquire || c.op == opAcquireSet
			s.Conn, s.Number, s.Token, s.Try, s.FirstKey, s.Keys = c.conn, c.owner, c.token, c.try, c.keys.first, c.keys.count
			if !yield(s, rest[:n]) {
				break
			}
			rest = rest[n:]
		}
		f.sent = Sent{} // it would keep the batch alive
	}
}

// Delete removes from batch, in place, those of the clients' requests that unwanted selects. All
// other commands stay. unwanted must not keep its argument.
func (f *Filter) Delete(batch []byte, unwanted func(*Sent) bool) []byte {
	kept := batch[:0]
	for s, command := range f.Each(batch) {
		if !s.Answered || !unwanted(s) {
			kept = append(kept, command...)
		}
	}
	return kept
}
