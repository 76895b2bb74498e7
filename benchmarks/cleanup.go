package benchmarks

import (
	"context"
	"time"
)

// grant is a key that a run with Config.Hold has acquired.
type grant struct{ key, token uint64 }

// cleanUp finishes, on new connections, the pairs that the workers left unfinished.
// After a failure it also releases the keys that were to stay held. It returns how
// many keys may still be held.
func (c *Config) cleanUp(workers []*worker, failed bool) int {
	var pairs []pair
	for _, w := range workers {
		pairs = append(pairs, w.abandoned...)
		for _, cn := range w.conns {
			pairs = append(pairs, cn.unfinished()...)
		}
		if failed {
			for _, g := range w.kept {
				pairs = append(pairs, pair{state: holding, number: g.key, token: g.token})
			}
		}
	}
	ctx, cancel := context.WithTimeout(context.Background(), cleanUpTimeout)
	defer cancel()
	for attempt := 0; len(pairs) > 0 && attempt < cleanUpAttempts && ctx.Err() == nil; attempt++ {
		addr, found := c.awaitLeader(ctx, workers[0].leader)
		if !found {
			break
		}
		pairs = c.finishPairs(ctx, addr, pairs)
	}
	return len(pairs)
}

// finishPairs returns the pairs that it could not finish.
func (c *Config) finishPairs(ctx context.Context, addr Endpoint, pairs []pair) (left []pair) {
	cfg := *c
	cfg.Hold, cfg.HoldTime, cfg.Lease = 0, 0, 0
	cfg.Extended, cfg.Notes = false, false // a repeated request would be refused
	cfg.Keys = 1                           // makes acquires wait
	cfg.Reconnect = false                  // the next attempt does that
	cfg.RedisWait = 0                      // the replicas may be gone
	w := newWorker(cfg)
	w.start, w.stopped, w.leftovers = time.Now(), true, pairs
	w.abort = func(error) {} // the pairs of a broken connection are returned
	for range min(c.Conns, len(pairs)) {
		newConn(w, c.Pipeline)
	}
	defer closeAll([]*worker{w})
	if connectAll(ctx, []*worker{w}, addr) != nil {
		return pairs
	}
	deadline, _ := ctx.Deadline()
	w.giveUpAt = int64(time.Until(deadline))
	w.run(ctx)
	for _, cn := range w.conns {
		left = append(left, cn.unfinished()...)
	}
	return append(left, w.leftovers...)
}

// unfinished returns the pairs that hold their key, or may.
func (c *conn) unfinished() (pairs []pair) {
	for _, p := range c.pairs {
		if p.state != idle && !p.timesOut {
			pairs = append(pairs, p)
		}
	}
	return pairs
}

// resume continues a pair of a lost connection. Ticketd releases only by token, so if
// the reply to an acquire was lost, the pair queues behind what may be its own grant.
func (c *conn) resume(slot int, lost pair) {
	c.w.open++
	p := &c.pairs[slot]
	p.name(lost.number)
	if lost.lacksToken(c.w.cfg.Target) {
		c.acquire(slot)
		return
	}
	p.token = lost.token
	c.release(slot)
}

// lacksToken reports whether a pair cannot release the key that it may have been granted.
func (p *pair) lacksToken(target string) bool { return p.state == acquiring && target == "ticketd" }
