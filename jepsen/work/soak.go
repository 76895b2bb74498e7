package work

import "ticketing/test/history"

// soak: many keys that hardly anybody else wants, acquired and released, many
// requests in flight on a connection at once.
type soak struct{ keys *keyring }

func newSoak(c *Crew) workload { return &soak{newKeyring(c, "soak", soakKeys)} }

func (w *soak) turn(c *client) error {
	var ops []history.Op
	for range soakAtOnce {
		ops = append(ops, c.acquiring(w.keys.pick(c.rand, 2), 0, c.seconds(soakLease)))
	}
	granted, err := c.granted(ops...)
	if err != nil {
		return err
	}
	ops = ops[:0]
	for _, o := range granted {
		ops = append(ops, releasing(o.Key, o.Token))
	}
	if _, err := c.granted(ops...); err != nil {
		return err
	}
	return c.pause(soakThink)
}
