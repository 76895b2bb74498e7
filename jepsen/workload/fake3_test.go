package workload

import (
	"context"
	"encoding/hex"
	"errors"
	"io"
	"net"

	"ticketing/lock"
	"ticketing/proto/wire3"
)

// The fake's side of wire 3, where an acquire's owner is its request number.

func (f *fake) DialWire3(ctx context.Context, n int) (net.Conn, error) {
	var d net.Dialer
	return d.DialContext(ctx, "tcp", f.nodes3[n-1].Addr().String())
}

// fakeFingerprint is any.
var fakeFingerprint = wire3.Fingerprint{1, 2, 3}

func (f *fake) fingerprint() string { return hex.EncodeToString(fakeFingerprint[:]) }

func (f *fake) talk3(c *fakeConn) error {
	hello := wire3.Hello{Mode: wire3.Cluster, Slot: uint8(c.node - 1)}
	if _, err := c.nc.Write(wire3.AppendHello(nil, &hello)); err != nil {
		return err
	}
	digest := make([]byte, wire3.DigestBytes)
	if _, err := io.ReadFull(c.nc, digest); err != nil {
		return err
	}
	if !wire3.CheckDigest(nil, &fakeFingerprint, &hello, digest) {
		return errors.New("wrong digest")
	}
	if _, err := c.nc.Write([]byte{wire3.Accepted}); err != nil {
		return err
	}
	return c.hear(func(in []byte) (taken int, err error) {
		var r wire3.Request
		taken, code, ok := wire3.ParseRequest(in, &r)
		if !ok || code != 0 {
			f.t.Errorf("a client sends a frame that is refused with %d: %q", code, in)
			return 0, errors.New("bad frame")
		}
		if taken > 0 {
			f.request3(c, &r)
		}
		return taken, nil
	})
}

func (f *fake) request3(c *fakeConn, r *wire3.Request) {
	f.mu.Lock()
	defer f.mu.Unlock()
	if c.node != f.leader {
		f.reply(c, wire3.AppendMoved(nil, r.ID, uint8(f.leader-1)))
		return
	}
	c.inflight++
	if r.Op == wire3.OpRelease || r.Op == wire3.OpReleaseSet {
		f.table.Apply(f.now(), lock.AppendReleaseSet(nil, c.id, r.ID, r.Token, r.Keys), f)
		return
	}
	f.asks(c, r.ID, r.Keys[0])
	f.table.Apply(f.now(), lock.AppendAcquireSet(nil, c.id, r.ID, uint32(r.Wait)*1000, uint16(r.Lease), r.Keys), f)
}

// answer3 encodes an outcome in wire 3.
func answer3(o *lock.Outcome, token, id uint64) []byte {
	set := o.Keys > 1
	switch {
	case o.Result == lock.Granted && set:
		return wire3.AppendAcquiredSet(nil, id, token)
	case o.Result == lock.Granted:
		return wire3.AppendAcquired(nil, id, token)
	case o.Result == lock.TimedOut:
		return wire3.AppendTimedOut(nil, id)
	case o.Result == lock.Busy:
		return wire3.AppendBusy(nil, id)
	case o.Result == lock.Released && set:
		return wire3.AppendReleasedSet(nil, id)
	case o.Result == lock.Released:
		return wire3.AppendReleased(nil, id)
	case o.Result == lock.Mismatch:
		return wire3.AppendError(nil, id, wire3.GroupMismatch)
	}
	return wire3.AppendNotHeld(nil, id)
}
