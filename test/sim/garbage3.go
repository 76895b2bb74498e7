package sim

import (
	"strings"

	"ticketing/proto/wire3"
)

// sendGarbage3 is sendGarbage on wire 3.
func (c *client) sendGarbage3(s *session) bool {
	r := c.w.wire3Rand
	s.lastID++
	if c.w.faulty && r.chance(0.1) {
		s.send([]byte(brokenFrames3[r.IntN(len(brokenFrames3))]))
		s.up = false
		c.disconnected(s)
		c.w.after(linger+r.around(10*millisecond), func() { c.redial(s, c.target) })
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
func badFrame3(r stream, id uint64) ([]byte, wire3.Code) {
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
