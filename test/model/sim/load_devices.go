package sim

import (
	"fmt"
	"strings"

	"ticketing/proto"
)

// poolDevices is how many keys a device pool has.
const poolDevices = 6

// devicePool is keys of which several workers each want a few, again and again.
type devicePool struct {
	run     *loadRun
	keys    string
	workers []*deviceWorker
	users   map[string]*deviceWorker // by key, from the grant until the release is sent
}

// deviceWorker releases its devices as soon as it has them. If it has a holder ID, it enters again and renews
// first, and releases by that ID.
type deviceWorker struct {
	hotWaiter
	pool *devicePool
	id   string
	take int
}

// drawDevicePool gives half of the runs a pool. As with the features of other runs, it has a stream of its own.
func (r *loadRun) drawDevicePool(seed uint64) {
	if draws := newFeatureRNG(seed, "device pool"); draws.chance(0.5) {
		r.addDevicePool(draws)
	}
}

func (r *loadRun) addDevicePool(draws rng) {
	p := &devicePool{run: r, users: map[string]*deviceWorker{}}
	prefix := r.newPrefix(10)
	var keys []string
	for i := range poolDevices {
		keys = append(keys, fmt.Sprint(prefix, i))
	}
	p.keys = strings.Join(keys, " ")
	r.extraNames++ // a quota on waiters would count each of them once for each key
	for i := range draws.between(2, 12) {
		w := &deviceWorker{pool: p, take: draws.between(1, poolDevices)}
		w.caller = r.newCaller("worker", "devices", false)
		if draws.chance(0.5) {
			w.id = fmt.Sprint("job-", i)
		}
		w.declareRequests(2 * w.requestBytes(p.keys))
		p.workers = append(p.workers, w)
		r.starts = append(r.starts, w.wait)
	}
	r.trace.line(r.now, "--", "start", "%d workers for a pool of %d devices", len(p.workers), poolDevices)
}

func (w *deviceWorker) request(op proto.Op, done func(*loadRequest)) *loadRequest {
	return &loadRequest{op: op, keys: w.pool.keys, take: w.take, holderID: w.id, lease: longLease, done: done}
}

func (w *deviceWorker) wait() {
	acquire := w.request(proto.OpAcquireJob, w.granted)
	acquire.waits = true
	w.beginWait(w.ask(acquire))
}

func (w *deviceWorker) granted(grant *loadRequest) {
	p := w.pool
	w.acquire = nil
	if !grant.succeeded() {
		checkWaiters.failf("%v gets %c, although it waits for a pool without a limit", w.caller, grant.answer)
	}
	for key := range strings.SplitSeq(grant.got, " ") {
		if other := p.users[key]; other != nil {
			checkLimits.failf("%v gets %s, which %v has not released", w.caller, key, other.caller)
		}
		p.users[key] = w
	}
	p.checkOrder(grant)
	if w.id == "" {
		w.giveBack(grant)
		return
	}
	w.askByID(proto.OpAcquireJob, grant, func(*loadRequest) {
		w.askByID(proto.OpRenewHolder, grant, func(*loadRequest) {
			w.askByID(proto.OpFindHolder, grant, w.giveBack)
		})
	})
}

// askByID sends a request that must find the devices of grant.
func (w *deviceWorker) askByID(op proto.Op, grant *loadRequest, then func(*loadRequest)) {
	w.ask(w.request(op, func(q *loadRequest) {
		if q.got != grant.got {
			checkLoss.failf("%v has the devices %q, but its request %c gets %c with %q", w.caller, grant.got, op, q.answer, q.got)
		}
		then(q)
	}))
}

func (w *deviceWorker) giveBack(receipt *loadRequest) {
	keys := strings.Split(receipt.got, " ")
	for _, key := range keys {
		delete(w.pool.users, key)
	}
	w.release(keys[0], receipt.token, func(*loadRequest) { w.wait() })
}

// checkOrder fails the run if grant has passed a waiter. One entry may grant both, and their answers then
// arrive in any order. So the earlier one has a commit to get its own.
func (p *devicePool) checkOrder(grant *loadRequest) {
	for _, earlier := range p.workers {
		if grant.try > 0 || !earlier.waitsSince(grant.sent) {
			continue
		}
		acquire := earlier.acquire
		p.run.after(p.run.commitTime(), func() {
			if earlier.acquire == acquire && !p.run.interrupted {
				checkWaiters.failf("%v gets devices before %v, which was waiting before it asked", grant.caller, earlier.caller)
			}
		})
	}
}
