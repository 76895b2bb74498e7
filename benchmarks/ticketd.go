package benchmarks

import (
	"fmt"
	"net"

	"ticketing/client"
	"ticketing/proto"
)

// ticketdDriver speaks wire 2. Where keys are shared its acquires wait in the
// server's queue.
type ticketdDriver struct {
	wait, lease     uint16 // seconds
	timeoutWait     uint16 // of a pair that is to time out
	extended, notes bool   // see Config
}

func (d *ticketdDriver) open(nc net.Conn, c *conn) error { return client.Handshake(nc, c.w.cfg.Secret) }

// checkLeader releases a lock that was never granted: only a leader answers that.
func (d *ticketdDriver) checkLeader(nc net.Conn, c *conn) error {
	if err := d.open(nc, c); err != nil {
		return err
	}
	c.out = d.release(c.out, c, 0)
	_, err := c.roundTrip(nc)
	return err
}

// acquire: the owner names the slot.
func (d *ticketdDriver) acquire(b []byte, c *conn, slot int) []byte {
	if d.extended {
		return d.acquireExtended(b, &c.pairs[slot], slot)
	}
	wait := d.wait
	if c.pairs[slot].timesOut {
		wait = d.timeoutWait
	}
	return proto.AppendAcquire(b, wait, d.lease, uint64(slot), c.pairs[slot].key)
}

// acquireExtended: the request number must be unique, so it names the key as well as the slot.
func (d *ticketdDriver) acquireExtended(b []byte, p *pair, slot int) []byte {
	r := proto.Request{LeaseMillis: 1000 * uint32(d.lease), Owner: p.number*pipelineMax + uint64(slot), Limit: 1, Keys: p.key}
	if d.notes {
		r.Note = p.key
	}
	return proto.AppendAcquireExtended(b, &r)
}

func (d *ticketdDriver) release(b []byte, c *conn, slot int) []byte {
	p := &c.pairs[slot]
	return proto.AppendRelease(b, p.token, p.key)
}

func (d *ticketdDriver) parse(b []byte, c *conn) (reply, int, error) {
	var r proto.Reply
	n, ok := proto.ParseReply(b, &r)
	if !ok {
		return reply{}, 0, fmt.Errorf("not a reply: %q", b[:min(len(b), proto.ReplyMaxBytes)])
	}
	if n == 0 || r.Op == 0 { // incomplete, or a keep-alive
		return reply{}, n, nil
	}
	if d.extended {
		r.Owner %= pipelineMax
	}
	got, err := d.reply(&r, c)
	return got, n, err
}

func (d *ticketdDriver) reply(r *proto.Reply, c *conn) (reply, error) {
	switch r.Op {
	case proto.ReplyAcquired:
		got, err := acquiredBy(r, c, granted)
		if err == nil {
			c.pairs[got.slot].token = r.Token
		}
		return got, err
	case proto.ReplyTimedOut:
		return acquiredBy(r, c, held)
	case proto.ReplyBusy:
		return acquiredBy(r, c, refused)
	case proto.ReplyReleased:
		return releasedBy(r, c, released)
	case proto.ReplyNotHeld:
		return releasedBy(r, c, notHeld)
	case proto.ReplyMoved:
		return reply{}, movedError(r.Text)
	case proto.ReplyLeader:
		if !c.w.cfg.reconnects() {
			return reply{}, movedError(r.Text)
		}
		// The requests in flight will still be answered, or redirected. To close now would make them fail.
		c.w.noteDisruption(movedError(r.Text))
		return reply{}, nil
	}
	err := fmt.Errorf("error from ticketd: %q", r.Text)
	switch string(r.Text) {
	case string(proto.AuthFailed):
		return reply{}, client.ErrAuth
	case string(proto.NoLeader), string(proto.NotActive):
		return reply{}, lostError{err}
	}
	return reply{}, err
}

func acquiredBy(r *proto.Reply, c *conn, v status) (reply, error) {
	slot := r.Owner
	if slot >= uint64(len(c.pairs)) || string(c.pairs[slot].key) != string(r.Text) {
		return reply{}, fmt.Errorf("%w: owner %d, key %q", errStray, slot, r.Text)
	}
	return reply{int(slot), v}, nil
}

// releasedBy finds the pair by its token, which no two have in common.
func releasedBy(r *proto.Reply, c *conn, v status) (reply, error) {
	if slot := c.slotOf(r.Token); slot >= 0 {
		return reply{slot, v}, nil
	}
	return reply{}, fmt.Errorf("%w: token %d, key %q", errStray, r.Token, r.Text)
}
