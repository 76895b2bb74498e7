package node

import (
	"fmt"
	"math/rand/v2"
	"testing"

	"ticketing/consensus"
	"ticketing/node/edge"
)

const testGap = second / 20

func withRenewalGap(c *Config) { c.RenewalGap, c.Settings.MaxKeys = testGap, 2000 }

// idleHolder has one lock on a connection of its own.
type idleHolder struct {
	r     *replica
	conn  *edge.Conn
	key   string
	token uint64
}

// newIdleHolder acquires a key. settle must get the acquire answered.
func newIdleHolder(r *replica, lease uint16, settle func()) idleHolder {
	h := idleHolder{r: r, conn: r.open(edge.V2{}), key: fmt.Sprint("key", r.node.table.Keys())}
	r.acquire(h.conn, h.key, 0, lease, 1)
	settle()
	h.token = r.node.table.LastToken()
	r.expect(h.conn, fmt.Sprintf("A %d 1 %s", h.token, h.key))
	return h
}

func (h idleHolder) renew(lease uint16) { h.r.keep(h.conn, h.key, h.token, lease) }

func (h idleHolder) expectRenewed() {
	h.r.t.Helper()
	h.r.expect(h.conn, fmt.Sprintf("K %d %s", h.token, h.key))
}

// inRenewalGap returns holders whose leases of 30 s are due for renewal, at the start of a gap.
func inRenewalGap(t *testing.T, count int, change ...func(*Config)) (*replica, []idleHolder) {
	r := newReplica(t, append([]func(*Config){withRenewalGap}, change...)...)
	holders := make([]idleHolder, 1+count)
	for i := range holders {
		holders[i] = newIdleHolder(r, 30, r.settle)
	}
	r.pass(10 * second) // this ends with an entry for log time, which must begin no gap
	holders[0].renew(30)
	r.settle()
	holders[0].expectRenewed()
	return r, holders[1:]
}

func TestAThousandRoutineRenewalsInASecondTakeTwentyEntries(t *testing.T) {
	r, holders := inRenewalGap(t, 1000)
	before := r.node.stats.Entries
	for _, h := range holders {
		h.renew(30)
		r.settle()
		r.pass(second / 1000)
	}
	if entries := r.node.stats.Entries - before; entries != 20 {
		t.Errorf("%d entries", entries)
	}
	for _, h := range holders {
		h.expectRenewed()
	}
	if hurried := r.node.renewals.hurried; len(hurried[0])+len(hurried[1]) != 100 {
		t.Errorf("%d and %d connections are remembered, want those of two entries", len(hurried[0]), len(hurried[1]))
	}
}

// The leases are unequal, and each client has a beat of its own. Otherwise the renewals would come together anyway.
func TestAFleetTakesTwentyEntriesASecondHoweverEarlyItRenews(t *testing.T) {
	const clients, beatsPerLease, seconds, step = 1000, 30, 20, second / 500
	for _, parts := range []consensus.MonotonicTime{3, 6} {
		r := newReplica(t, withRenewalGap)
		random := rand.New(rand.NewPCG(1, 2))
		due := map[consensus.MonotonicTime][]func(){} // by step
		for range clients {
			lease := uint16(20 + random.IntN(41))
			h := newIdleHolder(r, lease, r.settle)
			period, beat := consensus.MonotonicTime(lease)*second/parts, consensus.MonotonicTime(lease)*second/beatsPerLease
			phase := consensus.MonotonicTime(random.Int64N(int64(beat)))
			var plan func()
			plan = func() {
				at := r.now + period
				at -= (at + phase) % beat
				due[at/step+1] = append(due[at/step+1], func() { h.renew(lease); plan() })
			}
			plan()
		}
		var entries uint64
		for range 2 { // only the second time counts, when all clients have begun to renew
			before := r.node.stats.Entries
			for range seconds * second / step {
				r.pass(step)
				for _, renew := range due[r.now/step] {
					renew()
				}
				r.settle()
			}
			entries = r.node.stats.Entries - before
		}
		t.Logf("renewed after 1/%d of the lease: %d entries in %d s", parts, entries, seconds)
		if most := uint64(seconds * second / testGap); entries < most/2 || entries > most {
			t.Errorf("renewed after 1/%d of the lease: %d entries, want at most %d", parts, entries, most)
		}
	}
}

func TestARoutineRenewalWaitsExactlyUntilTheEndOfTheGap(t *testing.T) {
	r, holders := inRenewalGap(t, 1)
	h, end := holders[0], r.now+testGap
	r.pass(testGap - 1)
	h.renew(30)
	r.settle()
	r.expect(h.conn, "")
	if r.out.Wake != end {
		t.Errorf("the next round is wanted at %d, and the gap ends at %d", r.out.Wake, end)
	}
	r.pass(1)
	h.expectRenewed()
}

