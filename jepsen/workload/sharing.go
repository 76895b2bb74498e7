package workload

import (
	"slices"

	"ticketing/test/model/history"
)

// Sharing names the workload in which keys have several holders.
const Sharing = "sharing"

// sharing mixes locks, semaphores, shared locks and key sets on a few keys. Some
// acquires are withdrawn, and unanswered ones are repeated with a higher try.
// Some ask why they are refused, and some grants are released later.
func sharing(c *client, keys *keyring) error {
	turn := acquireAndHold
	if c.percent(sharingWithdrawPercent) {
		turn = acquireAndWithdraw
	}
	if err := turn(c, c.extendedAcquire(keys)); err != nil {
		return err
	}
	return c.pause(sharingThink)
}

func (c *client) extendedAcquire(ring *keyring) history.Op {
	keys := []string{ring.pick(c.rand, 3)}
	if c.percent(sharingSetPercent) {
		keys = append(keys, ring.pick(c.rand, 3))
		slices.Sort(keys)
	}
	limits := []int{1, 2, 2, 3, history.Shared, history.Shared}
	o := history.Op{Kind: history.Acquire, Request: c.requestNumber(), Limit: limits[c.rand.IntN(len(limits))], LeaseMillis: c.millis(sharingLease)}
	if !c.percent(sharingTryPercent) {
		o.WaitMillis = c.millis(sharingWait)
	}
	o.Detailed = c.percent(sharingDetailedPercent)
	return o.About(slices.Compact(keys))
}

// requestNumber differs from those of other runs, even with the same seed and cluster.
func (c *client) requestNumber() uint64 { return uint64(c.pool.start.UnixNano()) + c.newNumber() }

func (c *client) millis(s span) uint32 { return uint32(c.within(s).Milliseconds()) }

// askUntilAnswered repeats an extended acquire. A try fails only with its connection,
// so the next one uses another, as the protocol demands.
func (c *client) askUntilAnswered(o history.Op) (history.Op, error) {
	for ; ; o.Try++ {
		calls, err := c.send(o)
		if err != nil {
			return o, err
		}
		if answered, err := c.await(calls[0]); err == nil {
			return answered, nil
		}
	}
}

func acquireAndHold(c *client, o history.Op) error {
	got, err := c.askUntilAnswered(o)
	if got.Outcome != history.Granted || c.percent(sharingForgetPercent) {
		return err
	}
	if err := c.pause(sharingHold); err != nil {
		return err
	}
	key := o.Keys()[0] // it stands for a whole set
	if c.percent(sharingRenewPercent) {
		if _, err := c.ask(history.Op{Kind: history.Keep, Key: key, Token: got.Token, LeaseMillis: c.millis(sharingLease)}); err != nil {
			return err
		}
	}
	if c.percent(laterPercent) {
		return releaseLater(c, c.ask, key, got.Token)
	}
	_, err = c.release(key, got.Token)
	return err
}

// releaseLater may follow its release with what a client must not send, but a network can
// deliver late: a renewal, which must fail, or a repeat, which must not move the end.
func releaseLater(c *client, ask func(history.Op) (history.Op, error), key string, token uint64) error {
	release := releasing(key, token)
	release.DelayMillis = c.millis(laterDelay)
	if _, err := ask(release); err != nil || !c.percent(laterFollowPercent) {
		return err
	}
	release.DelayMillis = c.millis(laterDelay)
	sequels := []history.Op{release, releasing(key, token), {Kind: history.Keep, Key: key, Token: token, Lease: c.allowed(c.seconds(httpLease))}}
	_, err := ask(sequels[c.rand.IntN(len(sequels))])
	return err
}

// acquireAndWithdraw withdraws an acquire that may be waiting or granted by then.
func acquireAndWithdraw(c *client, o history.Op) error {
	calls, err := c.send(o)
	if err != nil {
		return err
	}
	if c.pause(sharingHold) == nil {
		// If this gets no answer, the acquire's connection has ended too.
		_, _ = c.ask(history.Op{Kind: history.Withdraw, Key: o.Keys()[0], Request: o.Request})
	}
	_, err = c.await(calls[0])
	return err
}
