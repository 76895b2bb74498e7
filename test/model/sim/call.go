package sim

import (
	"fmt"

	"ticketing/lock"
	"ticketing/proto"
	"ticketing/test/model/history"
)

// call is one acquire of a client that sends Q or S. Like the Go client, it repeats the request
// with a higher try until it has an answer, and withdraws it if the caller cancels.
type call struct {
	task      *task
	request   history.Op // the next try
	deadline  Time       // when the wait ends or the caller cancels
	last      *op        // the latest try or withdrawal
	cancelled bool
	ended     bool
}

// leaseMinMillis is the shortest lease that a server accepts.
const leaseMinMillis = 50

func (c *client) drawLeaseMillis() uint32 {
	r, most := c.sim.sharingRand, 1000*c.sim.params.Client.LeaseMax
	if r.chance(0.3) { // it expires while in use
		most = 300
	}
	return uint32(r.between(leaseMinMillis, most))
}

// newRequest returns the first try of a Q.
func (sim *Simulation) newRequest(keys []string, limit int, waitMillis, leaseMillis uint32) history.Op {
	number := sim.sharingRand.Uint64()
	return history.Op{
		Kind: history.Acquire, Request: number, Owner: number, Limit: limit, WaitMillis: waitMillis, LeaseMillis: leaseMillis,
	}.About(keys)
}

// note is that of a Q. Requests have few different ones, because the table stores each once.
func (o *op) note() string {
	if o.Kind != history.Acquire || o.Request%4 == 0 {
		return ""
	}
	return fmt.Sprint("job ", o.Request%4)
}

func (sim *Simulation) drawWaitMillis() uint32 {
	if r := sim.sharingRand; r.chance(0.85) {
		return uint32(r.between(1, 1000*sim.params.Client.WaitMax+200))
	}
	return 0
}

// startCall needs a connection that takes Q.
func (t *task) startCall() {
	sim := t.c.sim
	r, p := sim.sharingRand, &sim.params.Sharing
	key, limit := r.IntN(sim.params.Client.Keys), 1
	if key < p.SharedKeys {
		limit = p.Limits[r.IntN(len(p.Limits))]
	}
	wait := sim.drawWaitMillis()
	t.call(sim.newRequest(t.c.drawKeys(key, p.Set), limit, wait, t.c.drawLeaseMillis()))
}

// call begins a call whose first try is request.
func (t *task) call(request history.Op) {
	sim := t.c.sim
	c := &call{task: t, request: request, deadline: sim.now + Time(request.WaitMillis)*millisecond}
	if r := sim.sharingRand; r.chance(sim.params.Sharing.Withdraw) {
		// An early withdrawal crosses the grant.
		cancelAt := sim.now + r.around([]Time{5 * millisecond, second}[r.IntN(2)])
		if r.chance(0.2) {
			c.request.WaitMillis, c.deadline = proto.WaitForever, cancelAt
		}
		sim.at(cancelAt, func() { t.c.awake(c.cancel) })
	}
	eventuallyDecided(sim, c)
	c.send()
}

// send sends the next try or the withdrawal, as soon as a connection takes it.
func (c *call) send() {
	client, o := c.task.c, c.next()
	client.prepareToSend(client.session.offers(&c.request))
	if !client.submit(c.task, o) {
		c.retry()
		return
	}
	c.last = o
	c.request.Try++
}

// offers reports whether the server has announced the frame of an acquire with a request number.
func (s *session) offers(acquire *history.Op) bool {
	if acquire.Stamp != 0 {
		return s.stamps
	}
	if acquire.Take > 0 {
		return s.jobs
	}
	return s.extended
}

// prepareToSend gives up a connection that does not offer the next request. Otherwise it may hold that request up.
func (c *client) prepareToSend(offered bool) {
	sim, s := c.sim, c.session
	if !offered {
		c.leaveIf(s)
	} else if s.up && sim.faulty && sim.sharingRand.chance(sim.params.Sharing.Delay) {
		c.delayPastReconnect()
	}
}

func (c *call) next() *op {
	q := c.request
	if c.cancelled {
		return &op{call: c, Op: history.Op{Kind: history.Withdraw, Request: q.Request, Owner: q.Request, Key: q.Keys()[0]}}
	}
	if q.WaitMillis != 0 && q.WaitMillis != proto.WaitForever {
		left := c.deadline - min(c.deadline, c.task.c.sim.now)
		q.WaitMillis = max(1, uint32(left/millisecond))
	}
	client := c.task.c
	q.Detailed = q.Take == 0 && client.sendsD() && client.sim.rules4Rand.chance(client.sim.params.Sharing.Detailed)
	return &op{call: c, Op: q}
}

func (c *call) retry() { c.task.plan(c.task.c.retryDelay(), c.send) }

// cancel withdraws the request. From then on the client believes no grant.
func (c *call) cancel() {
	if c.ended || c.cancelled {
		return
	}
	c.cancelled = true
	if c.last != nil {
		c.last.task = nil
	}
	c.send()
}

func (c *call) settled(o *op) {
	if o.Outcome == history.Busy && o.Try > 0 { // the node may not have looked for earlier tries
		c.cancel()
		return
	}
	c.ended = true
	c.task.c.sim.checks.ghosts.callEnded(o)
	switch {
	case o.Outcome != history.Granted:
		c.task.again()
	case o.Holder != "":
		c.task.gotReceipt(o)
	default:
		c.task.held(o)
	}
}

// delayPastReconnect holds up what the client sends next, as a proxy can. The client gives
// up the connection, and the bytes still arrive.
func (c *client) delayPastReconnect() {
	sim, s := c.sim, c.session
	s.toServer = max(s.toServer, min(sim.now+sim.sharingRand.around(400*millisecond), sim.params.Duration))
	sim.after(sim.sharingRand.around(20*millisecond), func() { c.awake(func() { c.leaveIf(s) }) })
}

// badRepeat repeats a granted Q with the same try or with another limit. The grant must survive.
func (t *task) badRepeat() {
	g, sim := t.grant.op, t.c.sim
	o := &op{Op: g.call.request, badRepeat: true}
	o.WaitMillis = 0
	if g.Limit != 1 && sim.sharingRand.chance(0.5) {
		o.Limit = 1
	} else {
		o.Try = g.Try
	}
	if !t.c.session.offers(&o.Op) || !t.c.submit(t, o) {
		t.release()
	}
}

const burstKey = "crowd"

// sendReaderBurst queues more readers behind a writer than one entry can grant. Their leases expire.
func (sim *Simulation) sendReaderBurst() {
	for _, c := range sim.clients {
		if s := c.session; s.up && s.extended && !s.wire3 && !c.suspended && s.host.leads() {
			keys := []string{burstKey}
			c.send(&op{Op: sim.newRequest(keys, 1, 0, 500)})
			for range lock.SharersPerEntry + 10 {
				c.send(&op{Op: sim.newRequest(keys, history.Shared, 2000, 200)})
			}
			sim.checks.stats.ReaderBursts++
			return
		}
	}
	if sim.faulty {
		sim.after(second, sim.sendReaderBurst)
	}
}
