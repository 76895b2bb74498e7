package work

import (
	"context"
	"fmt"
	"net"

	lockclient "ticketing/client"
	"ticketing/proto/wire3"
	"ticketing/test/history"
	"ticketing/test/history/frames"
)

// wire3Speech is the wire that also has sets of keys, and tells of each request what
// has become of it.
type wire3Speech struct {
	ground      Ground
	secret      []byte
	fingerprint wire3.Fingerprint
}

func (*wire3Speech) wire() int { return 3 }

func (w *wire3Speech) dial(ctx context.Context, node int) (net.Conn, error) {
	return w.ground.DialWire3(ctx, node)
}

func (w *wire3Speech) greet(nc net.Conn, node int) error {
	return lockclient.HandshakeWire3(nc, w.secret, &w.fingerprint, func(h *wire3.Hello) error {
		if h.Slot != wire3.NoSlot && int(h.Slot) != node-1 {
			return fmt.Errorf("node %d says that it is node %d", node, h.Slot+1)
		}
		return nil
	})
}

func (*wire3Speech) append(b []byte, cl *call) []byte {
	return frames.AppendWire3(b, cl.number, &cl.op.Op)
}

// outcomes3 are the replies that tell what the log has decided.
var outcomes3 = map[byte]history.Outcome{
	wire3.ReplyAcquired:    history.Granted,
	wire3.ReplyAcquiredSet: history.Granted,
	wire3.ReplyTimedOut:    history.TimedOut,
	wire3.ReplyBusy:        history.Busy,
	wire3.ReplyReleased:    history.Released,
	wire3.ReplyReleasedSet: history.Released,
	wire3.ReplyNotHeld:     history.NotHeld,
}

func (w *wire3Speech) next(b []byte, h *heard) (n int, ok bool) {
	r := &reply3{}
	n, ok = wire3.ParseReply(b, &r.Reply)
	if n == 0 || !ok {
		return n, ok
	}
	*h = heard{frame: r, token: r.Token}
	switch r.Op {
	case wire3.ReplyLeader:
		h.news, h.leads = true, w.nodeOf(r.Slot)
	case wire3.ReplyMoved:
		h.away, h.outcome, h.leads = true, history.Moved, w.nodeOf(r.Slot)
	case wire3.ReplyIndeterminate:
		h.away, h.outcome = true, history.Unknown
	case wire3.ReplyError:
		switch r.Code {
		case wire3.NoLeader, wire3.NotActive: // and it will never have an effect
			h.away, h.outcome = true, history.Moved
		case wire3.GroupMismatch:
			h.outcome = history.Mismatched
		default:
			h.end = errStray
		}
	default:
		h.outcome = outcomes3[r.Op]
	}
	return n, true
}

// nodeOf is the node with a slot, 0 if it says that none is known.
func (w *wire3Speech) nodeOf(slot uint8) int {
	switch {
	case slot == wire3.NoSlot:
		return 0
	case int(slot) >= w.ground.Size():
		return noNode
	}
	return int(slot) + 1
}

// reply3 is a frame of wire 3, where an answer names its request by number.
type reply3 struct{ wire3.Reply }

func (r *reply3) String() string {
	return fmt.Sprintf("%c id %d token %d slot %d code %d", r.Op, r.ID, r.Token, r.Slot, r.Code)
}

func (r *reply3) answers(cl *call) bool {
	return r.ID == cl.number && r.Reply.Answers(frames.Wire3Op(&cl.op.Op))
}
