package lockmodel

import (
	"fmt"
	"math"
	"slices"
	"testing"

	"ticketing/lock"
	"ticketing/test/kit/need"
)

func TestReleaseLater(t *testing.T) {
	const done = `
		0s start REGIME rules=4 tie
		0s Q c1 o1 w0 l9000 n1 y0 k = A c1 o1 t1 k
		1s L c1 t1 l2000 k          = R c1 t1 k`
	const unchanged = `
		show k t1 o1 0s..3s done`
	claimBoth(t, "it can shorten a lease", done+unchanged)
	claimBoth(t, "it can extend one, up to the longest delay", `
		0s start REGIME rules=4
		0s A c1 o1 w0 l1 k; L c2 t1 l4294967295 k = A c1 o1 t1 k; R c2 t1 k
		show k t1 o1 0s..1193h2m47.295s done`)
	claimBoth(t, "the key is kept until then", done+`
		2.999999999s E t1 k; A c2 o2 w9 l1 k =
		3s E t1 k = A c2 o2 t2 k`)
	claimBoth(t, "renewals are refused", done+`
		2s P c1 t1 l9000 k; K c1 t1 l9 k = N c1 t1 k; N c1 t1 k`+unchanged)
	claimBoth(t, "a later try times out", done+`
		2s Q c2 o1 w9 l50 n1 y1 k = T c2 o1 k`+unchanged)
	claimBoth(t, "a withdrawal, a disconnect and the loss of the grant's answer change nothing", done+`
		2s W c1 o1 k; F c0 t1 k; G c1 = W c1 o1 k; N c0 t1 k`+unchanged)
	claimBoth(t, "a repeat succeeds until the end, and does not move it", done+`
		2s L c2 t1 l9000 k; L c2 t1 l0 k = R c2 t1 k; R c2 t1 k
		3s L c2 t1 l9000 k = N c2 t1 k`+unchanged)
	claimBoth(t, "a plain release ends it at once", done+`
		2s A c2 o2 w9 l1 k; R c3 t1 k = R c3 t1 k; A c2 o2 t2 k`)
	claimBoth(t, "so does a forced one", done+`
		2s X c0 t1 k = R c0 t1 k
		show`)
	claim(t, "at its deadline it is expired like any other", `
		0s start lazy rules=4
		0s Q c1 o1 w0 l9000 n1 y0 k; L c1 t1 l1000 k = A c1 o1 t1 k; R c1 t1 k
		1s Q c2 o1 w0 l50 n1 y1 k = A c2 o1 t2 k`)
	claimBoth(t, "without a delay, or for an expired grant, it is a plain release", `
		0s start REGIME rules=4
		0s A c1 o1 w0 l1 k; A c2 o2 w9 l1 k; L c1 t1 l0 k = A c1 o1 t1 k; R c1 t1 k; A c2 o2 t2 k
		1s L c2 t2 l9000 k; L c2 t2 l9000 k = R c2 t2 k; N c2 t2 k
		show`)
	claimBoth(t, "it names a set by its first key, and keeps a place", `
		0s start REGIME rules=4
		0s Q c1 o1 w0 l50 n1 y0 a+b; L c1 t1 l9 b; L c1 t1 l9 a = A c1 o1 t1 a(2); M c1 t1 b; R c1 t1 a
		0s Q c1 o2 w0 l50 n2 y0 k; L c1 t2 l9 k; Q c1 o3 w0 l50 n2 y0 k = A c1 o2 t2 k p0; R c1 t2 k; A c1 o3 t3 k p1`)
}

