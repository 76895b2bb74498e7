package work

import "ticketing/test/history"

// contend: many clients want few keys, for moments. Holders do all that holders
// may do: keep, release with another token, release twice, forget.
type contend struct{ keys *keyring }

func newContend(c *Crew) workload { return &contend{newKeyring(c, "contend", contendKeys)} }

func (w *contend) turn(c *client) error {
	key := w.keys.pick(c.rand, 2)
	got, err := c.acquire(key, c.seconds(contendWait), c.seconds(contendLease))
	if err != nil {
		return err
	}
	if got.Outcome == history.Granted && !c.percent(contendForgetPercent) {
		if err := w.hold(c, key, got.Token); err != nil {
			return err
		}
	}
	return c.pause(contendThink)
}

func (w *contend) hold(c *client, key string, token uint64) error {
	if err := c.pause(contendHold); err != nil {
		return err
	}
	if c.percent(contendKeepPercent) {
		if _, err := c.keep(key, token, c.seconds(contendLease)); err != nil {
			return err
		}
	}
	if c.percent(contendWrongPercent) {
		// The token below may have been that of the holder before. The one above
		// may be somebody's by now.
		if _, err := c.release(key, token-1); err != nil {
			return err
		}
	}
	_, err := c.release(key, token)
	if err == errUnknown && c.percent(contendInsistPercent) || err == nil && c.percent(contendTwicePercent) {
		_, err = c.release(key, token)
	}
	return err
}
