package work

import "ticketing/test/history"

// handoff: a line of waiters for one key, whose order is known: behind each
// acquire, on the same connection, goes a release that changes nothing, and once
// that is answered the acquire is in the queue. Holders release at once, so that
// the key goes down the line.
type handoff struct{ keys *keyring }

func newHandoff(c *Crew) workload { return &handoff{newKeyring(c, "handoff", handoffKeys)} }

func (w *handoff) turn(c *client) error {
	key := w.keys.pick(c.rand, 3)
	calls, err := c.send(c.acquiring(key, c.seconds(handoffWait), c.seconds(handoffLease)), releasing(key, nobodys))
	if err != nil {
		return err
	}
	barrier, err := c.await(calls[1])
	if err != nil {
		return err
	}
	got, err := c.await(calls[0])
	if err != nil {
		return err
	}
	if got.Outcome == history.Granted {
		if err := w.pass(c, &got, got.Return > barrier.Return); err != nil {
			return err
		}
	}
	return c.pause(handoffThink)
}

// pass hands the key on. Who did not have to wait lets a line gather first.
func (w *handoff) pass(c *client, got *history.Op, waited bool) error {
	if !waited {
		if err := c.pause(handoffGather); err != nil {
			return err
		}
	}
	_, err := c.release(got.Key, got.Token)
	return err
}
