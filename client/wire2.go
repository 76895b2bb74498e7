package client

import (
	"math"
	"net"
	"strings"
	"time"

	"ticketing/proto"
)

// wire2Codec speaks wire 2, with or without the extended requests.
type wire2Codec struct{ extended bool }

var (
	basicFeatures = features{
		keepAlives: true, renewal: true,
		unit: time.Second, maxWait: math.MaxUint16 * time.Second, maxLease: math.MaxUint16 * time.Second,
		remedy: "requires rules 3 on the server: install the current ticketd, then run `ticket upgrade`",
	}
	extendedFeatures = features{
		keepAlives: true, renewal: true, sets: true, extended: true,
		unit: time.Millisecond, maxWait: (proto.WaitForever - 1) * time.Millisecond, maxLease: MaxLease,
	}
)

func negotiateWire2(nc net.Conn, _ string, secret []byte) (codec, error) {
	extended, err := answerChallenge(nc, secret)
	return wire2Codec{extended}, err
}

func (c wire2Codec) features() *features {
	if c.extended {
		return &extendedFeatures
	}
	return &basicFeatures
}

func (c wire2Codec) append(b []byte, cl *call) ([]byte, replyKey) {
	r := &cl.request
	key, echo := []byte(r.keys[0]), replyKey{r.op, r.id, r.keys[0]}
	if r.op == proto.OpKeep {
		echo.op = proto.OpRelease
	}
	if r.caller != nil {
		b = proto.AppendCaller(b, r.caller)
	}
	switch {
	case r.op == proto.OpRelease:
		return proto.AppendRelease(b, r.id, key), echo
	case r.op == proto.OpWithdraw:
		return proto.AppendWithdraw(b, r.id, key), echo
	case r.op == proto.OpKeep && c.extended:
		return proto.AppendRenew(b, r.id, uint32(r.lease.Milliseconds()), key), echo
	case r.op == proto.OpKeep:
		return proto.AppendKeep(b, r.id, uint16(r.lease/time.Second), key), echo
	case !c.extended:
		return proto.AppendAcquire(b, uint16(r.wait/time.Second), uint16(r.lease/time.Second), r.id, key), echo
	}
	return proto.AppendAcquireExtended(b, &proto.Request{
		WaitMillis: uint32(min(r.wait.Milliseconds(), proto.WaitForever)), LeaseMillis: uint32(r.lease.Milliseconds()),
		Owner: r.id, Limit: r.limit, Try: r.tries, Keys: []byte(strings.Join(r.keys, " ")), Note: r.note,
	}), echo
}

func (wire2Codec) parse(b []byte, f *serverFrame) (n int, ok bool) {
	var r proto.Reply
	n, ok = proto.ParseReply(b, &r)
	if n == 0 || !ok {
		return n, ok
	}
	switch text := string(r.Text); r.Op {
	case proto.ReplyMoved:
		f.fatal = movedError{addr: text}
	case proto.ReplyLeader:
		f.leader = text
	case proto.ReplyError:
		f.fatal = errorOfReason(proto.Reason(text))
	case proto.ReplyAcquired, proto.ReplyTimedOut, proto.ReplyBusy:
		f.isAnswer, f.to = true, replyKey{proto.OpAcquire, r.Owner, text}
	case proto.ReplyWithdrawn:
		f.isAnswer, f.to = true, replyKey{proto.OpWithdraw, r.Owner, text}
	case proto.ReplyReleased, proto.ReplyNotHeld, proto.ReplyKept:
		f.isAnswer, f.to = true, replyKey{proto.OpRelease, r.Token, text}
	}
	f.answer = answer{op: r.Op, token: r.Token, place: r.Place}
	return n, true
}
