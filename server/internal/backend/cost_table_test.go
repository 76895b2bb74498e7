package backend

import (
	"testing"
	"time"

	"ticketing/lock"
)

// bareTable is a lock table without a leader, which would end what has expired before a job
// can meet it. Its tokens begin at 1.
type bareTable struct {
	*lock.Table
	settings lock.Settings
	now      lock.Time
	requests uint64
	last     lock.Result
	b        *testing.B
}

func newBareTable(b *testing.B, change ...func(*lock.Settings)) *bareTable {
	t := &bareTable{Table: lock.New(), b: b}
	t.settings = lock.Settings{Version: lock.Version, MaxKeys: 1 << 20, MaxWaiters: 1 << 20, MaxWaitersPerKey: 1 << 16, TakeOverExpired: true}
	for _, f := range change {
		f(&t.settings)
	}
	t.newLeader()
	return t
}

func releaseOnDisconnect(s *lock.Settings) { s.ReleaseOnDisconnect = true }

func (t *bareTable) Outcome(o *lock.Outcome) { t.last = o.Result }
func (t *bareTable) newLeader()              { t.Start(t.now, t.settings) }
func (t *bareTable) apply(batch []byte)      { t.Apply(t.now, batch, t) }
func (t *bareTable) pass(d time.Duration)    { t.now += lock.Time(d) }

// expect also proves that a job does what its name says.
func (t *bareTable) expect(want lock.Result, batch []byte) {
	if t.apply(batch); t.last != want {
		t.b.Fatalf("the last outcome is %v, want %v", t.last, want)
	}
}

// times applies n commands, in one entry.
func (t *bareTable) times(n int, command func(i int) []byte) *bareTable {
	var batch []byte
	for i := range n {
		batch = append(batch, command(i)...)
	}
	t.apply(batch)
	return t
}

// request is a new request of connection 1, with a lease of a minute.
func (t *bareTable) request(key []byte, limit uint16, wait time.Duration) []byte {
	t.requests++
	return lock.AppendRequest(nil, 1, &lock.Request{
		Number: t.requests, WaitMillis: uint32(wait.Milliseconds()), LeaseMillis: 60_000, Limit: limit, Keys: [][]byte{key},
	})
}

// locks acquires n keys, or waits for them if they are held.
func (t *bareTable) locks(n int) *bareTable {
	return t.times(n, func(i int) []byte { return t.request(numberedKey(i), 1, time.Hour) })
}

// crowd acquires firstKey n times.
func (t *bareTable) crowd(n int, limit uint16, wait time.Duration) *bareTable {
	return t.times(n, func(int) []byte { return t.request(firstKey, limit, wait) })
}

func (t *bareTable) release(token uint64, key []byte) {
	t.apply(lock.AppendRelease(nil, 1, token, key))
}

// settleWaiters times the entries that the leader proposes at once.
func (t *bareTable) settleWaiters(w *stopwatch) {
	for at, ok := t.NextWait(); ok && at <= t.now; at, ok = t.NextWait() {
		w.time(func() { t.apply(nil) })
	}
}

var firstKey, otherKey = numberedKey(0), []byte("other")

// applyingJobs are the commands, and what else entries cause.
func applyingJobs() (all []job) {
	for _, group := range [][]job{commandJobs(), rules5Jobs(), rules6Jobs(), crowdJobs(), tableJobs(), slicedJobs(), growingJobs()} {
		all = append(all, group...)
	}
	return all
}

