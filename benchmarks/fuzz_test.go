package benchmarks

import (
	"bytes"
	"testing"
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
