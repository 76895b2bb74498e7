package workload

import (
	"net"
	"time"

	"ticketing/proto"
	"ticketing/test/kit/rawclient"
	"ticketing/test/model/history"
)

// Inspect names the workload that asks who holds keys.
const Inspect = "inspect"

func inspectHandshake(nc net.Conn, secret []byte) error {
	return handshakeIf(nc, secret, (*proto.Challenge).Inspect)
}

// inspector is what a client of the workload Inspect keeps from turn to turn.
type inspector struct {
	held []history.Op // grants, oldest first
	// witness has a second connection, to the node that led when it was made. Nobody waits for its answers,
	// so it goes on asking a leader that is paused, while the client itself moves on to the successor.
	witness *client
	last    *call // of the witness; nil: none yet
}

// inspects acquires a new key and releases an old one, and has the witness ask about each. Neither key
// changes again for seconds, so an answer from a table that has missed the change is provably wrong.
func inspects(c *client, keys *keyring) error {
	if c.inspector == nil {
		c.inspector = &inspector{witness: newClient(c.pool, c.place, c.name, nil, rawclient.V2)}
	}
	in := c.inspector
	got, err := c.acquire(keys.take(0, keyUsesMax), 0, inspectLease)
	if err != nil {
		return err
	}
	if got.Outcome == history.Granted {
		in.held = append(in.held, got)
	}
	in.ask(c, got.Key)
	if len(in.held) > inspectHeld {
		got, in.held = in.held[0], in.held[1:]
		if _, err := c.release(got.Key, got.Token); err != nil {
			return err
		}
		in.ask(c, got.Key)
	}
	return c.pause(inspectThink)
}

// ask has the witness send an inspect. It sends none while it cannot connect to the leader of c.
func (in *inspector) ask(c *client, key string) {
	w := in.witness
	if n := w.conn; n != nil {
		if n.unansweredFor() > listenTime {
			n.end(errTimeout)
		}
		if n.spent() {
			w.leave(n)
		}
	}
	if w.conn == nil {
		w.target = c.target
		nc, err := w.dial(func(nc net.Conn) error { return inspectHandshake(nc, c.pool.secret) })
		if err != nil {
			return
		}
		w.adopt(nc)
	}
	if calls, ok := w.post(w.conn, history.Op{Kind: history.Inspect, Key: key, Owner: c.newNumber()}); ok {
		in.last = calls[0]
	}
}

// stop waits for the answers that the witness is owed.
func (in *inspector) stop() {
	if in.last != nil {
		_, _ = in.witness.await(in.last) // the outcome is in the history
	}
	in.witness.disconnect()
}

// unansweredFor is how long ago the oldest open request was sent, or 0.
func (n *conn) unansweredFor() time.Duration {
	n.mu.Lock()
	defer n.mu.Unlock()
	if len(n.open) == 0 {
		return 0
	}
	return time.Duration(n.client.pool.now() - n.open[0].op.Call)
}
