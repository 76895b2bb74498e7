package edge

import (
	"fmt"
	"slices"

	"ticketing/lock"
	"ticketing/node/exchange"
	"ticketing/proto/wire3"
)

// V3 is the Codec of wire 3. It treats a single key as a set of one, because the answer to a
// release must repeat the request's number, which only the commands for sets carry.
type V3 struct{}

// wire3Errors are the results by error code.
var wire3Errors = [...]lock.Result{
	wire3.BadKey:        exchange.BadKey,
	wire3.BadLease:      exchange.BadLease,
	wire3.NotActive:     exchange.NotActive,
	wire3.NoLeader:      exchange.NoLeader,
	wire3.BadKeySet:     exchange.BadKeySet,
	wire3.GroupMismatch: lock.Mismatch,
	wire3.BadToken:      exchange.BadToken,
}

// ErrorsNameRequest implements Codec.
func (V3) ErrorsNameRequest() bool { return true }

// Parse implements Codec.
func (V3) Parse(b []byte, r *Request) (n int, ok bool) {
	f := wire3.Request{Keys: r.Keys}
	n, code, ok := wire3.ParseRequest(b, &f)
	r.Op, r.Invalid, r.ID, r.Token, r.Keys = ReleaseSet, wire3Errors[code], f.ID, f.Token, f.Keys
	if f.Op == wire3.OpAcquire || f.Op == wire3.OpAcquireSet {
		r.Op, r.LeaseMillis = AcquireSet, millis(f.Lease)
		r.WaitMillis = max(millis(f.Wait), waitCutMillis) - waitCutMillis
	}
	return n, ok
}

// Append implements Codec.
func (V3) Append(b []byte, a *exchange.Answer, _ []byte, view *exchange.View) []byte {
	switch a.Result {
	case lock.Granted:
		if a.Keys > 1 {
			return wire3.AppendAcquiredSet(b, a.ID, a.Token)
		}
		return wire3.AppendAcquired(b, a.ID, a.Token)
	case lock.TimedOut:
		return wire3.AppendTimedOut(b, a.ID)
	case lock.Busy:
		return wire3.AppendBusy(b, a.ID)
	case lock.Released:
		if a.Keys > 1 {
			return wire3.AppendReleasedSet(b, a.ID)
		}
		return wire3.AppendReleased(b, a.ID)
	case lock.NotHeld:
		return wire3.AppendNotHeld(b, a.ID)
	case exchange.Unknown:
		return wire3.AppendIndeterminate(b, a.ID)
	case exchange.Moved:
		return wire3.AppendMoved(b, a.ID, leaderSlot(view))
	case exchange.LeaderChanged:
		return wire3.AppendLeader(b, leaderSlot(view))
	}
	if code := slices.Index(wire3Errors[:], a.Result); code > 0 {
		return wire3.AppendError(b, a.ID, wire3.Code(code))
	}
	panic(fmt.Sprintf("BUG: result %d in wire 3", a.Result))
}

// leaderSlot returns what wire 3 calls the leader. It has no slots for nodes 6 and 7.
func leaderSlot(view *exchange.View) uint8 {
	if view.Leader == 0 || view.Leader > wire3.SlotsMax {
		return wire3.NoSlot
	}
	return uint8(view.Leader - 1)
}
