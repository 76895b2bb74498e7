package edge

import (
	"bytes"
	"fmt"

	"ticketing/lock"
	"ticketing/node/exchange"
	"ticketing/proto"
)

// V2 is the Codec of wire 2.
type V2 struct {
	// TLS sends the client to the leader's TLS listener.
	TLS bool
	// Extended adds the frames Q (acquire), P (renew) and W (withdraw). It requires Edge.Extended.
	Extended bool
	// Detailed also adds X (acquire), D (release later) and I (inspect). It requires Edge.Detailed.
	Detailed bool
	// Jobs also adds S (acquire), U (renew by holder ID) and O (find by holder ID). It requires Edge.Jobs.
	Jobs bool
	// Stamps also adds C (ask for the log time) and V (acquire). It requires Edge.Stamps.
	Stamps bool
	// Watches adds F (watch). It is offered together with Stamps.
	Watches bool
	// Relays adds Y (ask for a relay). It requires Edge.Extended.
	Relays bool
}

// ErrorsNameRequest implements Codec.
func (V2) ErrorsNameRequest() bool { return false }

// Parse implements Codec.
func (v V2) Parse(b []byte, r *Request) (n int, ok bool) {
	var f proto.Request
	var reason proto.Reason
	switch {
	case v.Stamps:
		n, reason = proto.ParseStampRequest(b, &f)
	case v.Jobs:
		n, reason = proto.ParseJobRequest(b, &f)
	case v.Detailed:
		n, reason = proto.ParseInspectRequest(b, &f)
	case v.Extended:
		n, reason = proto.ParseExtendedRequest(b, &f)
	default:
		n, reason = proto.ParseRequest(b, &f)
	}
	r.Op, r.Invalid, r.ID, r.Token = NoOp, 0, f.Owner, f.Token
	switch reason {
	case "":
	case proto.BadKey:
		r.Invalid = exchange.BadKey
	case proto.BadLease:
		r.Invalid = exchange.BadLease
	default:
		if v.Watches && proto.Op(b[0]) == proto.OpWatch {
			return parseWatch(b, r)
		}
		if v.Relays {
			return parseRelayRequest(b, r)
		}
		return 0, false
	}
	r.Keys = append(r.Keys[:0], f.Key)
	switch f.Op {
	case proto.OpAcquire:
		r.Op, r.WaitMillis, r.LeaseMillis = Acquire, millis(f.Wait), millis(f.Lease)
	case proto.OpRelease:
		r.Op = Release
	case proto.OpKeep:
		r.Op, r.LeaseMillis = Keep, millis(f.Lease)
	case proto.OpAcquireExtended, proto.OpAcquireDetailed:
		r.Op, r.WaitMillis, r.LeaseMillis = AcquireExtended, f.WaitMillis, f.LeaseMillis
		r.Limit, r.Try, r.Note, r.Detailed = f.Limit, f.Try, f.Note, f.Op == proto.OpAcquireDetailed
		r.Keys = splitKeys(r.Keys[:0], f.Keys)
	case proto.OpRenew:
		r.Op, r.LeaseMillis = Renew, f.LeaseMillis
	case proto.OpReleaseLater:
		r.Op, r.DelayMillis = ReleaseLater, f.DelayMillis
	case proto.OpWithdraw:
		r.Op = Withdraw
	case proto.OpInspect:
		r.Op = Inspect
	case proto.OpAskTime:
		r.Op = AskTime
	case proto.OpAcquireJob, proto.OpAcquireStamped:
		r.setJob(AcquireJob, &f)
	case proto.OpRenewHolder:
		r.setJob(RenewHolder, &f)
	case proto.OpFindHolder:
		r.setJob(FindHolder, &f)
	}
	return n, true
}

// setJob fills r from an S, V, U or O frame. The fields that the frame lacks become zero.
func (r *Request) setJob(op Op, f *proto.Request) {
	r.Op = op
	r.WaitMillis = f.WaitMillis
	r.LeaseMillis = f.LeaseMillis
	r.Keys = splitKeys(r.Keys[:0], f.Keys)
	r.Limit = f.Limit
	r.Try = f.Try
	r.Note = f.Note
	r.Take = int(f.Take)
	r.HolderID = f.HolderID
	r.Stamp = lock.Time(f.Stamp)
}

func splitKeys(keys [][]byte, text []byte) [][]byte {
	for more := true; more; {
		var key []byte
		key, text, more = bytes.Cut(text, []byte{' '})
		keys = append(keys, key)
	}
	return keys
}

// Append implements Codec.
func (v V2) Append(b []byte, a *exchange.Answer, key []byte, view *exchange.View) []byte {
	switch a.Result {
	case lock.Granted:
		if a.HasPlace {
			return proto.AppendAcquiredPlace(b, a.Token, a.ID, key, a.Place)
		}
		return proto.AppendAcquired(b, a.Token, a.ID, key)
	case lock.TimedOut:
		return proto.AppendTimedOut(b, a.ID, key)
	case lock.Busy:
		return proto.AppendBusy(b, a.ID, key)
	case lock.Released:
		return proto.AppendReleased(b, a.Token, key)
	case lock.Kept:
		return proto.AppendKept(b, a.Token, key)
	case lock.Withdrawn:
		return proto.AppendWithdrawn(b, a.ID, key)
	case lock.ToldTime:
		return proto.AppendTime(b, a.ID, a.Token)
	case lock.NotHeld, lock.Mismatch:
		return proto.AppendNotHeld(b, a.Token, key)
	case exchange.LeaderChanged:
		if addr := v.leader(view); addr != "" {
			return proto.AppendLeader(b, addr)
		}
		return b
	case exchange.Moved:
		if addr := v.leader(view); addr != "" {
			return proto.AppendMoved(b, addr)
		}
		return proto.AppendError(b, proto.NoLeader)
	case exchange.NoLeader, exchange.Unknown:
		return proto.AppendError(b, proto.NoLeader)
	case exchange.NotActive:
		return proto.AppendError(b, proto.NotActive)
	case exchange.BadKey:
		return proto.AppendError(b, proto.BadKey)
	case exchange.BadLease:
		return proto.AppendError(b, proto.BadLease)
	}
	panic(fmt.Sprintf("BUG: result %d in wire 2", a.Result))
}

// leader returns the address to send the client to. It is empty if the leader has no listener
// of the client's kind, with or without TLS.
func (v V2) leader(view *exchange.View) string {
	if v.TLS {
		return view.LeaderAddress.TLS
	}
	return view.LeaderAddress.Plain
}
