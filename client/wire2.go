package client

import (
	"fmt"
	"net"

	"ticketing/proto"
)

// wire2 is the wire for single keys.
type wire2 struct{}

func (wire2) handshake(nc net.Conn, _ string, secret []byte) error { return Handshake(nc, secret) }

func (wire2) keepsAlive() bool { return true }

func (wire2) maxWait() uint16 { return durationMaxSeconds }

func (wire2) append(b []byte, cl *call) ([]byte, match) {
	r := &cl.request
	m := match{id: r.Token, key: string(r.Key)}
	switch r.Op {
	case proto.OpAcquire:
		b = proto.AppendAcquire(b, r.Wait, r.Lease, r.Owner, r.Key)
		m.acquire, m.id = true, r.Owner
	case proto.OpRelease:
		b = proto.AppendRelease(b, r.Token, r.Key)
	case proto.OpKeep:
		b = proto.AppendKeep(b, r.Token, r.Lease, r.Key)
	default:
		panic(fmt.Sprintf("BUG: request with opcode %q", r.Op))
	}
	return b, m
}

func (wire2) next(b []byte, h *heard) (n int, ok bool) {
	var r proto.Reply
	n, ok = proto.ParseReply(b, &r)
	if n == 0 || !ok {
		return n, ok
	}
	switch r.Op {
	case 0:
	case proto.ReplyMoved:
		h.end = movedError{addr: string(r.Text)}
	case proto.ReplyLeader:
		h.leader = string(r.Text)
	case proto.ReplyError:
		h.end = errorOfReason(proto.Reason(r.Text))
	case proto.ReplyAcquired, proto.ReplyTimedOut, proto.ReplyBusy:
		*h = heard{isAnswer: true, match: match{true, r.Owner, string(r.Text)}, op: r.Op, token: r.Token}
	default:
		*h = heard{isAnswer: true, match: match{false, r.Token, string(r.Text)}, op: r.Op, token: r.Token}
	}
	return n, true
}