func commandJobs() []job {
	everyCommand := func(t *bareTable, key []byte, limit uint16) {
		set := [][]byte{otherKey, []byte("set")}
		for _, end := range []func([]byte, lock.Conn, uint64, []byte) []byte{lock.AppendRelease, lock.AppendRevoke, lock.AppendForce} {
			t.expect(lock.Granted, t.request(key, limit, 0))
			t.expect(lock.Kept, lock.AppendKeep(lock.AppendRenew(nil, 1, t.LastToken(), 70_000, key), 1, t.LastToken(), 80, key))
			t.expect(lock.Released, end(lock.AppendExpire(nil, t.LastToken(), key), 1, t.LastToken(), key))
		}
		t.expect(lock.Withdrawn, lock.AppendWithdraw(t.request(key, 1, time.Hour), 1, t.requests, key))
		t.expect(lock.Granted, lock.AppendAcquireSet(lock.AppendIdentify(nil, 2, "address", ""), 2, 0, 0, 60, set))
		t.expect(lock.Released, lock.AppendDisconnect(lock.AppendReleaseSet(lock.AppendClock(nil, 1), 2, 0, t.LastToken(), set), 2))
	}
	return []job{
		{"every command beside many locks", usualTable, flat, func(b *testing.B, n int, w *stopwatch) {
			t := newBareTable(b).locks(n)
			w.repeat(func() { everyCommand(t, []byte("new"), 1) })
		}},
		{"every command among readers", usualCrowd, flat, func(b *testing.B, n int, w *stopwatch) {
			t := newBareTable(b).crowd(n, 0, 0)
			w.repeat(func() { everyCommand(t, firstKey, 0) })
		}},
		{"every command in a semaphore", usualCrowd, flat, func(b *testing.B, n int, w *stopwatch) {
			t := newBareTable(b).crowd(n, 1<<16-1, 0)
			w.repeat(func() { everyCommand(t, firstKey, 1<<16-1) })
		}},
		{"refusals among expired readers", usualCrowd, flat, func(b *testing.B, n int, w *stopwatch) {
			t := newBareTable(b).crowd(n, 0, 0)
			t.pass(30 * time.Second)
			t.crowd(2, 0, 0).pass(30 * time.Second)
			refuse := func() { t.expect(lock.TimedOut, t.request(firstKey, 2, 0)) }
			refuse() // the first counts them
			w.repeat(refuse)
		}},
		{"refusals at the key cap in a mass expiry", usualTable, flat, func(b *testing.B, n int, w *stopwatch) {
			t := newBareTable(b, func(s *lock.Settings) { s.MaxKeys = uint32(n) }).locks(n).locks(n)
			t.pass(time.Minute)
			refuse := func() { t.expect(lock.Busy, t.request(otherKey, 1, 0)) }
			refuse() // the first sets them aside
			w.repeat(refuse)
		}},
	}
}

// rules5Jobs are the commands for pools and holder IDs.
func rules5Jobs() []job {
	asHolder := func(t *bareTable, holder int, limit uint16, keys ...[]byte) []byte {
		t.requests++
		return lock.AppendRequest(nil, 1, &lock.Request{
			Number: t.requests, WaitMillis: 3_600_000, LeaseMillis: 60_000, Limit: limit, Keys: keys, Take: 1, Holder: numberedHolder(holder),
		})
	}
	first, pool := [][]byte{firstKey}, [][]byte{firstKey, otherKey}
	return []job{
		{"every command of a holder ID in a semaphore", usualCrowd, flat, func(b *testing.B, n int, w *stopwatch) {
			const limit = 1<<16 - 1
			t := newBareTable(b)
			t.times(n, func(i int) []byte { return asHolder(t, i, limit, firstKey) })
			w.repeat(func() {
				t.expect(lock.Granted, asHolder(t, n/2, limit, firstKey))
				t.expect(lock.Kept, lock.AppendRenewHolder(nil, 1, 0, 70_000, numberedHolder(n/2), first))
				t.expect(lock.Found, lock.AppendFindHolder(nil, 1, 0, numberedHolder(n/2), first))
			})
		}},
		{"supersession and hand-off among many pools", usualCrowd, flat, func(b *testing.B, n int, w *stopwatch) {
			t := newBareTable(b)
			t.times(n, func(i int) []byte { return asHolder(t, i, 1, pool...) })
			w.repeat(func() {
				t.expect(lock.TimedOut, asHolder(t, n/2, 1, pool...))
				t.expect(lock.Granted, lock.AppendRelease(nil, 1, t.LastToken(), otherKey))
			})
		}},
	}
}

