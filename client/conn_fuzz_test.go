package client

import (
	"context"
	"net"
	"strings"
	"testing"
	"time"

	"ticketing/proto"
	"ticketing/proto/wire3"
)

// FuzzServerBytes feeds arbitrary bytes to a client with a pending acquire, renewal and
// release: nothing panics, and every call ends.
func FuzzServerBytes(f *testing.F) {
	key := []byte("k")
	for _, frames := range [][]byte{
		proto.AppendAcquired(nil, 1, 7, key), proto.AppendTimedOut(nil, 7, key), proto.AppendBusy(nil, 7, key),
		proto.AppendKept(proto.AppendReleased(nil, 1, key), 1, key), proto.AppendNotHeld(proto.AppendKept(nil, 1, key), 1, key),
		proto.AppendWithdrawn(proto.AppendAcquiredPlace(nil, 1, 7, key, 2), 7, key),
		proto.AppendRefused(nil, 7, key, &proto.Refusal{Obstacle: proto.ObstacleHeld, Holders: 1, Note: key}),
		proto.AppendInspected(nil, 5, key, &proto.Inspection{Refusal: proto.Refusal{Obstacle: proto.ObstacleHeld, Holders: 1}, Waiters: 2}),
		proto.AppendReceipt(nil, 1, 6, &proto.Receipt{Keys: []byte("a k")}), proto.AppendReceipt(nil, 1, 8, &proto.Receipt{Keys: key}),
		proto.AppendMoved(nil, "b:1"), proto.AppendLeader(nil, "b:1"), proto.AppendError(nil, proto.NoLeader), []byte("\n\n"), []byte("?"),
	} {
		f.Add(frames)
	}
	f.Fuzz(func(t *testing.T, input []byte) {
		near, far := pipe()
		defer far.Close()
		cl, err := New([]string{"a:1", "b:1"})
		if err != nil {
			t.Fatal(err)
		}
		c, keys := newConn(cl.main, &endpoint{server: &server{}}, near, &wire2Codec{offered: &jobFeatures}), []string{"k"}
		calls := []*call{
			c.send(request{op: proto.OpAcquire, id: 7, keys: keys}), c.send(request{op: proto.OpWithdraw, id: 7, keys: keys}),
			c.send(request{op: proto.OpKeep, id: 1, keys: keys}), c.send(request{op: proto.OpRelease, id: 1, keys: keys}),
			c.send(request{op: proto.OpInspect, keys: keys}),
			c.send(request{op: proto.OpFindHolder, keys: keys, holderID: "job"}),
			c.send(request{op: proto.OpAcquire, id: 8, keys: []string{"j", "k"}, take: 1}),
		}
		feedAndClose(t, c, far, calls, input)
	})
}

// FuzzServerBytesOnWire3 is the same in wire 3.
func FuzzServerBytesOnWire3(f *testing.F) {
	for _, frames := range [][]byte{
		wire3.AppendReleasedSet(wire3.AppendAcquiredSet(nil, 1, 7), 3), wire3.AppendReleased(wire3.AppendAcquired(nil, 2, 7), 4),
		wire3.AppendTimedOut(wire3.AppendBusy(nil, 1), 2), wire3.AppendNotHeld(nil, 3), wire3.AppendMoved(nil, 1, 1),
		wire3.AppendMoved(nil, 1, wire3.NoSlot), wire3.AppendIndeterminate(nil, 4), wire3.AppendError(nil, 3, wire3.GroupMismatch),
		wire3.AppendError(nil, 1, wire3.NoLeader), wire3.AppendLeader(nil, 1), wire3.AppendAcquired(nil, 1, 7), []byte("\n"),
	} {
		f.Add(frames)
	}
	f.Fuzz(func(t *testing.T, input []byte) {
		near, far := pipe()
		defer far.Close()
		outer, err := New([]string{"a:1"}, WithWire3([]string{"a:1", "b:1"}, strings.Repeat("ab", 32)))
		if err != nil {
			t.Fatal(err)
		}
		c, keys := newConn(outer.sets, &endpoint{server: &server{}}, near, &wire3Codec{addrs: outer.sets.addresses()}), []string{"a", "b"}
		calls := []*call{
			c.send(request{op: proto.OpAcquire, keys: keys}), c.send(request{op: proto.OpAcquire, keys: keys[:1]}),
			c.send(request{op: proto.OpRelease, id: 1, keys: keys}), c.send(request{op: proto.OpRelease, id: 1, keys: keys[:1]}),
		}
		feedAndClose(t, c, far, calls, input)
	})
}

// feedAndClose passes a server's bytes to c, closes it, and checks that all calls end.
func feedAndClose(t *testing.T, c *conn, far net.Conn, calls []*call, input []byte) {
	go c.read()
	far.SetWriteDeadline(time.Now().Add(time.Second)) // the client may have had enough
	far.Write(input)
	far.Close()
	ctx, cancel := context.WithTimeout(context.Background(), 10*time.Second)
	defer cancel()
	for _, cl := range calls {
		if !c.pool.client.await(ctx, cl, cl.sentAt+forever, false) {
			t.Fatalf("request %q has not ended", cl.request.op)
		}
		if h := (serverFrame{answer: cl.answer}); cl.err == nil && !h.answers(&cl.request) {
			t.Errorf("request %q was answered by %q", cl.request.op, cl.answer.op)
		}
	}
	<-c.ended
}
