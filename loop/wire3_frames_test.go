package loop

import (
	"bytes"
	"fmt"
	"io"
	"math/rand/v2"
	"strings"
	"testing"

	"ticketing/proto/wire3"
	"ticketing/test/kit/need"
	"ticketing/test/kit/require"
)

// script3 is requests of all kinds in wire 3, well and badly formed.
func script3(n int) (b []byte) {
	for i := range n {
		id := uint64(i + 1)
		key := fmt.Appendf(nil, "key-%d", i)
		switch i % 8 {
		case 0, 1:
			b = wire3.AppendAcquire(b, id, 0, 10, key)
		case 2:
			b = wire3.AppendRelease(b, id, 0x0a0a0a0a0a0a0a0a, key)
		case 3:
			b = append(b, acquire3(id, "a", "b", strings.Repeat("k", 128))...)
		case 4:
			b = wire3.AppendReleaseSet(b, id, 9, [][]byte{[]byte("a"), key})
		case 5:
			b = wire3.AppendAcquire(b, id, 0, 0, key) // bad lease
		case 6:
			b = wire3.AppendAcquireSet(b, id, 0, 1, [][]byte{[]byte("b"), []byte("a")}) // unsorted
		case 7:
			b = wire3.AppendRelease(b, id, 0, key) // bad token
		}
	}
	return b
}

// answersTo3 is answersTo in wire 3: what is refused overtakes what is written.
func answersTo3(t *testing.T, b []byte, cuts ...int) string {
	t.Helper()
	ts := start(t, withWire3)
	c := ts.connect3(t)
	const last = 1 << 40
	b = append(bytes.Clone(b), acquire3(last, "the-end")...)
	go func() {
		from := 0
		for _, cut := range append(cuts, len(b)) {
			if _, err := c.Write(b[from:cut]); err != nil {
				return
			}
			from = cut
		}
	}()
	var said, refusals strings.Builder
	for {
		r, err := c.ReadReply()
		if err != nil {
			t.Fatalf("after %d bytes: %v", said.Len(), err)
		}
		switch {
		case r.Op == wire3.ReplyError:
			fmt.Fprintf(&refusals, "%+v\n", r)
		case r.ID == last:
			return said.String() + refusals.String()
		default:
			fmt.Fprintf(&said, "%+v\n", r)
		}
	}
}

func TestAnswersOnWire3DoNotDependOnSegments(t *testing.T) {
	need.Slow(t)
	b := script3(400)
	want := answersTo3(t, b)
	if got := strings.Count(want, "\n"); got != 400 {
		t.Fatalf("%d answers to 400 requests", got)
	}
	seed := need.Seed(t)
	rng := rand.New(rand.NewPCG(seed, 0))
	for range 10 {
		var cuts []int
		for at := 0; ; {
			if at += 1 + rng.IntN(700); at >= len(b) {
				break
			}
			cuts = append(cuts, at)
		}
		if got := answersTo3(t, b, cuts...); got != want {
			t.Fatalf("the answers differ (seed %d)", seed)
		}
	}
	short := script3(8)
	want = answersTo3(t, short)
	for cut := range len(short) {
		if got := answersTo3(t, short, cut); got != want {
			t.Fatalf("the answers differ when cut at %d", cut)
		}
	}
}