// rules6Jobs are stamps, and a change of leader among keepers.
func rules6Jobs() []job {
	const perWaiter = 2 // a tighter bound than flat
	pool := [][]byte{firstKey, otherKey}
	// stamped waits for the pool, at a position that depends on its number and is seldom the last.
	stamped := func(number int, try uint16) []byte {
		return lock.AppendRequest(nil, 1, &lock.Request{
			Number: uint64(number), WaitMillis: 3_600_000, LeaseMillis: 60_000, Limit: 1, Try: try, Keys: pool, Take: 1,
			Stamp: 1 + lock.Time(number)*7919%1_000_003,
		})
	}
	withWaiters := func(b *testing.B, n int) *bareTable {
		t := newBareTable(b)
		t.pass(time.Second)
		t.apply(lock.AppendAcquireSet(nil, 1, 0, 0, 3600, pool))
		return t.times(n, func(i int) []byte { return stamped(i, 0) })
	}
	return []job{
		{"a stamped request and its withdrawal", usualCrowd, perWaiter, func(b *testing.B, n int, w *stopwatch) {
			t, number := withWaiters(b, n), n
			w.repeat(func() {
				number++
				t.expect(lock.Withdrawn, lock.AppendWithdraw(stamped(number, 0), 1, uint64(number), firstKey))
			})
		}},
		{"a new leader and the return of each keeper", usualCrowd, perWaiter, func(b *testing.B, n int, w *stopwatch) {
			t, number := withWaiters(b, n), n
			w.average(n, func() {
				if number == n {
					t.newLeader()
				}
				number--
				t.apply(stamped(number, 1))
			})
			if t.Detached() != 0 {
				b.Fatalf("%d positions are still detached", t.Detached())
			}
		}},
		{"a refusal behind keepers", usualCrowd, perWaiter, func(b *testing.B, n int, w *stopwatch) {
			t := withWaiters(b, n)
			t.requests = uint64(n)
			t.newLeader()
			t.apply(lock.AppendRelease(nil, 1, t.LastToken(), firstKey))
			w.repeat(func() { t.expect(lock.TimedOut, t.request(firstKey, 1, 0)) })
		}},
		{"the grace period of keepers ends", usualCrowd, flat, func(b *testing.B, n int, w *stopwatch) {
			t := withWaiters(b, n)
			t.newLeader()
			t.now += lock.GracePeriod
			t.settleWaiters(w)
		}},
	}
}

func crowdJobs() []job {
	return []job{
		{"hand-off to one of many", usualCrowd, flat, func(b *testing.B, n int, w *stopwatch) {
			t := newBareTable(b).crowd(n, 1, time.Hour)
			w.repeat(func() { t.expect(lock.Granted, lock.AppendRelease(nil, 1, t.LastToken(), firstKey)) })
		}},
		{"hand-off to many readers", usualCrowd, flat, func(b *testing.B, n int, w *stopwatch) {
			t := newBareTable(b).locks(1).crowd(n, 0, time.Hour)
			w.time(func() { t.release(1, firstKey) })
			t.settleWaiters(w)
		}},
		{"many waits end", usualCrowd, flat, func(b *testing.B, n int, w *stopwatch) {
			t := newBareTable(b).crowd(n, 1, time.Second)
			t.pass(time.Second)
			t.settleWaiters(w)
		}},
		{"the grace period ends", usualCrowd, flat, func(b *testing.B, n int, w *stopwatch) {
			t := newBareTable(b).crowd(n, 1, time.Hour)
			t.newLeader()
			t.now += lock.GracePeriod
			t.settleWaiters(w)
		}},
		{"reconnects with one owner number", usualCrowd, flat, func(b *testing.B, n int, w *stopwatch) {
			wait := func(c lock.Conn, owner uint64) []byte { return lock.AppendAcquire(nil, c, owner, 60, 60, firstKey) }
			t := newBareTable(b).locks(1)
			t.apply(lock.AppendDisconnect(wait(2, 1), 2)) // somebody stays detached
			t.apply(wait(3, 0))
			t.times(n, func(int) []byte { return wait(4, 0) })
			w.repeat(func() { t.apply(append(append(lock.AppendDisconnect(nil, 3), wait(3, 0)...), wait(4, 0)...)) })
		}},
	}
}