func TestHoldsBeyondTheKeyCapCountAsWaiters(t *testing.T) {
	const surplus = `
		0s Q c1 o1 w0 l50 n0 y0 k; Q c1 o2 w9 l50 n1 y0 k; Q c1 o3 w9 l50 n0 y0 k = A c1 o1 t1 k
		0s W c1 o2 k = T c1 o2 k; W c1 o2 k; A c1 o3 t2 k
		0s Q c1 o4 w9 l50 n1 y0 k; Q c1 o5 w9 l50 n0 y0 k =`
	claimBoth(t, "under rules 4", "0s start REGIME rules=4 keys=1 waiters=2"+surplus+" B c1 o5 k")
	claimBoth(t, "not before", "0s start REGIME rules=3 keys=1 waiters=2"+surplus)
}

// A script's entry has two removals.
func TestWorkThatAnEntryLeavesOver(t *testing.T) {
	claimBoth(t, "the grants of a connection", `
		0s start REGIME rules=4 tie
		0s A c1 o1 w0 l9 a; A c1 o1 w0 l9 b; A c1 o1 w0 l9 c; A c2 o2 w9 l1 c = A c1 o1 t1 a; A c1 o1 t2 b; A c1 o1 t3 c
		0s G c1 =
		0s = A c2 o2 t4 c`)
	claimBoth(t, "they are not renewed meanwhile, since the next entry would break that promise", `
		0s start REGIME rules=4 tie
		0s A c1 o1 w0 l9 a; A c1 o1 w0 l9 b; A c1 o1 w0 l9 c; A c2 o2 w9 l1 c = A c1 o1 t1 a; A c1 o1 t2 b; A c1 o1 t3 c
		0s G c1; P c3 t3 l9000 c; K c3 t3 l9 c = N c3 t3 c; N c3 t3 c
		0s = A c2 o2 t4 c`)
	claimBoth(t, "its waiters, which get no grant meanwhile", `
		0s start REGIME rules=4
		10s A c1 o1 w0 l9 k; A c2 o2 w9 l1 k; A c2 o3 w9 l1 k; A c2 o4 w9 l1 k; A c3 o5 w9 l1 k = A c1 o1 t1 k
		10s G c2; R c1 t1 k = R c1 t1 k
		10s = A c3 o5 t2 k`)
	claimBoth(t, "overdue waiters in front of a free key", `
		0s start REGIME rules=4
		0s A c1 o1 w0 l9 k; A c2 o2 w1 l1 k; A c2 o3 w1 l1 k; A c2 o4 w1 l1 k; A c2 o5 w1 l1 k; A c2 o6 w1 l1 k; A c3 o7 w9 l1 k = A c1 o1 t1 k
		1s R c1 t1 k = T c2 o2 k; T c2 o3 k; R c1 t1 k; T c2 o4 k; T c2 o5 k
		1s = T c2 o6 k; A c3 o7 t2 k`)
	claimBoth(t, "a set counts for each key, and the one that exceeds the limit still goes", `
		0s start REGIME rules=4
		0s A c1 o1 w0 l9 a; Q c2 o2 w9 l1 n1 y0 a+b+c; Q c2 o3 w9 l1 n1 y0 a+d+e = A c1 o1 t1 a
		1s = T c2 o2 a(3)
		1s = T c2 o3 a(3)`)
}

func TestTableAgreesWithModelOnWorkThatIsLeftOver(t *testing.T) {
	need.Nightly(t) // the model takes seconds for so many waiters
	for name, log := range logsWithWorkLeftOver(t) {
		if at, difference := (contest{perEntry: lock.RemovalsPerEntry, challenger: newTable}).duel(log); at >= 0 {
			t.Errorf("%s, step %d: %.2000s", name, at, difference)
		}
	}
}

