package sim

import (
	"fmt"
	"slices"

	"ticketing/lock"
	"ticketing/proto"
	"ticketing/test/model/history"
)

// The clients' use of pools and holder IDs. The acquires themselves are calls like any other, so call.go repeats,
// delays and cancels them.

// demand is what an S asks for.
type demand struct {
	keys        []string
	limit, take int
}

// sharedJob is a job for which any task of any client may work. So several processes use its holder ID at once.
type sharedJob struct {
	id string
	demand
	turnsLeft int // until it wants something else, while its old lock may still be there
}

// sendsJobs reports whether both the client and its connection know S, U and O.
func (c *client) sendsJobs() bool { return c.sendsQ() && c.session.jobs && c.sim.params.hasJobs() }

// startsJobTurn begins a turn with a holder ID or a pool, or reports false.
func (t *task) startsJobTurn() bool {
	c, sim := t.c, t.c.sim
	r, p := sim.jobRand, &sim.params.Jobs
	switch {
	case !c.sendsJobs():
		if sim.params.hasJobs() {
			c.perhapsLookForUpgrade()
		}
		return false
	case t.asksTime():
	case r.chance(p.ByID):
		t.workFor(sim.pickJob())
	case r.chance(p.Pool):
		t.acquireJob("", sim.drawPool())
	default:
		return false
	}
	if r.chance(sim.params.Client.Malformed) {
		c.sendMalformedJob()
	}
	return true
}

// perhapsLookForUpgrade now and then gives up a connection that lacks a request, because the next may have it.
func (c *client) perhapsLookForUpgrade() {
	if s := c.session; c.sim.jobRand.chance(0.02) {
		c.sim.after(c.think(), func() { c.awake(func() { c.leaveIf(s) }) })
	}
}

func (sim *Simulation) pickJob() *sharedJob {
	r := sim.jobRand
	for len(sim.jobs) < sim.params.Jobs.Jobs {
		sim.jobs = append(sim.jobs, &sharedJob{id: fmt.Sprint("job-", len(sim.jobs)+1)})
	}
	j := oneOf(r, sim.jobs)
	if j.turnsLeft == 0 {
		j.demand = sim.drawDemand()
		j.turnsLeft = r.between(10, 60)
	}
	j.turnsLeft--
	return j
}

// drawDemand draws a pool, a key set or one key. Keys that others share are shared here too.
func (sim *Simulation) drawDemand() demand {
	r, sharing := sim.jobRand, &sim.params.Sharing
	if r.chance(0.35) {
		return sim.drawPool()
	}
	key := r.IntN(sim.params.Client.Keys)
	d := demand{keys: []string{sim.keys.use(key)}, limit: 1}
	if key < sharing.SharedKeys {
		d.limit = oneOf(r, append([]int{2, 3}, sharing.Limits...))
	}
	if r.chance(0.25) {
		d.keys = sim.withMoreKeys(d.keys, r.between(1, 2))
	}
	d.take = len(d.keys)
	return d
}

func (sim *Simulation) drawPool() demand {
	r, p := sim.jobRand, &sim.params
	d := demand{keys: sim.withMoreKeys(nil, r.between(2, p.Client.Keys)), limit: 1}
	d.take = r.between(1, min(len(d.keys), 3))
	if p.Jobs.SpareKeys > 0 && r.chance(0.5) {
		for i := range p.Jobs.SpareKeys {
			d.keys = append(d.keys, fmt.Sprintf("spare-%02d", i))
		}
		d.take = r.between(1, lock.SetMax)
	}
	return d
}

// withMoreKeys returns keys and up to n of those in use, in the order of their bytes.
func (sim *Simulation) withMoreKeys(keys []string, n int) []string {
	keys = slices.Clone(keys)
	for _, i := range sim.jobRand.Perm(sim.params.Client.Keys)[:n] {
		if len(keys) < sim.params.poolMax() {
			keys = union(keys, sim.keys.use(i))
		}
	}
	slices.Sort(keys)
	return keys
}

// workFor is one process of a job: a step or its retry, a heartbeat, or the clean-up.
func (t *task) workFor(j *sharedJob) {
	sim := t.c.sim
	switch step := sim.jobRand.IntN(10); {
	case step < 2:
		t.releaseByID(j.id, sim.keysToSearch(j))
	case step < 4:
		t.renewByID(j.id, sim.keysToSearch(j))
	default:
		t.acquireJob(j.id, sim.perhapsChanged(j.demand))
	}
}

// perhapsChanged now and then adds a key to a pool, which must not matter to a holder. Or it
// changes the limit, which is a conflict.
func (sim *Simulation) perhapsChanged(d demand) demand {
	switch {
	case !sim.jobRand.chance(0.1):
	case d.limit == 1:
		d.keys = sim.withMoreKeys(d.keys, 1)
	default:
		d.limit = 1
	}
	return d
}

// keysToSearch are mostly those of the job. Fewer may miss its grant, and more may find several.
func (sim *Simulation) keysToSearch(j *sharedJob) []string {
	switch r := sim.jobRand; r.IntN(8) {
	case 0:
		return []string{oneOf(r, j.keys)}
	case 1:
		return sim.withMoreKeys(j.keys, sim.params.Client.Keys)
	}
	return j.keys
}

