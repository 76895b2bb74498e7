package sim

import (
	"strings"

	"ticketing/proto"
	"ticketing/proto/wire3"
)

// sendMalformed sends a frame that must be refused. It returns false if it was one
// after which the connection is of no more use.
func (c *client) sendMalformed(s *session) bool {
	if s.wire3 {
		return c.sendMalformed3(s)
	}
	r := c.sim.clientRand
	if c.sim.faulty && r.chance(0.1) {
		s.refusals = append(s.refusals, proto.BadFrame)
		s.send([]byte(brokenFrames[r.IntN(len(brokenFrames))]))
		s.up = false
		c.disconnected(s)
		c.sim.after(linger+r.around(10*millisecond), func() { c.redial(s, c.target) })
		return false
	}
	frame, reason := badFrame(r)
	s.refusals = append(s.refusals, reason)
	s.send(frame)
	return true
}

// brokenFrames can't be told apart from what comes behind them.
var brokenFrames = []string{
	"X\n", "GET / HTTP/1.1\r\n", "\x00\n", "A" + strings.Repeat("k", 300),
}

var badKeys = []string{
	"", "a key", " ", "key\r", "\xff\xfe", strings.Repeat("k", 129), strings.Repeat("k", 170),
}

// badFrame draws a frame that is wrong in a stream that stays in step.
func badFrame(r rng) ([]byte, proto.Reason) {
	key, lease, reason := []byte("key-0"), uint16(0), proto.BadLease
	if r.chance(0.7) {
		key, lease, reason = []byte(badKeys[r.IntN(len(badKeys))]), uint16(r.IntN(2)), proto.BadKey
	}
	switch {
	case reason == proto.BadKey && r.chance(0.3):
		return proto.AppendRelease(nil, r.Uint64(), key), reason
	case r.chance(0.5):
		return proto.AppendKeep(nil, r.Uint64(), lease, key), reason
	}
	return proto.AppendAcquire(nil, uint16(r.IntN(1<<16)), lease, r.Uint64(), key), reason
}

// sendMalformed3 is sendMalformed in wire 3.
func (c *client) sendMalformed3(s *session) bool {
	r := c.sim.wire3Rand
	s.lastID++
	if c.sim.faulty && r.chance(0.1) {
		s.send([]byte(brokenFrames3[r.IntN(len(brokenFrames3))]))
		s.up = false
		c.disconnected(s)
		c.sim.after(linger+r.around(10*millisecond), func() { c.redial(s, c.target) })
		return false
	}
	frame, code := badFrame3(r, s.lastID)
	s.refused[s.lastID] = code
	s.send(frame)
	return true
}

// brokenFrames3 can't be told apart from what comes behind them.
var brokenFrames3 = []string{
	"X", "\n", "GET / HTTP/1.1\r\n", "A\x00\x09", "A\x00\x8b", "S\xff\xff", "R\x00\x11" + strings.Repeat("\x00", 17),
}

// badFrame3 draws a frame that is wrong in a stream that stays in step.
func badFrame3(r rng, id uint64) ([]byte, wire3.Code) {
	key := []byte("key-0")
	switch r.IntN(5) {
	case 0:
		return wire3.AppendAcquire(nil, id, uint8(r.IntN(256)), 1, []byte(badKeys[r.IntN(4)])), wire3.BadKey
	case 1:
		return wire3.AppendAcquire(nil, id, 0, uint8(r.IntN(2))*251, key), wire3.BadLease
	case 2:
		return wire3.AppendAcquireSet(nil, id, 5, 5, [][]byte{key, []byte("a")}), wire3.BadKeySet
	case 3:
		return wire3.AppendReleaseSet(nil, id, 7, [][]byte{key, key}), wire3.BadKeySet
	}
	return wire3.AppendRelease(nil, id, 0, key), wire3.BadToken
}
