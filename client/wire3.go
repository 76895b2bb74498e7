package client

import (
	"encoding/hex"
	"errors"
	"fmt"
	"net"
	"slices"

	"ticketing/proto"
	"ticketing/proto/wire3"
)

// wire3Speech is the wire for sets of keys.
type wire3Speech struct {
	addrs       []string // in the order of the members
	mode        wire3.Mode
	fingerprint wire3.Fingerprint
}

// parseFingerprint reads what a server shows; nothing is a server alone.
func parseFingerprint(text string) (mode wire3.Mode, f wire3.Fingerprint, err error) {
	if text == "" {
		return wire3.Single, wire3.SingleFingerprint(), nil
	}
	b, err := hex.DecodeString(text)
	if err != nil || len(b) != len(f) {
		return 0, f, fmt.Errorf("%w: fingerprint %q must be %d hexadecimal digits", ErrArgument, text, 2*len(f))
	}
	if f = wire3.Fingerprint(b); f == wire3.SingleFingerprint() {
		return wire3.Single, f, nil
	}
	return wire3.Cluster, f, nil
}

func (*wire3Speech) keepsAlive() bool { return false }

func (*wire3Speech) maxWait() uint16 { return 1<<8 - 1 }

func (s *wire3Speech) handshake(nc net.Conn, addr string, secret []byte) error {
	return HandshakeWire3(nc, secret, &s.fingerprint, func(h *wire3.Hello) error { return s.expected(h, addr) })
}

// expected wants the server that was meant.
func (s *wire3Speech) expected(h *wire3.Hello, addr string) error {
	place := slices.Index(s.addrs, addr)
	switch {
	case h.Mode != s.mode && s.mode == wire3.Single:
		return fmt.Errorf("%w: %s belongs to a cluster: its fingerprint is required", ErrProtocol, addr)
	case h.Mode != s.mode:
		return fmt.Errorf("%w: %s is a standalone server, but a cluster fingerprint was given", ErrProtocol, addr)
	case s.mode == wire3.Cluster && int(h.Slot) != place:
		return fmt.Errorf("%w: %s is node %d but is listed at position %d: list the addresses in the order of the node numbers",
			ErrProtocol, addr, h.Slot+1, place+1)
	}
	return nil
}

func (*wire3Speech) append(b []byte, cl *call) ([]byte, match) {
	r := &cl.request
	var keys [][]byte
	for _, key := range r.Keys {
		keys = append(keys, []byte(key))
	}
	switch {
	case r.Op == proto.OpAcquire && len(keys) > 1:
		b = wire3.AppendAcquireSet(b, cl.number, uint8(r.Wait), uint8(r.Lease), keys)
	case r.Op == proto.OpAcquire:
		b = wire3.AppendAcquire(b, cl.number, uint8(r.Wait), uint8(r.Lease), keys[0])
	case r.Op == proto.OpRelease && len(keys) > 1:
		b = wire3.AppendReleaseSet(b, cl.number, r.Token, keys)
	case r.Op == proto.OpRelease:
		b = wire3.AppendRelease(b, cl.number, r.Token, keys[0])
	default:
		panic(fmt.Sprintf("BUG: request with opcode %q", r.Op))
	}
	return b, match{id: cl.number}
}

func (s *wire3Speech) next(b []byte, h *heard) (n int, ok bool) {
	var r wire3.Reply
	n, ok = wire3.ParseReply(b, &r)
	if n == 0 || !ok {
		return n, ok
	}
	if r.Op == wire3.ReplyLeader {
		h.leader = s.addr(r.Slot)
		return n, true
	}
	*h = heard{isAnswer: true, match: match{id: r.ID}, token: r.Token, mayBe: true}
	switch r.Op {
	case wire3.ReplyAcquired, wire3.ReplyAcquiredSet:
		h.op, h.set, h.mayBe = proto.ReplyAcquired, r.Op == wire3.ReplyAcquiredSet, false
	case wire3.ReplyReleased, wire3.ReplyReleasedSet:
		h.op, h.set, h.mayBe = proto.ReplyReleased, r.Op == wire3.ReplyReleasedSet, false
	case wire3.ReplyNotHeld:
		h.op = proto.ReplyNotHeld
	case wire3.ReplyTimedOut:
		h.op = proto.ReplyTimedOut
	case wire3.ReplyBusy:
		h.op = proto.ReplyBusy
	case wire3.ReplyMoved:
		addr := s.addr(r.Slot)
		h.refused = movedError{addr: addr, known: addr != ""}
	case wire3.ReplyIndeterminate:
		h.refused, h.open = errIndeterminate, true
	case wire3.ReplyError:
		s.refusal(r.Code, h)
	}
	return n, true
}

// addr is the address of the member with a slot, or nothing.
func (s *wire3Speech) addr(slot uint8) string {
	if int(slot) >= len(s.addrs) {
		return ""
	}
	return s.addrs[slot]
}

func (*wire3Speech) refusal(code wire3.Code, h *heard) {
	switch code {
	case wire3.GroupMismatch: // the token holds, and not just these keys
		h.op = proto.ReplyNotHeld
	case wire3.NotActive:
		h.refused = errNotActive
	case wire3.NoLeader:
		h.refused = ErrNoLeader
	default:
		h.refused = fmt.Errorf("%w: server reported error code %d", ErrProtocol, code)
	}
}

var errIndeterminate = errors.New("server reports an indeterminate outcome")
