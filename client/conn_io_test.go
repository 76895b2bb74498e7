package client

import (
	"bufio"
	"context"
	"math"
	"net"
	"strings"
	"testing"
	"time"

	"ticketing/proto"
)

// socketPair returns both ends of a TCP connection on loopback, and a Client that uses the first.
// gap replaces loneGap.
func socketPair(t *testing.T, gap time.Duration) (c *Client, cn *conn, far net.Conn) {
	listener, err := net.Listen("tcp", "127.0.0.1:0")
	if err != nil {
		t.Fatal(err)
	}
	defer listener.Close()
	near, err := net.Dial("tcp", listener.Addr().String())
	if err == nil {
		far, err = listener.Accept()
	}
	if err == nil {
		c, err = New([]string{"a:1"})
	}
	if err != nil {
		t.Fatal(err)
	}
	t.Cleanup(func() { far.Close(); c.Close() })
	e := &endpoint{server: c.main.servers[0], dials: []*attempt{{done: make(chan struct{})}}}
	cn = newConn(c.main, e, near, &wire2Codec{offered: &inspectingFeatures})
	cn.loneGap = gap
	c.main.finishDial(e, e.dials[0], cn, nil)
	return c, cn, far
}

// grantAllButHeld is a server that allocates nothing. It leaves each acquire of the key "held"
// unanswered, and reports it.
func grantAllButHeld(far net.Conn) (waiting <-chan struct{}) {
	held := make(chan struct{}, 1)
	go func() {
		in, out := make([]byte, 4096), make([]byte, 0, 512)
		var r proto.Request
		for size, err := far.Read(in); err == nil; size, err = far.Read(in) {
			for b, n := in[:size], 1; n > 0; b = b[n:] {
				switch n, _ = proto.ParseDetailedRequest(b, &r); {
				case n == 0:
				case r.Op == opX && string(r.Key) == "held":
					held <- struct{}{}
				case r.Op == opX:
					far.Write(proto.AppendAcquired(out, 5, r.Owner, r.Key))
				case r.Op == proto.OpWithdraw:
					far.Write(proto.AppendWithdrawn(out, r.Owner, r.Key))
				case r.Op == proto.OpRelease:
					far.Write(proto.AppendReleased(out, r.Token, r.Key))
				}
			}
		}
	}()
	return held
}

var longestKey = strings.Repeat("k", proto.KeyMaxBytes)

func makePair(ctx context.Context, t *testing.T, c *Client) {
	lock, err := c.TryAcquire(ctx, longestKey)
	if err == nil {
		err = lock.Release(ctx)
	}
	if err != nil {
		t.Fatal("the pair failed: ", err)
	}
}

func TestAPairAllocatesNextToNothing(t *testing.T) {
	const lockAndKeys, afterFunc = 2, 2
	for name, tc := range map[string]struct {
		ctx  context.Context
		gap  time.Duration
		want float64
	}{
		"the reader reads":                  {t.Context(), 0, lockAndKeys},
		"the caller reads":                  {context.Background(), time.Hour, lockAndKeys},
		"the caller reads, and may give up": {t.Context(), time.Hour, lockAndKeys + 2*afterFunc},
	} {
		c, _, far := socketPair(t, tc.gap)
		grantAllButHeld(far)
		// The least of many counts, because a sync.Pool drops calls now and then, and often under the race detector.
		got := math.Inf(1)
		for i := range 100 {
			if n := testing.AllocsPerRun(1, func() { makePair(tc.ctx, t, c) }); i > loneStreak {
				got = min(got, n)
			}
		}
		if got > tc.want {
			t.Errorf("%s: %v allocations, want %v", name, got, tc.want)
		}
	}
}

// A lone caller writes for itself, and must not block or tear a frame when the socket is full.
func TestTheWriterTakesOverWhatTheSocketRefuses(t *testing.T) {
	_, cn, far := socketPair(t, loneGap)
	const lines = 400
	line := strings.Repeat("x", 64<<10) + "\n"
	for i := range lines {
		cn.mu.Lock()
		cn.out = append(append(cn.out, byte('a'+i%26)), line...)
		cn.flush(true)
	}
	in := bufio.NewReader(far)
	for i := range lines {
		if got, err := in.ReadString('\n'); got != string(rune('a'+i%26))+line {
			t.Fatalf("line %d has %d bytes, error %v", i, len(got), err)
		}
	}
}
