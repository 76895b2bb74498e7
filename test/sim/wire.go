package sim

import (
	"bytes"
	"fmt"

	"ticketing/lock/lockmodel"
	"ticketing/proto"
	"ticketing/proto/wire3"
	"ticketing/test/history"
	"ticketing/test/rawclient"
)

// Sessions speak one of two wires. Here is what differs between them in bytes.

// reply is one frame of a server.
type reply struct {
	op    byte   // as on the wire; 0 is a keep-alive
	id    uint64 // on wire 3, of the request
	owner uint64
	token uint64
	text  string // a key, an address or a reason; wire 2
	slot  uint8
	code  wire3.Code
	frame []byte
}

// parse reads the first reply of b; n is 0 while it is not whole.
func (s *session) parse(b []byte) (r reply, n int) {
	ok := false
	if s.three {
		var f wire3.Reply
		n, ok = wire3.ParseReply(b, &f)
		r = reply{op: f.Op, id: f.ID, token: f.Token, slot: f.Slot, code: f.Code}
	} else {
		var f proto.Reply
		n, ok = proto.ParseReply(b, &f)
		r = reply{op: f.Op, owner: f.Owner, token: f.Token, text: string(f.Text)}
	}
	if !ok {
		failf("%s sends what is no frame: %q", s.host.name, b)
	}
	r.frame = b[:n]
	return r, n
}

// isOutcome reports whether r tells what the log has decided: it may also be a B that
// it has not.
func (s *session) isOutcome(r *reply) bool {
	switch r.op {
	case 0, 'M', 'L', 'I':
		return false
	case 'E':
		return s.three && r.code == wire3.GroupMismatch
	}
	return true
}

// outcomeFrame is how the session is told of an outcome.
func (s *session) outcomeFrame(o *lockmodel.Outcome) []byte {
	if s.three {
		return outcomeFrame3(o)
	}
	key := []byte(o.Key)
	switch o.Verdict {
	case lockmodel.Granted:
		return proto.AppendAcquired(nil, o.Token, o.Owner, key)
	case lockmodel.TimedOut:
		return proto.AppendTimedOut(nil, o.Owner, key)
	case lockmodel.Busy:
		return proto.AppendBusy(nil, o.Owner, key)
	case lockmodel.Released:
		return proto.AppendReleased(nil, o.Token, key)
	case lockmodel.Kept:
		return proto.AppendKept(nil, o.Token, key)
	case lockmodel.NotHeld, lockmodel.Mismatch:
		return proto.AppendNotHeld(nil, o.Token, key)
	}
	panic(fmt.Sprintf("BUG: verdict %d", o.Verdict))
}

func outcomeFrame3(o *lockmodel.Outcome) []byte {
	switch o.Verdict {
	case lockmodel.Granted:
		if o.Keys > 1 {
			return wire3.AppendAcquiredSet(nil, o.Owner, o.Token)
		}
		return wire3.AppendAcquired(nil, o.Owner, o.Token)
	case lockmodel.TimedOut:
		return wire3.AppendTimedOut(nil, o.Owner)
	case lockmodel.Busy:
		return wire3.AppendBusy(nil, o.Owner)
	case lockmodel.Released:
		if o.Keys > 1 {
			return wire3.AppendReleasedSet(nil, o.Owner)
		}
		return wire3.AppendReleased(nil, o.Owner)
	case lockmodel.NotHeld:
		return wire3.AppendNotHeld(nil, o.Owner)
	case lockmodel.Mismatch:
		return wire3.AppendError(nil, o.Owner, wire3.GroupMismatch)
	}
	panic(fmt.Sprintf("BUG: verdict %d on wire 3", o.Verdict))
}

// encode is the frame of a request.
func (s *session) encode(o *op) []byte {
	if s.three {
		return rawclient.V3.Append(nil, o.id, &o.Op)
	}
	return rawclient.V2.Append(nil, 0, &o.Op)
}

// answers reports whether r is to o.
func (s *session) answers(o *op, r *reply) bool {
	if s.three {
		return o.id == r.id
	}
	if o.Key != r.text {
		return false
	}
	switch r.op {
	case 'A', 'T', 'B':
		return o.Kind == history.Acquire && o.Owner == r.owner
	case 'R':
		return o.Kind == history.Release && o.Token == r.token
	case 'K':
		return o.Kind == history.Keep && o.Token == r.token
	default:
		return o.Kind != history.Acquire && o.Token == r.token
	}
}

// outcome is what r says, as histories have it.
func (r *reply) outcome() history.Outcome {
	switch r.op {
	case 'S':
		return history.Granted
	case 'G':
		return history.Released
	case 'E':
		return history.Mismatched
	}
	return history.Outcome(rune(r.op))
}

// isOf reports whether frame is how s is told of o.
func (s *session) isOf(o *lockmodel.Outcome, frame []byte) bool {
	return bytes.Equal(s.outcomeFrame(o), frame)
}
