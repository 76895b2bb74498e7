package benchmarks

import "fmt"

// pair is one acquire and its release. All keys of a run have the same length.
type pair struct {
	state    state
	pending  status // etcd: the response, until its stream ends
	timesOut bool   // its key is held on purpose
	cutShort bool   // the run ended during its hold time, so it is not measured
	failed   bool   // it counts as an error, and goes on only to release its key
	began    int64  // by the worker's clock
	token    uint64 // ticketd: of the grant; Redis: the value that we set; etcd: the stream
	number   uint64 // the end of its key
	key      []byte
}

type state uint8

const (
	idle state = iota
	acquiring
	holding
	releasing
)

const (
	keyPrefix = "bench:"
	keyDigits = 16
	keyBytes  = len(keyPrefix) + keyDigits // the default, and the least
)

// Key numbers keep runs on one server apart: keys that stay held count from 0, shared
// ones from sharedKeys, and the others from a random number above uniqueKeys.
const (
	sharedKeys = 1 << 62
	uniqueKeys = 1 << 63
)

func (p *pair) name(number uint64) {
	p.number = number
	appendHex(p.key[:len(p.key)-keyDigits], number)
}

// appendHex appends n as 16 digits.
func appendHex(b []byte, n uint64) []byte {
	for shift := 60; shift >= 0; shift -= 4 {
		b = append(b, "0123456789abcdef"[n>>shift&15])
	}
	return b
}

// begin starts the next pair, if any, in an idle slot. Its latency counts from now.
func (c *conn) begin(slot int, now int64) {
	if p := &c.pairs[slot]; c.w.chooseKey(p) {
		p.began = now
		c.w.open++
		c.acquire(slot)
	} else if last := len(c.w.leftovers) - 1; last >= 0 {
		c.resume(slot, c.w.leftovers[last])
		c.w.leftovers = c.w.leftovers[:last]
	}
}

// acquire and release send nothing on a broken connection. Its replacement does that.
func (c *conn) acquire(slot int) {
	c.pairs[slot].state = acquiring
	if !c.broken {
		c.out = c.w.driver.acquire(c.out, c, slot)
	}
}

func (c *conn) release(slot int) {
	c.pairs[slot].state = releasing
	if !c.broken {
		c.out = c.w.driver.release(c.out, c, slot)
	}
}

// awaitsReply reports whether the pair has a request that is not answered.
func (p *pair) awaitsReply() bool { return p.state == acquiring || p.state == releasing }

// isServedBy reports whether a reply gives the pair what it came for.
func (p *pair) isServedBy(s status) bool {
	return !p.failed && (s == granted || s == released || s == held && p.timesOut)
}

// act advances the pair that r is for.
func (c *conn) act(r reply, now int64) error {
	wanted := acquiring
	if r.status == released || r.status == notHeld {
		wanted = releasing
	}
	if got := c.pairs[r.slot].state; got != wanted {
		return fmt.Errorf("%w: status %d on a pair in state %d", errStray, r.status, got)
	}
	if c.pairs[r.slot].isServedBy(r.status) {
		c.w.pause.end(now)
	}
	switch r.status {
	case granted:
		c.onGranted(r.slot, now)
	case held:
		c.onHeld(r.slot, now)
	default:
		c.finish(r.slot, r.status == released, now)
	}
	return nil
}

func (c *conn) onGranted(slot int, now int64) {
	switch p, w := &c.pairs[slot], c.w; {
	case p.timesOut:
		w.abort(errNotHeld)
		c.release(slot)
	case w.cfg.Hold > 0:
		w.kept = append(w.kept, grant{p.number, p.token})
		c.finish(slot, true, now)
	case w.cfg.HoldTime > 0 && !p.failed:
		p.state = holding
		w.holders = append(w.holders, heldSlot{slotRef{c, slot}, now})
	default:
		c.release(slot)
	}
}

// onHeld handles an acquire that found its key held.
func (c *conn) onHeld(slot int, now int64) {
	switch p, w := &c.pairs[slot], c.w; {
	case p.failed:
		c.finish(slot, false, now)
	case p.timesOut:
		if w.counting() {
			w.timedOut++
			w.timeoutDelay.add(now - p.began - int64(w.cfg.TimeoutWait))
		}
		c.free(slot, now)
	case w.cfg.Hold > 0:
		c.finish(slot, false, now)
	case w.stopped && !w.counting():
		c.free(slot, now)
	default:
		if w.counting() {
			w.retries++
		}
		c.acquire(slot)
	}
}

// finish counts a pair. Errors count during the warm-up too.
func (c *conn) finish(slot int, ok bool, now int64) {
	switch p := &c.pairs[slot]; {
	case p.failed:
		c.w.current.Errors++
		if c.w.pace != nil && c.w.measuring { // an open loop must not hide the time that it has waited
			c.w.recorder.add(now - p.began)
		}
	case !ok:
		c.w.current.Errors++
	case c.w.counting() && !p.cutShort:
		c.w.current.Pairs++
		c.w.recorder.add(now - p.began)
	}
	c.free(slot, now)
}

// free gives a slot to the next pair.
func (c *conn) free(slot int, now int64) {
	c.w.open--
	c.pairs[slot].state = idle
	c.pairs[slot].failed = false
	if c.w.pace == nil {
		c.begin(slot, now)
	} else {
		c.w.pace.free.push(slotRef{c, slot})
	}
}
