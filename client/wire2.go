package client

import (
	"hash/fnv"
	"math"
	"net"
	"strings"
	"time"

	"ticketing/proto"
)

// wire2Codec speaks wire 2, with the features that the handshake has offered.
type wire2Codec struct {
	offered   *features
	nonceHash uint64
	limit     time.Duration // see codec.maxLease
	mayRelay  bool
	mayStamp  bool
	keys      []byte // a buffer for append
}

var (
	basicFeatures = features{
		keepAlives: true, renewal: true,
		unit: time.Second, maxWait: math.MaxUint16 * time.Second, maxLease: math.MaxUint16 * time.Second,
		remedy: "requires rules 3 on the server: install the current ticketd, then run `ticket upgrade`",
	}
	extendedFeatures = features{
		keepAlives: true, renewal: true, sets: true, extended: true,
		unit: time.Millisecond, maxWait: (proto.WaitForever - 1) * time.Millisecond, maxLease: MaxLease,
		remedy: "requires release 1.2.0 on the server: install the current ticketd, then run `ticket upgrade`",
	}
	detailedFeatures = features{
		keepAlives: true, renewal: true, sets: true, extended: true, detailed: true,
		unit: extendedFeatures.unit, maxWait: extendedFeatures.maxWait, maxLease: extendedFeatures.maxLease,
	}
	inspectingFeatures = features{
		keepAlives: true, renewal: true, sets: true, extended: true, detailed: true, inspects: true,
		unit: extendedFeatures.unit, maxWait: extendedFeatures.maxWait, maxLease: extendedFeatures.maxLease,
	}
	jobFeatures = features{
		keepAlives: true, renewal: true, sets: true, extended: true, detailed: true, inspects: true, jobs: true,
		unit: extendedFeatures.unit, maxWait: extendedFeatures.maxWait, maxLease: extendedFeatures.maxLease,
	}
)

func negotiateWire2(nc net.Conn, _ string, secret []byte, wantsReserve bool, greeted func()) (codec, error) {
	challenge, err := answerChallenge(nc, secret, wantsReserve, greeted)
	if err != nil {
		return nil, err
	}
	hash := fnv.New64a()
	_, _ = hash.Write(challenge.Nonce) // it never fails
	limit := time.Duration(challenge.MaxLeaseMillis()) * time.Millisecond
	return &wire2Codec{
		offered: featuresOf(challenge), nonceHash: hash.Sum64(), limit: limit, mayRelay: challenge.Relays(), mayStamp: challenge.Stamps(),
	}, nil
}

func featuresOf(ch *proto.Challenge) *features {
	switch {
	case ch.Jobs():
		return &jobFeatures
	case ch.Inspect():
		return &inspectingFeatures
	case ch.Detailed():
		return &detailedFeatures
	case ch.Extended():
		return &extendedFeatures
	}
	return &basicFeatures
}

func (c *wire2Codec) features() *features { return c.offered }

func (c *wire2Codec) salt() uint64 { return c.nonceHash }

func (c *wire2Codec) maxLease() time.Duration { return c.limit }

func (c *wire2Codec) relays() bool { return c.mayRelay }

func (c *wire2Codec) stamps() bool { return c.mayStamp }

func (c *wire2Codec) append(b []byte, cl *call) ([]byte, replyKey) {
	r := &cl.request
	c.keys = append(c.keys[:0], r.keys[0]...)
	key, echo := c.keys, replyKey{uint64(r.op), r.id}
	if r.op == proto.OpKeep || r.op == proto.OpReleaseLater {
		echo.op = uint64(proto.OpRelease)
	}
	if r.caller != nil {
		b = proto.AppendCaller(b, r.caller)
	}
	switch {
	case r.purpose == requestingRelay:
		return proto.AppendRelayRequest(b, proto.RelayRequest{Key: key, WantsReserve: r.wantsReserve}), echo
	case r.op == proto.OpRelease:
		return proto.AppendRelease(b, r.id, key), echo
	case r.op == proto.OpReleaseLater:
		return proto.AppendReleaseLater(b, r.id, uint32(r.delay.Milliseconds()), key), echo
	case r.op == proto.OpInspect: // no server remembers its number, which need only differ on this connection
		echo.id = cl.number
		return proto.AppendInspect(b, cl.number, key), echo
	case r.op == proto.OpAskTime:
		echo.id = cl.number
		return proto.AppendAskTime(b, cl.number), echo
	case r.op == proto.OpWithdraw:
		return proto.AppendWithdraw(b, r.id, key), echo
	case r.op == proto.OpKeep && c.offered.extended:
		return proto.AppendRenew(b, r.id, uint32(r.lease.Milliseconds()), key), echo
	case r.op == proto.OpKeep:
		return proto.AppendKeep(b, r.id, uint16(r.lease/time.Second), key), echo
	case !c.offered.extended:
		return proto.AppendAcquire(b, uint16(r.wait/time.Second), uint16(r.lease/time.Second), r.id, key), echo
	}
	for _, further := range r.keys[1:] {
		c.keys = append(append(c.keys, ' '), further...)
	}
	if r.findsByHolder() {
		return c.appendHolderRequest(b, cl)
	}
	acquire := proto.Request{
		WaitMillis: uint32(min(r.wait.Milliseconds(), proto.WaitForever)), LeaseMillis: c.leaseMillisOf(r),
		Owner: r.id, Limit: r.limit, Try: r.tries, Keys: c.keys, Note: r.note,
	}
	if r.isJobRequest() {
		acquire.Take = uint8(r.keysToTake())
		acquire.HolderID = []byte(r.holderID)
		acquire.Stamp = r.stamp
		return proto.AppendAcquireJob(b, &acquire), echo
	}
	if explains(c.offered, r) {
		return proto.AppendAcquireDetailed(b, &acquire), echo
	}
	return proto.AppendAcquireExtended(b, &acquire), echo
}

