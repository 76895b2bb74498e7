package benchmarks

import (
	"bytes"
	"slices"
	"testing"

	"golang.org/x/net/http2"
	"google.golang.org/protobuf/encoding/protowire"
)

// FuzzRedisReply: no part of a reply passes for a whole one, and an error of Redis never counts as a grant.
func FuzzRedisReply(f *testing.F) {
	for _, text := range []string{"+OK\r\n:1\r\n", "$-1\r\n", ":0\r\n", "-NOSCRIPT No matching script.\r\n"} {
		f.Add([]byte(text))
	}
	parse := func(b []byte) (reply, int, error) {
		c := &conn{order: newRing[uint16](1)}
		c.order.push(3)
		return new(redisDriver).parse(b, c)
	}
	f.Fuzz(func(t *testing.T, b []byte) {
		r, n, err := parse(b)
		if err != nil || n == 0 {
			return
		}
		if r.slot != 3 || (r.status == granted) != bytes.HasPrefix(b, []byte("+OK")) {
			t.Errorf("%q is read as %+v", b, r)
		}
		for cut := range n {
			if _, m, err := parse(b[:cut]); m != 0 || err != nil {
				t.Errorf("%q gives %d, %v", b[:cut], m, err)
			}
		}
	})
}

// FuzzEtcdFrames: the replies are the same however the bytes are split, and each is for a slot that
// has asked.
func FuzzEtcdFrames(f *testing.F) {
	f.Add(frames(func(w *http2.Framer) {
		w.WriteSettings()
		w.WritePing(false, [8]byte{1})
		writeResponse(w, 3, appendNumber(nil, 2, 1))
		w.WriteWindowUpdate(0, 100)
		writeResponse(w, 1, nil)
		writeHeaders(w, 5, true)
	}), uint8(0))
	read := func(stream []byte, piece int) (replies []reply, failed bool) {
		c := etcdConn(2)
		var in []byte
		for part := range slices.Chunk(stream, piece) {
			for in = append(in, part...); ; {
				r, n, err := c.w.driver.parse(in, c)
				if err != nil {
					return replies, true
				}
				if n == 0 {
					break
				}
				if in = in[n:]; r != (reply{}) {
					replies = append(replies, r)
				}
			}
		}
		return replies, false
	}
	f.Fuzz(func(t *testing.T, stream []byte, piece uint8) {
		whole, failed := read(stream, len(stream)+1)
		if cut, cutFailed := read(stream, int(piece)+1); !slices.Equal(cut, whole) || cutFailed != failed {
			t.Errorf("whole: %+v, %v; cut: %+v, %v", whole, failed, cut, cutFailed)
		}
		for _, r := range whole {
			if r.slot < 0 || r.slot > 1 || r.status != granted && r.status != held {
				t.Errorf("an acquire is answered with %+v", r)
			}
		}
	})
}

// FuzzEtcdField: a number that is found in a message is one that the message has.
func FuzzEtcdField(f *testing.F) {
	f.Add(appendNumber(appendBytes(nil, 1, appendNumber(nil, 2, 7)), 2, 1))
	f.Add(appendBytes(nil, 2, []byte{0})) // its length is no number
	f.Add([]byte{0x90, 0x00, 0x01})       // a tag that is longer than it need be
	f.Fuzz(func(t *testing.T, message []byte) {
		const field = 2
		var want uint64
		for rest := message; ; {
			number, kind, n := protowire.ConsumeField(rest)
			if n < 0 {
				break
			}
			if number == field && kind == protowire.VarintType {
				_, _, tag := protowire.ConsumeTag(rest)
				want, _ = protowire.ConsumeVarint(rest[tag:])
				break
			}
			rest = rest[n:]
		}
		if got := numberField(message, field); got != want {
			t.Errorf("%x: got %d, want %d", message, got, want)
		}
	})
}
