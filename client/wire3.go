package client

import (
	"encoding/hex"
	"errors"
	"fmt"
	"math"
	"net"
	"slices"
	"time"

	"ticketing/proto"
	"ticketing/proto/wire3"
)

// WithWire3 sends key sets over wire 3, the second TCP protocol, which only older servers
// require.
//
// Such sets cannot be renewed (Hold only watches their lease) or shared, durations
// are whole seconds, and the lease is at most 250 s. A wait of more than 255 s is
// split into several requests, each of which starts at the back of the queues.
//
// addrs are the servers' addresses (host:port) for wire 3. For a cluster, list
// all members in the order of their node numbers. WithSecret and WithTLS apply too.
//
// fingerprint identifies the cluster, and the Client talks to no other. It is the
// 64 hexadecimal digits shown by ticketd version --data-dir and by /status, and
// may be empty for a standalone server.
func WithWire3(addrs []string, fingerprint string) Option {
	return func(c *Client) { c.wire3 = &wire3Option{slices.Clone(addrs), fingerprint} }
}

type wire3Option struct {
	addrs       []string
	fingerprint string
}

func (o *wire3Option) newPool(c *Client) (*pool, error) {
	mode, fingerprint, err := parseFingerprint(o.fingerprint)
	if err != nil {
		return nil, err
	}
	codec := &wire3Codec{o.addrs, mode, fingerprint}
	return newPool(c, o.addrs, codec.negotiate, codec.features())
}

var wire3Features = features{
	sets: true, unit: time.Second, maxWait: math.MaxUint8 * time.Second, maxLease: wire3.LeaseMaxSeconds * time.Second,
	remedy: "is not possible in wire 3: leave out WithWire3",
}

// wire3Codec speaks wire 3.
type wire3Codec struct {
	addrs       []string // in the order of the members
	mode        wire3.Mode
	fingerprint wire3.Fingerprint
}

// parseFingerprint takes an empty text for a standalone server.
func parseFingerprint(text string) (mode wire3.Mode, f wire3.Fingerprint, err error) {
	if text == "" {
		return wire3.Single, wire3.SingleFingerprint(), nil
	}
	b, err := hex.DecodeString(text)
	if err != nil || len(b) != len(f) {
		return 0, f, fmt.Errorf("%w: fingerprint %q must be %d hexadecimal digits", ErrArgument, text, 2*len(f))
	}
	f = wire3.Fingerprint(b)
	if f == wire3.SingleFingerprint() {
		return wire3.Single, f, nil
	}
	return wire3.Cluster, f, nil
}

func (*wire3Codec) features() *features { return &wire3Features }

// salt is of no use here: wire 3 sends the number of the call, which means nothing beyond its connection.
func (*wire3Codec) salt() uint64 { return 0 }

func (*wire3Codec) maxLease() time.Duration { return 0 }

func (*wire3Codec) relays() bool { return false }

func (*wire3Codec) stamps() bool { return false }

func (c *wire3Codec) negotiate(nc net.Conn, addr string, secret []byte, _ bool, greeted func()) (codec, error) {
	return c, HandshakeWire3(nc, secret, &c.fingerprint, func(h *wire3.Hello) error {
		greeted()
		return c.expected(h, addr)
	})
}

// expected checks that the server at addr is the member that was meant.
func (c *wire3Codec) expected(h *wire3.Hello, addr string) error {
	index := slices.Index(c.addrs, addr)
	switch {
	case h.Mode != c.mode && c.mode == wire3.Single:
		return fmt.Errorf("%w: %s belongs to a cluster: its fingerprint is required", ErrProtocol, addr)
	case h.Mode != c.mode:
		return fmt.Errorf("%w: %s is a standalone server, but a cluster fingerprint was given", ErrProtocol, addr)
	case c.mode == wire3.Cluster && int(h.Slot) != index:
		return fmt.Errorf("%w: %s is node %d but is listed at position %d: list the addresses in the order of the node numbers",
			ErrProtocol, addr, h.Slot+1, index+1)
	}
	return nil
}

func (*wire3Codec) append(b []byte, cl *call) ([]byte, replyKey) {
	r := &cl.request
	var keys [][]byte
	for _, key := range r.keys {
		keys = append(keys, []byte(key))
	}
	switch {
	case r.op == proto.OpAcquire && len(keys) > 1:
		b = wire3.AppendAcquireSet(b, cl.number, uint8(r.wait/time.Second), uint8(r.lease/time.Second), keys)
	case r.op == proto.OpAcquire:
		b = wire3.AppendAcquire(b, cl.number, uint8(r.wait/time.Second), uint8(r.lease/time.Second), keys[0])
	case r.op == proto.OpRelease && len(keys) > 1:
		b = wire3.AppendReleaseSet(b, cl.number, r.id, keys)
	case r.op == proto.OpRelease:
		b = wire3.AppendRelease(b, cl.number, r.id, keys[0])
	default:
		panic(fmt.Sprintf("BUG: request with opcode %q", r.op))
	}
	return b, replyKey{id: cl.number}
}

func (c *wire3Codec) parse(b []byte, f *serverFrame) (n int, ok bool) {
	var r wire3.Reply
	n, ok = wire3.ParseReply(b, &r)
	if n == 0 || !ok {
		return n, ok
	}
	if r.Op == wire3.ReplyLeader {
		f.leader = c.addr(r.Slot)
		return n, true
	}
	f.isAnswer, f.to, f.token = true, replyKey{id: r.ID}, r.Token
	f.forOne = r.Op == wire3.ReplyAcquired || r.Op == wire3.ReplyReleased
	f.forSet = r.Op == wire3.ReplyAcquiredSet || r.Op == wire3.ReplyReleasedSet
	switch r.Op {
	case wire3.ReplyAcquired, wire3.ReplyAcquiredSet:
		f.op = proto.ReplyAcquired
	case wire3.ReplyReleased, wire3.ReplyReleasedSet:
		f.op = proto.ReplyReleased
	case wire3.ReplyNotHeld:
		f.op = proto.ReplyNotHeld
	case wire3.ReplyTimedOut:
		f.op = proto.ReplyTimedOut
	case wire3.ReplyBusy:
		f.op = proto.ReplyBusy
	case wire3.ReplyMoved:
		addr := c.addr(r.Slot)
		f.rejected = movedError{addr: addr, known: addr != ""}
	case wire3.ReplyIndeterminate:
		f.rejected = errIndeterminate
	case wire3.ReplyError:
		c.decodeError(r.Code, f)
	}
	return n, true
}

// addr is the address of the member with a slot, or nothing.
func (c *wire3Codec) addr(slot uint8) string {
	if int(slot) >= len(c.addrs) {
		return ""
	}
	return c.addrs[slot]
}

func (*wire3Codec) decodeError(code wire3.Code, f *serverFrame) {
	switch code {
	case wire3.GroupMismatch: // the token holds other keys
		f.op = proto.ReplyNotHeld
	case wire3.NotActive:
		f.rejected = errNotActive
	case wire3.NoLeader:
		f.rejected = ErrNoLeader
	default:
		f.rejected = fmt.Errorf("%w: server reported error code %d", ErrProtocol, code)
	}
}

var errIndeterminate = errors.New("server reports an indeterminate outcome")
