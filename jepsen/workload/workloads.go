package workload

import (
	"time"

	"ticketing/test/model/history"
)

// onKeys makes a workload whose clients share count keys at a time.
func onKeys(count int, turn func(*client, *keyring) error) func(*ClientPool, string) workload {
	return func(pool *ClientPool, name string) workload {
		keys := newKeyring(pool, name, count)
		return func(c *client) error { return turn(c, keys) }
	}
}

// contend: many clients hold a few keys briefly. Holders also renew, release with a
// wrong token, release twice, or never release.
func contend(c *client, keys *keyring) error {
	key := keys.pick(c.rand, 2)
	got, err := c.acquire(key, c.seconds(contendWait), c.seconds(contendLease))
	if err != nil {
		return err
	}
	if got.Outcome == history.Granted && !c.percent(contendForgetPercent) {
		if err := holdBriefly(c, key, got.Token); err != nil {
			return err
		}
	}
	return c.pause(contendThink)
}

func holdBriefly(c *client, key string, token uint64) error {
	if err := c.pause(contendHold); err != nil {
		return err
	}
	if c.percent(contendRenewPercent) {
		if _, err := c.renew(key, token, c.seconds(contendLease)); err != nil {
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

// waits: queues that hardly move, so that waits time out. A client that gets a key holds
// it until its other waits have ended.
func waits(c *client, keys *keyring) error {
	key := keys.pick(c.rand, 2*(1+waitsAtOnce))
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

// shortLeases: leases of a second or two that end by themselves. Some holders
// come back too late and have lost the key; some renew it for a while.
func shortLeases(c *client, keys *keyring) error {
	key, lease := keys.pick(c.rand, 2), c.seconds(shortLease)
	got, err := c.acquire(key, c.seconds(shortWait), lease)
	if err != nil {
		return err
	}
	if got.Outcome == history.Granted {
		if err := holdTooLong(c, key, got.Token, lease); err != nil {
			return err
		}
	}
	return c.pause(shortThink)
}

// holdTooLong never releases a key in time.
func holdTooLong(c *client, key string, token uint64, lease uint16) error {
	if c.percent(shortRenewPercent) {
		if err := c.sleep(time.Duration(lease) * time.Second / 2); err != nil {
			return err
		}
		lease = c.seconds(shortLease)
		if _, err := c.renew(key, token, lease); err != nil {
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
	if c.percent(shortLateRenewPercent) {
		_, err = c.renew(key, token, lease)
	} else {
		_, err = c.release(key, token)
	}
	return err
}

// handoff: a line of waiters for one key, whose order is known: behind each
// acquire, on the same connection, goes a release that changes nothing, and once
// that is answered the acquire is in the queue. Holders release at once, so that
// the key goes down the line.
func handoff(c *client, keys *keyring) error {
	key := keys.pick(c.rand, 3)
	calls, err := c.send(c.acquiring(key, c.seconds(handoffWait), c.seconds(handoffLease)), releasing(key, noToken))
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
		if err := pass(c, &got, got.Return > barrier.Return); err != nil {
			return err
		}
	}
	return c.pause(handoffThink)
}

// pass releases the key. A client that did not have to wait lets a queue form first.
func pass(c *client, got *history.Op, waited bool) error {
	if !waited {
		if err := c.pause(handoffGather); err != nil {
			return err
		}
	}
	_, err := c.release(got.Key, got.Token)
	return err
}

// soak: many keys that hardly anybody else wants, acquired and released, many
// requests in flight on a connection at once.
func soak(c *client, keys *keyring) error {
	var ops []history.Op
	for range soakAtOnce {
		ops = append(ops, c.acquiring(keys.pick(c.rand, 2), 0, c.seconds(soakLease)))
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
