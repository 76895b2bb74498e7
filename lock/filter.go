package lock

import "fmt"

// Sent describes a command whose outcome a client waits for. FirstKey aliases the batch.
type Sent struct {
	Acquires   bool
	Repeatable bool // it is an acquire that has tries, and can be withdrawn
	Conn       Conn
	Number     uint64 // or owner
	Try        uint16
	FirstKey   []byte
	Keys       int

	command command
}

// Filter takes requests out of batches that are not in the log yet. The zero value is ready, and
// reusing it saves an allocation for each batch.
type Filter struct{ sent Sent }

// Delete removes from batch, in place, those of the clients' requests that unwanted selects. All
// other commands stay. unwanted must not keep its argument.
func (f *Filter) Delete(batch []byte, unwanted func(*Sent) bool) []byte {
	s, c := &f.sent, &f.sent.command
	kept := batch[:0]
	for rest := batch; len(rest) > 0; {
		n := c.decode(rest)
		if n == 0 {
			panic(fmt.Sprintf("BUG: byte %d of a batch of %d begins no command", len(batch)-len(rest), len(batch)))
		}
		s.Repeatable = c.op == opAcquireExtended
		s.Acquires = s.Repeatable || c.op == opAcquire || c.op == opAcquireSet
		s.Conn, s.Number, s.Try, s.FirstKey, s.Keys = c.conn, c.owner, c.try, c.keys.first, c.keys.count
		if answered := c.conn != 0 && c.keys.count > 0 && c.op != opRejection; !answered || !unwanted(s) {
			kept = append(kept, rest[:n]...)
		}
		rest = rest[n:]
	}
	f.sent = Sent{} // it would keep the batch alive
	return kept
}
