package benchmarks

import (
	"errors"
	"fmt"
	"net"

	"ticketing/client"
	"ticketing/proto/wire3"
)

// wire3Driver speaks wire 3 to a standalone server. A request id is
// one above its slot: a pair has one request open at a time.
type wire3Driver struct {
	wait, lease uint8 // seconds
	set         int   // keys of each pair; 1 is no set
}

// open does the handshake and allocates the keys of a set.
func (d *wire3Driver) open(nc net.Conn, c *conn) error {
	fingerprint := wire3.SingleFingerprint()
	if err := client.HandshakeWire3(nc, c.w.cfg.Secret, &fingerprint, requireStandalone); err != nil {
		return err
	}
	for i := range d.set {
		c.set = append(c.set, append(make([]byte, c.w.cfg.keyLength()), 'a'+byte(i)))
	}
	return nil
}

func requireStandalone(h *wire3.Hello) error {
	if h.Mode != wire3.Single {
		return errors.New("--wire 3 requires a standalone server, but this is a cluster member")
	}
	return nil
}

// keys are those of the pair in a slot, good until the next call.
func (d *wire3Driver) keys(c *conn, slot int) [][]byte {
	for _, key := range c.set {
		copy(key, c.pairs[slot].key)
	}
	return c.set
}

func (d *wire3Driver) acquire(b []byte, c *conn, slot int) []byte {
	if d.set > 1 {
		return wire3.AppendAcquireSet(b, uint64(slot+1), d.wait, d.lease, d.keys(c, slot))
	}
	return wire3.AppendAcquire(b, uint64(slot+1), d.wait, d.lease, c.pairs[slot].key)
}

func (d *wire3Driver) release(b []byte, c *conn, slot int) []byte {
	p := &c.pairs[slot]
	if d.set > 1 {
		return wire3.AppendReleaseSet(b, uint64(slot+1), p.token, d.keys(c, slot))
	}
	return wire3.AppendRelease(b, uint64(slot+1), p.token, p.key)
}

func (d *wire3Driver) parse(b []byte, c *conn) (reply, int, error) {
	var r wire3.Reply
	n, ok := wire3.ParseReply(b, &r)
	switch {
	case !ok:
		return reply{}, 0, fmt.Errorf("not a reply: %q", b[:min(len(b), wire3.ReplyMaxBytes)])
	case n == 0:
		return reply{}, 0, nil
	case r.ID > uint64(len(c.pairs)):
		return reply{}, 0, fmt.Errorf("%w: id %d", errStray, r.ID)
	}
	v := wire3Statuses[r.Op]
	if v == 0 {
		return reply{}, 0, fmt.Errorf("unexpected reply from ticketd: %+v", r)
	}
	if v == granted {
		c.pairs[r.ID-1].token = r.Token
	}
	return reply{int(r.ID - 1), v}, n, nil
}

var wire3Statuses = [256]status{
	wire3.ReplyAcquired: granted, wire3.ReplyAcquiredSet: granted,
	wire3.ReplyReleased: released, wire3.ReplyReleasedSet: released,
	wire3.ReplyTimedOut: held, wire3.ReplyBusy: refused, wire3.ReplyNotHeld: notHeld,
}