func tableJobs() []job {
	return []job{
		{"new leaders and drains", usualTable, flat, func(b *testing.B, n int, w *stopwatch) {
			t := newBareTable(b, releaseOnDisconnect).locks(n).locks(n)
			w.repeat(func() {
				t.expect(lock.Granted, lock.AppendDrain(t.request(otherKey, 0, 0)))
				t.newLeader()
			})
		}},
		{"digest", usualTable, flat, func(b *testing.B, n int, w *stopwatch) {
			t := newBareTable(b).locks(n)
			w.time(func() { t.Digest() })
			t.times(10_000, func(i int) []byte { return t.request(numberedKey(n+i), 1, 0) })
			w.time(func() { t.Digest() })
		}},
		{"snapshot and restore", usualResizedTable, flat, func(b *testing.B, n int, w *stopwatch) {
			t, restorer := newBareTable(b).locks(n).locks(n), lock.NewRestorer()
			var snapshot *lock.Snapshot
			w.time(func() { snapshot = t.Snapshot() })
			for last := false; !last; {
				var chunk []byte
				w.time(func() { chunk, last = snapshot.Next(256 << 10) })
				w.time(func() { _ = restorer.Add(chunk) }) // Table returns the error again
			}
			w.time(func() {
				if _, err := restorer.Table(); err != nil {
					b.Fatal(err)
				}
			})
		}},
	}
}

// slicedJobs are what one entry had to do in full before rules 4.
func slicedJobs() []job {
	disconnect := lock.AppendDisconnect(nil, 1)
	return []job{
		{"disconnect with many waiters", usualCrowd, flat, func(b *testing.B, n int, w *stopwatch) {
			t := newBareTable(b).crowd(n, 1, time.Hour)
			t.now += lock.GracePeriod
			w.time(func() { t.apply(disconnect) })
			t.settleWaiters(w)
		}},
		{"disconnect with many bound grants", usualResizedTable, flat, func(b *testing.B, n int, w *stopwatch) {
			t := newBareTable(b, releaseOnDisconnect).locks(n)
			w.time(func() { t.apply(disconnect) })
			t.settleWaiters(w)
		}},
		{"hand-off past many overdue waiters", 2 * usualCrowd, flat, func(b *testing.B, n int, w *stopwatch) {
			t := newBareTable(b, func(s *lock.Settings) { s.MaxWaitersPerKey = uint32(n) }).crowd(n, 1, time.Second)
			t.pass(time.Second)
			w.time(func() { t.release(1, firstKey) })
			t.settleWaiters(w)
		}},
		{"an entry with many paused keys", usualCrowd, flat, func(b *testing.B, n int, w *stopwatch) {
			t := newBareTable(b).locks(n)
			t.times(3*n, func(i int) []byte { return t.request(numberedKey(i/3), 0, time.Hour) })
			t.times(n, func(i int) []byte { return lock.AppendRelease(nil, 1, uint64(i+1), numberedKey(i)) })
			w.time(func() { t.apply(nil) })
			t.settleWaiters(w)
		}},
		{"a new leader with waiters of wire 3", usualCrowd, flat, func(b *testing.B, n int, w *stopwatch) {
			t := newBareTable(b).times(n, func(int) []byte { return lock.AppendAcquireSet(nil, 1, 0, 60_000, 60, [][]byte{firstKey}) })
			w.time(t.newLeader)
			t.settleWaiters(w)
		}},
		{"a new leader with lapsed waiters", usualCrowd, flat, func(b *testing.B, n int, w *stopwatch) {
			t := newBareTable(b).crowd(n+lock.TimeoutsPerEntry, 1, time.Hour)
			t.newLeader()
			t.now += lock.GracePeriod
			t.apply(nil)
			w.time(t.newLeader)
			t.settleWaiters(w)
		}},
	}
}

// growingJobs are what one entry has to do in full. docs/internals/TABLE.md lists them.
func growingJobs() []job {
	return []job{
		{"take-over from many expired readers", usualCrowd, linear, func(b *testing.B, n int, w *stopwatch) {
			t := newBareTable(b).crowd(n, 0, 0)
			t.pass(time.Minute)
			w.time(func() { t.expect(lock.Granted, t.request(firstKey, 1, 0)) })
		}},
		{"a deposed leader finds its waiters", usualCrowd, linear, func(b *testing.B, n int, w *stopwatch) {
			t := newBareTable(b).crowd(n, 1, time.Hour)
			w.time(func() { t.EachWaiting(func(lock.Conn, uint64, int) {}) })
		}},
		{"the first refusal at the key cap", usualCrowd, linear, func(b *testing.B, n int, w *stopwatch) {
			t := newBareTable(b, func(s *lock.Settings) { s.MaxKeys = uint32(n) }).locks(n).locks(n)
			t.pass(time.Minute)
			w.time(func() { t.expect(lock.Busy, t.request(otherKey, 1, 0)) })
		}},
	}
}
