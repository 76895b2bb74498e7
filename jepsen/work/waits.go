package work

import "ticketing/test/history"

// waits: some seconds in queues that hardly move, so that waits end in vain.
// Whoever gets a key holds it until its own other waits are over.
type waits struct{ keys *keyring }

func newWaits(c *Crew) workload { return &waits{newKeyring(c, "waits", waitsKeys)} }

func (w *waits) turn(c *client) error {
	key := w.keys.pick(c.rand, 2*(1+waitsAtOnce))
	ops := []history.Op{c.acquiring(key, 0, c.seconds(waitsLease))}
	for range waitsAtOnce {
		ops = append(ops, c.acquiring(key, c.seconds(waitsWait), c.seconds(waitsLease)))
	}
	granted, err := c.granted(ops...)
	if err != nil {
		return err
	}
	for _, o := range granted {
		if _, err := c.release(key, o.Token); err != nil {
			return err
		}
	}
	return c.pause(waitsThink)
}