// A bad request with a number gets an error, and the stream stays in sync.
func TestBadRequestsOnWire3HaveCodes(t *testing.T) {
	manyKeys := make([][]byte, 17)
	for i := range manyKeys {
		manyKeys[i] = []byte{'a' + byte(i)}
	}
	set := func(keys ...string) []byte { return acquire3(1, keys...) }
	tooMany := append([]byte{'S', 0, 0}, acquire3(1, "a", "b")[3:13]...)
	tooMany = append(tooMany, 17)
	for _, key := range manyKeys {
		tooMany = append(append(tooMany, 1), key...)
	}
	tooMany[2] = byte(len(tooMany) - 3)
	for name, tc := range map[string]struct {
		frame []byte
		code  wire3.Code
	}{
		"a space in a key":    {wire3.AppendAcquire(nil, 1, 0, 1, []byte("a key")), wire3.BadKey},
		"no key":              {wire3.AppendAcquire(nil, 1, 0, 1, nil), wire3.BadKey},
		"a bad key of a set":  {set("a b", "c"), wire3.BadKey},
		"lease 0":             {wire3.AppendAcquire(nil, 1, 0, 0, []byte("k")), wire3.BadLease},
		"lease 251":           {wire3.AppendAcquire(nil, 1, 0, 251, []byte("k")), wire3.BadLease},
		"token 0":             {wire3.AppendRelease(nil, 1, 0, []byte("k")), wire3.BadToken},
		"unsorted":            {set("b", "a"), wire3.BadKeySet},
		"one twice":           {set("a", "a"), wire3.BadKeySet},
		"a set of one":        {append([]byte{'S', 0, 13, 0, 0, 0, 0, 0, 0, 0, 1, 1, 1, 1}, 1, 'k'), wire3.BadKeySet},
		"a set of none":       {[]byte{'S', 0, 11, 0, 0, 0, 0, 0, 0, 0, 1, 1, 1, 0}, wire3.BadKeySet},
		"a set of seventeen":  {tooMany, wire3.BadKeySet},
		"a byte behind a set": {append([]byte{'S', 0, 16, 0, 0, 0, 0, 0, 0, 0, 1, 1, 1, 2}, 1, 'a', 1, 'b', 'c'), wire3.BadKeySet},
	} {
		t.Run(name, func(t *testing.T) {
			ts := start(t, withWire3)
			c := ts.connect3(t)
			c.write(tc.frame)
			if got := c.next(); got.Op != wire3.ReplyError || got.ID != 1 || got.Code != tc.code {
				t.Fatalf("got %+v, want code %d", got, tc.code)
			}
			c.mustAcquire3(1, "k")
			c.mustAcquire3(2, "k", "l")
		})
	}
}

// A malformed stream is closed silently once earlier requests are answered. Other clients
// are unaffected.
func TestABrokenStreamOnWire3IsClosed(t *testing.T) {
	for name, garbage := range map[string]string{
		"unknown opcode":     "Z",
		"http":               "GET / HTTP/1.1\r\n\r\n",
		"length 0":           "A\x00\x00",
		"one too few":        "A\x00\x09",
		"one too many":       "A\x00\x8b",
		"a set one too long": "G\x08\x22",
		"length 65535":       "S\xff\xff",
		"id 0":               "R\x00\x11\x00\x00\x00\x00\x00\x00\x00\x00",
		"a keep-alive":       "\n",
		"wire 2":             string(acquire(1, "k")),
	} {
		t.Run(name, func(t *testing.T) {
			store := &fakeStore{hold: make(chan struct{})}
			ts := start(t, func(cfg *Config) { withWire3(cfg); cfg.Store = store })
			t.Cleanup(store.release)
			other, c := ts.connect3(t), ts.connect3(t)
			b := append(acquire3(1, "before"), garbage...)
			go c.Write(append(b, acquire3(2, "behind")...)) // it may be cut off in the middle
			require.Eventually(t, "it is noticed", func() bool { return ts.metric("ticketd_bad_frames_total") == "1" })
			store.release()
			if got := c.next(); got.ID != 1 || got.Op != wire3.ReplyAcquired {
				t.Fatalf("got %+v", got)
			}
			if got, _ := io.ReadAll(c.In); len(got) > 0 {
				t.Fatalf("got %q", got)
			}
			c.Close()
			other.mustAcquire3(1, "other")
			if got := ts.fake.keys(); len(got) != 2 {
				t.Fatalf("requests taken in: %q", got)
			}
		})
	}
}
