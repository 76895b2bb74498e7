package work

import (
	"context"
	"fmt"
	"net"

	lockclient "ticketing/client"
	"ticketing/proto"
	"ticketing/test/history"
	"ticketing/test/history/frames"
)

// wire2 is the wire for single keys.
type wire2 struct {
	ground Ground
	secret []byte
}

func (*wire2) wire() int { return 2 }

func (w *wire2) dial(ctx context.Context, node int) (net.Conn, error) {
	return w.ground.Dial(ctx, node)
}

func (w *wire2) greet(nc net.Conn, _ int) error { return lockclient.Handshake(nc, w.secret) }

func (*wire2) append(b []byte, cl *call) []byte { return frames.AppendWire2(b, &cl.op.Op) }

// outcomes2 are the replies that answer one request.
var outcomes2 = map[byte]history.Outcome{
	proto.ReplyAcquired: history.Granted,
	proto.ReplyTimedOut: history.TimedOut,
	proto.ReplyBusy:     history.Busy,
	proto.ReplyReleased: history.Released,
	proto.ReplyNotHeld:  history.NotHeld,
	proto.ReplyKept:     history.Kept,
}

func (w *wire2) next(b []byte, h *heard) (n int, ok bool) {
	r := &reply2{}
	n, ok = proto.ParseReply(b, &r.Reply)
	if n == 0 || !ok {
		return n, ok
	}
	*h = heard{frame: r}
	switch r.Op {
	case 0:
		h.news = true
	case proto.ReplyLeader:
		h.news, h.leads = true, w.nodeAt(string(r.Text))
	case proto.ReplyMoved:
		h.end, h.leads = errMoved, w.nodeAt(string(r.Text))
	case proto.ReplyError:
		if h.end = errStray; proto.Reason(r.Text) == proto.NoLeader || proto.Reason(r.Text) == proto.NotActive {
			h.end = errTurnedAway
		}
	default:
		h.outcome, h.token = outcomes2[r.Op], r.Token
	}
	return n, true
}

func (w *wire2) nodeAt(addr string) int {
	for n := 1; n <= w.ground.Size(); n++ {
		if w.ground.Addr(n) == addr {
			return n
		}
	}
	return noNode
}

// reply2 is a frame of wire 2, where an answer repeats what it is about.
type reply2 struct{ proto.Reply }

func (r *reply2) String() string {
	return fmt.Sprintf("%c token %d owner %d %q", r.Op, r.Token, r.Owner, r.Text)
}

func (r *reply2) answers(cl *call) bool {
	o := &cl.op
	if o.Key != string(r.Text) {
		return false
	}
	switch r.Op {
	case proto.ReplyAcquired, proto.ReplyTimedOut, proto.ReplyBusy:
		return o.Kind == history.Acquire && o.Owner == r.Owner
	case proto.ReplyReleased:
		return o.Kind == history.Release && o.Token == r.Token
	case proto.ReplyKept:
		return o.Kind == history.Keep && o.Token == r.Token
	}
	return o.Kind != history.Acquire && o.Token == r.Token
}
