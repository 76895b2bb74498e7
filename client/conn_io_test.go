package client

import (
	"bufio"
	"context"
	"net"
	"strings"
	"testing"

	"ticketing/proto"
)

// socketPair returns both ends of a TCP connection on loopback, and a Client that uses the first.
func socketPair(t *testing.T) (c *Client, cn *conn, far net.Conn) {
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
	n := c.main.nodes["a:1"]
	cn, n.attempt = newConn(c.main, n, near, &wire2Codec{offered: &detailedFeatures}), &attempt{done: make(chan struct{})}
	c.main.finishDial(n, cn, nil)
	return c, cn, far
}

func TestAPairAllocatesNextToNothing(t *testing.T) {
	c, _, far := socketPair(t)
	go func() { // a server that allocates nothing
		in, out := make([]byte, 512), make([]byte, 0, 512)
		var r proto.Request
		for n, err := far.Read(in); err == nil; n, err = far.Read(in) {
			if proto.ParseDetailedRequest(in[:n], &r); r.Op == opX {
				far.Write(proto.AppendAcquired(out, 5, r.Owner, r.Key))
			} else if r.Op != 0 {
				far.Write(proto.AppendReleased(out, 5, r.Key))
			}
		}
	}()
	ctx, cancel := context.WithCancel(t.Context())
	defer cancel()
	key := strings.Repeat("k", proto.KeyMaxBytes)
	got := testing.AllocsPerRun(100, func() {
		lock, err := c.TryAcquire(ctx, key)
		if err != nil || lock.Release(ctx) != nil {
			t.Fatal("the pair failed: ", err)
		}
	})
	// The Lock, its keys and the options. The race detector makes sync.Pool drop some calls.
	if got > 3+1 {
		t.Errorf("%v allocations", got)
	}
}

// A lone caller writes for itself, and must not block or tear a frame when the socket is full.
func TestTheWriterTakesOverWhatTheSocketRefuses(t *testing.T) {
	_, cn, far := socketPair(t)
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
