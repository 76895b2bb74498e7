package lock

import "fmt"

// Sent describes a command whose outcome a client waits for. FirstKey aliases the batch.
type Sent struct {
	Acquires   bool
	Repeatable bool   // it is an acquire that has tries, and can be withdrawn
	Number     uint64 // or owner
	Try        uint16
	FirstKey   []byte
	Keys       int
}

// DeleteRequests removes from batch, in place, those of the clients' requests that unwanted selects. All
// other commands stay.
func DeleteRequests(batch []byte, unwanted func(*Sent) bool) []byte {
	var c command
	var sent Sent
	kept := batch[:0]
	for rest := batch; len(rest) > 0; {
		n := c.decode(rest)
		if n == 0 {
			panic(fmt.Sprintf("BUG: byte %d of a batch of %d begins no command", len(batch)-len(rest), len(batch)))
		}
		sent = Sent{
			Acquires:   c.op == opAcquire || c.op == opAcquireSet || c.op == opAcquireExtended,
			Repeatable: c.op == opAcquireExtended, Number: c.owner, Try: c.try, FirstKey: c.keys.first, Keys: c.keys.count,
		}
		if answered := c.conn != 0 && c.keys.count > 0 && c.op != opRejection; !answered || !unwanted(&sent) {
			kept = append(kept, rest[:n]...)
		}
		rest = rest[n:]
	}
	return kept
}
