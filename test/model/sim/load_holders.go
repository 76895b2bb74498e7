package sim

import (
	"fmt"
	"slices"
)

// holder is a service that keeps its locks as our clients do by default: it sends one renewal at a time for each, a sixth of
// a lease after it sent the last, and renews all at once after a break. Its work is told to stop a sixth before the lease
// ends, which counts as a loss. Its lease is as short as the manual allows.
type holder struct {
	*caller
	prefix   string
	count    int  // how many locks it acquires
	atOnce   bool // it acquires them at the same moment, so their renewals come in bursts too
	releases bool // it releases some of its locks, each while its renewal is under way
	// timePerEntry is the speed of the cluster on which its lease counts.
	timePerEntry Time
	lease        Time
	locks        []*renewedLock
}

type renewedLock struct {
	key      string
	token    uint64
	since    Time // when the last request that has succeeded was sent
	renewing bool
	released bool
}

// releaseChance is how likely a holder that releases locks is to send a release after a renewal.
const releaseChance = 0.02

func (r *loadRun) drawHolders() {
	if r.rand.chance(0.2) {
		r.addLargeAndSmallHolder()
		return
	}
	for range r.rand.between(1, 3) {
		commits := oneOf(r.rand, []float64{0, 0.2, 1, 3})
		bytes := int(commits*float64(r.bytesPerCommit())) / r.Names
		r.addHolder(r.newCaller("holder", r.drawName(), r.rand.chance(0.25)), r.drawPrefix(), bytes)
	}
}

// addLargeAndSmallHolder adds two holders with the same name. In most clusters, one burst of the large holder's renewals
// takes longer than the small holder's whole lease.
func (r *loadRun) addLargeAndSmallHolder() {
	name := r.drawName()
	large := r.addHolder(r.newCaller("large holder", name, false), r.longPrefix(), r.rand.between(40, 70)*loadEntryBytes)
	large.atOnce = true
	large.timePerEntry = r.sustainedTimePerEntry()
	r.addHolder(r.newCaller("small holder", name, r.rand.chance(0.25)), r.longPrefix(), r.rand.IntN(turnBytes/4))
}

// addHolder adds a holder with so many locks that one renewal of each takes about so many bytes. It has at least one.
func (r *loadRun) addHolder(c *caller, prefix string, bytes int) *holder {
	h := &holder{caller: c, prefix: prefix, atOnce: r.rand.chance(0.5), releases: r.rand.chance(0.5), timePerEntry: r.timePerEntry()}
	size := c.requestBytes(h.key(0))
	h.count = max(1, bytes/size)
	c.declareRenewals(h.count * size)
	c.declareRequests(h.count * size)
	r.holders = append(r.holders, h)
	r.finally = append(r.finally, h.checkLeases)
	return h
}

func (h *holder) key(i int) string { return fmt.Sprintf("%s%05d", h.prefix, i) }

// startHolders returns when the holders have their locks.
func (r *loadRun) startHolders() {
	for _, h := range r.holders {
		h.start()
	}
	r.await("the holders' locks", func() bool {
		return !slices.ContainsFunc(r.holders, func(h *holder) bool { return len(h.locks) < h.count })
	})
}

func (h *holder) start() {
	r := h.run
	renewals := r.renewalTime(h.flow, h.timePerEntry)
	if r.breaksHolder { // all are sent again, and those of the old connection still take their turns
		renewals *= 2
	}
	third := r.baseRenewalTime() + renewals
	millis := 3 * r.rand.span(third, third+third/10) / millisecond
	h.lease = max(millis*millisecond, leaseMin)
	r.trace.line(r.now, "--", "start", "%v, with %d locks and leases of %.3f s", h.caller, h.count, h.lease.Seconds())

	r.lastAtLeast(3 * h.lease / 2)

	var spread Time
	if !h.atOnce {
		spread = min(h.lease, r.duration) / 3
	}
	for i := range h.count {
		r.after(spread*Time(i)/Time(h.count), func() { h.acquire(h.key(i), h.lease, h.granted) })
	}
	h.conn.reconnected = append(h.conn.reconnected, func() {
		for _, l := range h.locks {
			h.renewLock(l)
		}
	})
}

func (h *holder) granted(q *loadRequest) {
	l := &renewedLock{key: q.keys, token: q.token, since: q.sent}
	h.locks = append(h.locks, l)
	h.answered(l, q)
}

func (h *holder) renewLock(l *renewedLock) {
	if l.renewing || l.released {
		return
	}
	l.renewing = true
	h.renew(l.key, l.token, h.lease, func(q *loadRequest) { h.answered(l, q) })

	keepsForEver := l == h.locks[0] // so that there is always a lease to judge
	if h.releases && !keepsForEver && h.run.rand.chance(releaseChance) {
		l.released = true
		h.release(l.key, l.token, ignoreAnswer)
	}
}

// answered handles the answer to the acquire or a renewal of l.
func (h *holder) answered(l *renewedLock, q *loadRequest) {
	if l.released {
		return
	}
	h.checkLease(l)
	if !q.succeeded() {
		checkLoss.failf("%v is told that it does not hold a lock whose lease is running", h.caller)
	}
	l.since = q.sent
	l.renewing = false
	h.run.at(q.sent+h.lease/6, func() {
		if renewedMeanwhile := l.since != q.sent; !renewedMeanwhile {
			h.renewLock(l)
		}
	})
}

func (h *holder) checkLease(l *renewedLock) {
	if end := l.since + h.lease - h.lease/6; h.run.now >= end && !l.released {
		checkLoss.failf("%v has lost one of %d locks at %.3f s, although its lease of %.3f s is long enough for commits of %.3f s",
			h.caller, h.count, end.Seconds(), h.lease.Seconds(), h.run.commitTime().Seconds())
	}
}

func (h *holder) checkLeases() {
	for _, l := range h.locks {
		h.checkLease(l)
	}
}