func TestWhichRenewalsAreRoutine(t *testing.T) {
	for name, c := range map[string]struct {
		lease, renewal uint16
		after          consensus.MonotonicTime
		waits          bool
	}{
		"after a third":                 {30, 30, 10 * second, true},
		"after an eighth":               {80, 80, 10 * second, true},
		"before an eighth":              {80, 80, 10*second - 1, false},
		"at once after the grant":       {30, 30, 0, false},
		"with two seconds left":         {10, 10, 8 * second, true},
		"with less left":                {10, 10, 8*second + 1, false},
		"of a short lease":              {2, 2, 2 * second / 3, false},
		"after the end":                 {5, 5, 6 * second, false},
		"for a much longer lease":       {30, 600, 10 * second, false},
		"that adds less than an eighth": {80, 79, 10 * second, false},
		"a check that extends nothing":  {30, 1, 10 * second, false},
	} {
		r := newReplica(t, withRenewalGap)
		first := newIdleHolder(r, 30, r.settle)
		r.pass(10*second - c.after)
		h := newIdleHolder(r, c.lease, r.settle)
		r.pass(c.after)
		first.renew(30)
		r.settle()
		h.renew(c.renewal)
		r.settle()
		if waits := len(r.got[h.conn]) == 0; waits != c.waits {
			t.Errorf("%s: waits is %v", name, waits)
		}
	}
}

func TestAnyOtherCommandTakesWaitingRenewalsAlong(t *testing.T) {
	for name, event := range map[string]func(r *replica, other idleHolder){
		"acquire":        func(r *replica, o idleHolder) { r.acquire(o.conn, "new", 0, 30, 2) },
		"release":        func(r *replica, o idleHolder) { r.release(o.conn, o.key, o.token) },
		"wrong token":    func(r *replica, o idleHolder) { r.keep(o.conn, o.key, 1, 30) },
		"unknown key":    func(r *replica, o idleHolder) { r.keep(o.conn, "new", o.token, 30) },
		"forced release": func(r *replica, o idleHolder) { _ = r.node.ForceRelease(o.key, o.token) },
		"drain":          func(r *replica, _ idleHolder) { r.node.Drain() },
	} {
		t.Run(name, func(t *testing.T) {
			r, holders := inRenewalGap(t, 2)
			holders[0].renew(30)
			r.settle()
			r.expect(holders[0].conn, "")
			before := r.node.stats.Entries
			event(r, holders[1])
			r.settle()
			holders[0].expectRenewed()
			if entries := r.node.stats.Entries - before; entries != 1 {
				t.Errorf("%d entries", entries)
			}
		})
	}
}

func TestWaitingRenewalsDelayNoDeadline(t *testing.T) {
	for name, c := range map[string]struct {
		lease, wait uint16
		answer      byte
	}{"expiry": {1, 5, 'A'}, "time-out": {5, 1, 'T'}} {
		r, holders := inRenewalGap(t, 2)
		waiter := r.open(edge.V2{})
		r.acquire(waiter, newIdleHolder(r, c.lease, r.settle).key, c.wait, 30, 2)
		r.settle()
		r.pass(second - 1)
		for _, h := range holders {
			h.renew(30)
			r.settle()
		}
		r.expect(holders[1].conn, "")
		r.pass(1)
		holders[1].expectRenewed()
		if got := r.got[waiter]; len(got) != 1 || got[0][0] != c.answer {
			t.Errorf("%s: the waiter was answered %q", name, got)
		}
	}
}

func TestACallerThatRenewsOneLockAfterAnotherWaitsOnlyOnce(t *testing.T) {
	r, holders := inRenewalGap(t, 21)
	caller, last := holders[0].conn, holders[20]
	holders[0].renew(30)
	r.pass(testGap)
	holders[0].expectRenewed()
	for i, h := range holders[1:19] {
		r.pass([]consensus.MonotonicTime{0, testGap / 3, testGap - 1}[i%3]) // its round trip
		h.conn = caller
		h.renew(30)
		r.settle()
		h.expectRenewed()
	}

	r.pass(testGap) // after a pause it is like any other holder
	holders[19].renew(30)
	r.settle()
	last.conn = caller
	last.renew(30)
	r.settle()
	r.expect(caller, "")
}

func TestRenewalsThatFillAnEntryDoNotWait(t *testing.T) {
	r, holders := inRenewalGap(t, 20, func(c *Config) { c.WindowBytes = 40 })
	for _, h := range holders {
		h.renew(30)
	}
	r.settle()
	for _, h := range holders {
		h.expectRenewed()
	}
}

func TestADeposedLeaderRedirectsWaitingRenewals(t *testing.T) {
	tr := newTrio(t, withRenewalGap)
	leader := tr.leader(nil)
	settle := func() { tr.pass(func() bool { return true }) }
	first, h := newIdleHolder(leader, 6, settle), newIdleHolder(leader, 6, settle)
	due := leader.now + 2*second
	tr.pass(func() bool { return leader.now >= due })
	first.renew(6)
	settle()
	h.renew(6)
	settle()
	leader.expect(h.conn, "")
	successor := tr.follower(leader)
	tr.handOver(leader, successor)
	leader.expect(h.conn, fmt.Sprintf("L %s, M %[1]s, end", successor.address()))
}