// appendHolderRequest is the end of append for a renewal or release by holder ID. c.keys has its keys.
func (c *wire2Codec) appendHolderRequest(b []byte, cl *call) ([]byte, replyKey) {
	r := &cl.request
	// Its answers look like those to an acquire. No server remembers its number, which need only differ on this connection.
	echo := replyKey{uint64(proto.OpAcquire), cl.number}
	if r.op == proto.OpRenewHolder {
		return proto.AppendRenewHolder(b, cl.number, uint32(r.lease.Milliseconds()), []byte(r.holderID), c.keys), echo
	}
	return proto.AppendFindHolder(b, cl.number, []byte(r.holderID), c.keys), echo
}

func (c *wire2Codec) parse(b []byte, f *serverFrame) (n int, ok bool) {
	var r proto.Reply
	var found proto.Inspection
	var receipt proto.Receipt
	switch {
	case c.mayRelay && len(b) > 0 && b[0] == proto.ReplyRelay:
		return parseRelayReply(b, f)
	case c.mayStamp:
		n, ok = proto.ParseStampReply(b, &r, &found, &receipt)
	case c.offered.jobs:
		n, ok = proto.ParseJobReply(b, &r, &found, &receipt)
	case c.offered.detailed:
		n, ok = proto.ParseInspectReply(b, &r, &found)
	default:
		n, ok = proto.ParseReply(b, &r)
	}
	if n == 0 || !ok {
		return n, ok
	}
	f.key, f.answer = r.Text, answer{op: r.Op, token: r.Token, place: r.Place}
	switch r.Op {
	case proto.ReplyMoved:
		f.fatal = movedError{addr: string(r.Text)}
	case proto.ReplyLeader:
		f.leader = string(r.Text)
	case proto.ReplyError:
		f.fatal = errorOfReason(proto.Reason(r.Text))
	case proto.ReplyRefused: // its key is the one in the way, which need not be the first
		f.isAnswer, f.to = true, replyKey{uint64(proto.OpAcquire), r.Owner}
		f.key, f.op, f.refusal = nil, proto.ReplyTimedOut, errorOfRefusal(r.Text, &found.Refusal)
	case proto.ReplyReceipt: // its first key need not be that of the request
		f.isAnswer = true
		f.to = replyKey{uint64(proto.OpAcquire), r.Owner}
		f.key = nil
		f.receipt = serverReceiptOf(&receipt)
	case proto.ReplyInspected:
		f.isAnswer, f.to = true, replyKey{uint64(proto.OpInspect), r.Owner}
		f.found, f.refusal = inspectionOf(r.Text, &found)
	case proto.ReplyAcquired, proto.ReplyTimedOut, proto.ReplyBusy:
		f.isAnswer, f.to = true, replyKey{uint64(proto.OpAcquire), r.Owner}
	case proto.ReplyTime:
		f.isAnswer, f.to = true, replyKey{uint64(proto.OpAskTime), r.Owner}
	case proto.ReplyWithdrawn:
		f.isAnswer, f.to = true, replyKey{uint64(proto.OpWithdraw), r.Owner}
	case proto.ReplyReleased, proto.ReplyNotHeld, proto.ReplyKept:
		f.isAnswer, f.to = true, replyKey{uint64(proto.OpRelease), r.Token}
	}
	return n, true
}

func parseRelayReply(b []byte, f *serverFrame) (n int, ok bool) {
	f.relay = new(proto.RelayReply)
	return proto.ParseRelayReply(b, f.relay)
}

// serverReceiptOf copies what the frame has, whose buffer is about to be reused.
func serverReceiptOf(sent *proto.Receipt) *serverReceipt {
	receipt := &serverReceipt{
		keys:      strings.Split(string(sent.Keys), " "),
		remaining: time.Duration(sent.RemainingMillis) * time.Millisecond,
		place:     -1,
		pinned:    sent.Pinned,
	}
	if sent.HasPlace {
		receipt.place = int(sent.Place)
	}
	return receipt
}
