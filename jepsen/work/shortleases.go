package work

import (
	"time"

	"ticketing/test/history"
)

// shortLeases: leases of a second or two that end by themselves. Some holders
// come back too late and have lost the key; some keep it for a while.
type shortLeases struct{ keys *keyring }

func newShortLeases(c *Crew) workload {
	return &shortLeases{newKeyring(c, "short-leases", shortKeys)}
}

func (w *shortLeases) turn(c *client) error {
	key, lease := w.keys.pick(c.rand, 2), c.seconds(shortLease)
	got, err := c.acquire(key, c.seconds(shortWait), lease)
	if err != nil {
		return err
	}
	if got.Outcome == history.Granted {
		if err := w.hold(c, key, got.Token, lease); err != nil {
			return err
		}
	}
	return c.pause(shortThink)
}

// hold never releases a key in time.
func (w *shortLeases) hold(c *client, key string, token uint64, lease uint16) error {
	if c.percent(shortKeepPercent) {
		if err := c.sleep(time.Duration(lease) * time.Second / 2); err != nil {
			return err
		}
		lease = c.seconds(shortLease)
		if _, err := c.keep(key, token, lease); err != nil {
			return err
		}
	}
	if !c.percent(shortComeBackPercent) {
		return nil
	}
	if err := c.sleep(time.Duration(lease)*time.Second + c.within(shortPast)); err != nil {
		return err
	}
	var err error
	if c.percent(shortLateKeepPercent) {
		_, err = c.keep(key, token, lease)
	} else {
		_, err = c.release(key, token)
	}
	return err
}