// Random logs rarely reach the real limits of an entry, so each of these logs exceeds one. A
// snapshot replaces the table while the work is half done.
func logsWithWorkLeftOver(t *testing.T) map[string][]step {
	t.Helper()
	const many, whole, later = lock.RemovalsPerEntry + 10, 1 << 30, 2 * gracePeriod
	roomy := Settings{Version: releaseLaterVersion, MaxKeys: 1 << 20, MaxWaiters: 1 << 20, MaxWaitersPerKey: 1 << 20, ReleaseOnDisconnect: true}
	tight := roomy
	tight.MaxWaiters = 1
	times := func(n int, command func(i uint64) Command) (batch []Command) {
		for i := range uint64(n) {
			batch = append(batch, command(i))
		}
		return batch
	}
	wait := func(i uint64) Command {
		return Command{Op: Request, Conn: 2, Owner: i, WaitMillis: math.MaxUint32, LeaseMillis: 50, Limit: 1, Set: []string{"a"}}
	}
	resumeBackwards := func(i uint64) Command {
		c := wait(many - 1 - i)
		c.Try = 1
		return c
	}
	hold := func(i uint64) Command { return Command{Op: Acquire, Conn: 2, Lease: 99, Key: fmt.Sprint(i)} }
	waitInWire3 := func(uint64) Command { return Command{Op: AcquireSet, Conn: 2, WaitMillis: 60_000, Set: []string{"a"}} }
	waitForSet := func(i uint64) Command {
		c := wait(i)
		c.WaitMillis, c.Set = 60_000, []string{"a", "b", "c"}
		return c
	}
	readSet := func(i uint64) Command {
		c := waitForSet(i)
		c.Limit = 0
		return c
	}
	leave := step{now: later, batch: parseBatch(t, "A c3 o3 w9 l9 a; G c2; R c1 t1 a")}
	// Each key passes to one reader, and is paused for the second once the entry has no sharers
	// left. If the next entry went on at all of them, it would find that those readers have left.
	const pausing = 2 * many
	read := func(i uint64) Command {
		return Command{Op: Request, Conn: 3, Owner: i, WaitMillis: math.MaxUint32, LeaseMillis: 50, Set: []string{fmt.Sprint(i / 2)}}
	}
	release := func(i uint64) Command { return Command{Op: Release, Token: 2 + i, Key: fmt.Sprint(i)} }
	withdraw := func(i uint64) Command { return Command{Op: Withdraw, Owner: 2*i + 1, Key: fmt.Sprint(i)} }
	renewLast := Command{Op: Renew, Conn: 3, Token: 1 + many, LeaseMillis: 50, Key: fmt.Sprint(many - 1)}
	logs := map[string][]step{
		"grants":             {{batch: times(many, hold)}, {now: later, batch: append(slices.Clone(leave.batch), renewLast)}},
		"resumed waiters":    {{batch: slices.Concat(times(many, wait), times(many, resumeBackwards))}, leave},
		"overdue waiters":    {{batch: times(2*many, waitInWire3)}, {now: 60 * second, batch: parseBatch(t, "R c1 t1 a")}},
		"waiters of wire 3":  {{batch: times(many, waitInWire3)}, {now: later, start: &roomy}},
		"waiters beyond cap": {{batch: times(many, wait)}, {now: later, start: &tight}},
		"lapsed waiters":     {{batch: times(2*many, wait)}, {start: &roomy}, {now: later, batch: parseBatch(t, "D")}},
		"overdue sets":       {{batch: times(many, waitForSet)}, {now: 60 * second, batch: parseBatch(t, "R c1 t1 a")}},
		"lapsed sets":        {{batch: times(many, waitForSet)}, {start: &roomy}, {now: later, batch: parseBatch(t, "D")}},
		"shared sets":        {{batch: times(many/2, readSet)}, {batch: parseBatch(t, "R c1 t1 a")}},
		"paused keys":        {{batch: slices.Concat(times(pausing, hold), times(2*pausing, read), times(pausing, release), times(pausing, withdraw))}},
	}
	for name, steps := range logs {
		log := slices.Concat([]step{{start: &roomy}, {batch: parseBatch(t, "A c1 o1 w0 l99 a")}}, steps)
		last := &log[len(log)-1]
		last.probe.keys = []string{"a"}
		logs[name] = append(log, step{now: last.now, snapshot: whole}, step{now: last.now})
	}
	return logs
}