// acquireJob begins a call of S. id may be empty.
func (t *task) acquireJob(id string, d demand) {
	c := t.c
	request := c.sim.newRequest(d.keys, d.limit, c.sim.drawWaitMillis(), c.drawLeaseMillis())
	request.Take = d.take
	request.Stamp = t.nextStamp()
	if id != "" {
		request.Holder = id
		request.SecretName = c.secretName()
	}
	t.call(request)
}

func (c *client) requestByID(kind history.Kind, id string, keys []string) history.Op {
	return history.Op{Kind: kind, Holder: id, SecretName: c.secretName()}.About(keys)
}

func (t *task) renewByID(id string, keys []string) {
	request := t.c.requestByID(history.KeepByID, id, keys)
	request.LeaseMillis = t.c.drawLeaseMillis()
	t.askForJob(request, func(o *op) {
		if o.Outcome == history.Kept {
			t.gotReceipt(o)
		} else {
			t.again()
		}
	})
}

// releaseByID has two steps. Once it has the token, it repeats only the second.
func (t *task) releaseByID(id string, keys []string) {
	t.askForJob(t.c.requestByID(history.FindByID, id, keys), func(o *op) {
		if o.Outcome == history.Found {
			t.releaseReceipt(o, 0)
		} else {
			t.again()
		}
	})
}

// gotReceipt decides what a process does after an acquire or a renewal with a holder ID.
func (t *task) gotReceipt(o *op) {
	c, sim := t.c, t.c.sim
	l := c.believe(o)
	sim.checks.held(l)
	t.tries = 0
	waitedLong := Time(o.Return-o.Call) > o.lease()/10
	switch step := sim.jobRand.IntN(10); {
	case waitedLong || step == 0:
		t.renewReceipt(l)
	case sim.jobRand.chance(sim.params.Sharing.Force):
		sim.checks.holders.releasing(o)
		sim.force(l)
		t.again()
	case step == 1:
		t.plan(c.think(), func() { t.releaseReceipt(o, 0) })
	case step == 2 && o.Kind == history.Acquire:
		t.plan(c.think(), func() { t.releaseReceipt(o, c.drawLeaseMillis()) })
	case step < 6:
		t.plan(c.think(), func() { t.releaseByID(o.Holder, o.Keys()) })
	default: // the process ends, and the lock stays
		t.again()
	}
}

// renewReceipt renews by the token, as a client does after a long wait. That fails if another process has entered again.
func (t *task) renewReceipt(l *heldLock) {
	c := t.c
	t.askForJob(c.renewalOf(l), func(o *op) {
		if o.Outcome == history.Kept {
			l.until = max(l.until, c.safeUntil(o))
			c.sim.checks.held(l)
		}
		t.plan(c.think(), func() { t.releaseByID(l.op.Holder, l.op.Keys()) })
	})
}

// releaseReceipt releases by the token that the answer to receipt has. delayMillis may be 0.
func (t *task) releaseReceipt(receipt *op, delayMillis uint32) {
	t.c.sim.checks.holders.releasing(receipt)
	release := history.Op{Kind: history.Release, Key: receipt.Got[0], Token: receipt.Token, DelayMillis: delayMillis}
	t.askForJob(release, func(*op) { t.again() })
}

// askForJob repeats a request until it has an answer, with which it calls then. Now and then it gives up
// instead, as a process does that is killed. Its frames may still arrive after that.
func (t *task) askForJob(request history.Op, then func(*op)) {
	c, r := t.c, t.c.sim.jobRand
	repeat := func() { t.plan(c.retryDelay(), func() { t.askForJob(request, then) }) }
	if request.ByID() {
		request.Owner = r.Uint64()
	}
	o := &op{Op: request, answered: then, unanswered: repeat}
	if r.chance(0.2) {
		o.unanswered = t.again
	}
	c.prepareToSend(c.session.jobs)
	if !c.submit(t, o) {
		repeat()
	}
}

// sendMalformedJob sends an S or a U that must be refused, and must take nothing.
func (c *client) sendMalformedJob() {
	s, r := c.session, c.sim.jobRand
	if !s.up {
		return
	}
	keys := []byte("key-0 key-1")
	acquire := proto.Request{Owner: r.Uint64(), LeaseMillis: 1000, Limit: 1, Keys: keys, Take: 1}
	frame, reason := proto.AppendRenewHolder(nil, acquire.Owner, leaseMinMillis-1, []byte("job-1"), keys), proto.BadLease
	if r.chance(0.75) {
		switch r.IntN(3) {
		case 0:
			acquire.Take = uint8(oneOf(r, []int{0, 3}))
		case 1:
			acquire.Limit = 2
		default:
			acquire.HolderID = []byte("\xff")
		}
		frame = proto.AppendAcquireJob(nil, &acquire)
		reason = proto.BadKey
	}
	s.refusals = append(s.refusals, reason)
	s.send(frame)
}

// holderID is that of o as the log has it, or zero.
func (o *op) holderID() lock.HolderID {
	if o.Holder == "" {
		return lock.HolderID{}
	}
	return lock.HashHolder(o.SecretName, []byte(o.Holder))
}
