package lockmodel

import (
	"fmt"
	"math"
	"math/rand/v2"
	"slices"
	"testing"

	"ticketing/lock"
	"ticketing/test/kit/need"
)

func jobsContest() contest {
	return contest{perEntry: lock.TimeoutsPerEntry, challenger: newTable, jobs: true}
}

func TestTableAgreesWithModelOnJobs(t *testing.T) {
	need.Slow(t)
	mustAgreeOnCases(t, jobsContest(), jobCases, jobCasesWithSmallBounds)
}

// mustAgreeOnCases goes on until the table has met every case.
func mustAgreeOnCases(t *testing.T, c contest, cases, withSmallBounds []string) {
	const logsMax = 50_000
	c.reached = tally{}
	if c.perEntry < poolMax {
		cases = slices.Concat(cases, withSmallBounds)
	}
	missing := cases
	logs := need.SizeUnlessShort[uint64](60, 2000)
	first := need.Seed(t)
	for seed := first; seed < first+logs || len(missing) > 0; seed++ {
		if seed == first+logsMax {
			t.Fatalf("%d logs from TEST_SEED=%d on have not reached %q", logsMax, first, missing)
		}
		if seed >= first+logs && !c.reachesAny(seed, missing) {
			continue
		}
		if log, difference := c.simulate(seed); difference != "" {
			c.fail(t, seed, log, difference)
		}
		missing = filter(missing, func(name string) bool { return c.reached[name] == 0 })
	}
	for _, name := range cases {
		t.Logf("%6d %s", c.reached[name], name)
	}
}

// reachesAny reports whether the log of a seed has one of cases, or breaks a promise. That is much quicker than a duel.
func (c contest) reachesAny(seed uint64, cases []string) bool {
	c.reached = tally{}
	b := breachBy(func() { c.playAlone(seed) })
	return b.promise != "" || slices.ContainsFunc(cases, func(name string) bool { return c.reached[name] > 0 })
}

// playAlone plays the log of a seed on the model only.
func (c contest) playAlone(seed uint64) {
	g := newGenerator(seed, c)
	for s, ok := g.next(); ok; s, ok = g.next() {
		countStepCases(c.reached, g.model, s)
		g.model.play(s)
	}
	countLosses(c.reached, g.model)
}

// steeredSource changes one number of a fixed random sequence for each byte that a fuzzer gives it.
type steeredSource struct {
	rand.Source
	steering []byte
}

func (s *steeredSource) Uint64() uint64 {
	n := s.Source.Uint64()
	if len(s.steering) > 0 {
		n ^= uint64(s.steering[0]) * 0x0101010101010101
		s.steering = s.steering[1:]
	}
	return n
}

func FuzzTableAgreesWithModel(f *testing.F) {
	for seed := range uint64(4) {
		f.Add(seed, make([]byte, 500))
	}
	f.Add(uint64(7), make([]byte, 500))
	f.Fuzz(func(t *testing.T, seed uint64, steering []byte) {
		c := jobsContest()
		c.stamps = seed%2 == 1
		c.away = seed%4 == 3
		c.waits = seed%8 == 7
		g := newGenerator(seed, c)
		g.rng = rand.New(&steeredSource{rand.NewPCG(seed, 1), steering})
		if log, difference := c.follow(g); difference != "" {
			t.Fatalf("%.20000s", c.story(log))
		}
	})
}

// playWithSmallBounds plays a random log of jobs, one with stamps and one with gone waiters on the model, in entries that often
// leave work over. Half of the last kind have the waiting periods of waitVersion.
func playWithSmallBounds(seed uint64) {
	for _, c := range []contest{{}, {stamps: true}, {stamps: true, away: true, waits: seed%4 >= 2}} {
		c.perEntry, c.jobs, c.reached = 2+int(seed%2)*2, true, tally{}
		c.playAlone(seed)
	}
}

func TestPromisesHoldWhenWorkIsLeftOver(t *testing.T) {
	first := need.Seed(t)
	for seed := first; seed < first+need.Size[uint64](100, 3000); seed++ {
		if b := breachBy(func() { playWithSmallBounds(seed) }); b.promise != "" {
			t.Fatalf("TEST_SEED=%d: %v", seed, b)
		}
	}
}

// A disconnect ends a reader's grant without an outcome, in its own entry or in the next. Only an expired reader is
// left then, so a standalone server lets a newcomer pass the queue.
func TestTheRefereeSeesGrantsEndWithoutAnOutcome(t *testing.T) {
	for _, perEntry := range []int{1, 2} {
		m := newReferee(perEntry, nil).model
		m.Start(0, Settings{Version: jobsVersion, MaxKeys: 9, MaxWaiters: 9, MaxWaitersPerKey: 9, TakeOverExpired: true, ReleaseOnDisconnect: true})
		m.Apply(0, parseBatch(t, "A c1 o1 w0 l60 a; Q c1 o2 w0 l60000 n0 y0 b; Q c2 o3 w0 l1000 n0 y0 b; A c3 o4 w60 l1 b; G c1"))
		var outcomes []Outcome
		if b := breachBy(func() { outcomes = m.Apply(2*second, parseBatch(t, "A c4 o5 w0 l1 b")) }); b.promise != "" {
			t.Errorf("with %d removals in an entry, %v", perEntry, b)
		} else if len(outcomes) != 1 || outcomes[0].Result != Granted || outcomes[0].Owner != 5 {
			t.Errorf("with %d removals in an entry, the outcomes are %+v, want the newcomer's grant", perEntry, outcomes)
		}
	}
}

// runCrowd lets jobs with overlapping pools ask again as soon as they have released their keys. The
// oldest grant is always the next to end. So the oldest waiter has its keys after one release
// for each key, and a job can be behind all the others.
func runCrowd(seed uint64, s subject) {
	const jobs, releases = 6, 200
	keys := []string{"a", "b", "c", "d", "e", "f", "g", "h"}
	g := &generator{rng: rand.New(rand.NewPCG(seed, 0)), keys: keys}
	s.play(step{start: &Settings{Version: jobsVersion, MaxKeys: 99, MaxWaiters: 99, MaxWaitersPerKey: 99}})
	var asks, batch []Command
	for job := range uint64(jobs) {
		c := Command{Op: JobRequest, Conn: 1, Owner: job, WaitMillis: math.MaxUint32, LeaseMillis: 50, Limit: 1, Set: g.pool()}
		c.Take = pick(g, 1, 1+g.rng.IntN(len(c.Set)))
		asks = append(asks, c)
		batch = append(batch, c)
	}
	var holding []Outcome
	var lastServed [jobs]int
	for round := range releases {
		holding = append(holding, filter(s.play(step{batch: batch}), func(o Outcome) bool { return o.Result == Granted })...)
		for _, o := range holding {
			lastServed[o.Owner] = round
		}
		if longest := slices.Min(lastServed[:]); len(holding) == 0 || round-longest > jobs*len(keys) {
			noStarvation.broken("%s has waited for %d releases", commandText(asks[slices.Index(lastServed[:], longest)]), round-longest)
		}
		oldest := holding[0]
		holding = holding[1:]
		batch = []Command{{Op: Release, Token: oldest.Token, Key: oldest.Key}, asks[oldest.Owner]}
	}
}

func TestNobodyStarves(t *testing.T) {
	first := need.Seed(t)
	for seed := first; seed < first+need.Size[uint64](20, 400); seed++ {
		for _, s := range []subject{New(lock.TimeoutsPerEntry), newTable()} {
			if b := breachBy(func() { runCrowd(seed, s) }); b.promise != "" {
				t.Fatalf("TEST_SEED=%d, %T: %v", seed, s, b)
			}
		}
	}
}

// largeWaiter returns an S that waits for some of so many keys, with a number and a holder ID of its own.
func largeWaiter(number uint64, keys int) Command {
	c := Command{Op: JobRequest, Conn: 2, Owner: number, WaitMillis: 60_000, LeaseMillis: 50, Limit: 1, Take: 2}
	c.Holder = [16]byte{1, byte(number), byte(number >> 8)}
	for i := range keys {
		c.Set = append(c.Set, fmt.Sprintf("%02d", i))
	}
	return c
}

func largeWaiters(n uint64) (batch []Command) {
	for number := range n {
		batch = append(batch, largeWaiter(number, poolMax))
	}
	return batch
}

// waitingPeriodFor returns settings with which every acquire waits at first, and no other cap is met.
func waitingPeriodFor(length uint64) *Settings {
	return &Settings{Version: jobsVersion, MaxKeys: 1 << 20, MaxWaiters: 1 << 20, MaxWaitersPerKey: 1 << 20, GrantAfter: length}
}

func TestTheCapOnLargeWaiters(t *testing.T) {
	need.Slow(t)
	const full, rest = lock.LargeWaiterKeysMax / poolMax, lock.LargeWaiterKeysMax % poolMax
	retry, successor := largeWaiter(0, poolMax), largeWaiter(1, poolMax)
	retry.Try++
	successor.Owner = 9000
	settings := waitingPeriodFor(60 * second)
	m, other := New(lock.TimeoutsPerEntry), newTable()
	for _, s := range []struct {
		what string
		step step
		busy int
	}{
		{"the start", step{start: settings}, 0},
		{"as many of the largest as fit", step{batch: largeWaiters(full)}, 0},
		{"one key too many", step{batch: []Command{largeWaiter(9001, rest+1)}}, 1},
		{"the last keys", step{batch: []Command{largeWaiter(9002, rest)}}, 0},
		{"a small one, and the smallest large one", step{batch: []Command{largeWaiter(9003, lockSetMax), largeWaiter(9004, lockSetMax+1)}}, 1},
		{"a new leader", step{start: settings, snapshot: 1 << 30}, 0},
		{"detached waiters count", step{batch: []Command{largeWaiter(9005, lockSetMax+1)}}, 1},
		{"an acquire with a predecessor has no cap", step{batch: []Command{retry, successor}}, 0},
		{"a withdrawal makes space", step{batch: []Command{{Op: Withdraw, Owner: 2, Key: "00"}, largeWaiter(9006, poolMax), largeWaiter(9007, lockSetMax+1)}}, 1},
	} {
		if difference := compare(m, other, s.step); difference != "" {
			t.Fatalf("%s: %.2000s", s.what, difference)
		}
		busy := filter(m.outcomes, func(o Outcome) bool { return o.Result == Busy })
		if s.step.start == nil && len(busy) != s.busy {
			t.Fatalf("%s: %d are busy, want %d", s.what, len(busy), s.busy)
		}
	}
}

// A few large waiters use up the real limits of an entry. Then the holder IDs of the last ones are used again.
func TestTableAgreesWithModelOnJobsThatAreLeftOver(t *testing.T) {
	need.Slow(t)
	const many = 2*lock.RemovalsPerEntry/poolMax + 10
	acquire, try, find := largeWaiter(many-1, poolMax), largeWaiter(many-2, poolMax), largeWaiter(many-3, poolMax)
	acquire.Owner = 9000
	try.Owner = 9001
	try.WaitMillis = 0
	again := []Command{acquire, try, {Op: FindHolder, Conn: 3, Owner: 9002, Holder: find.Holder, Set: find.Set}}
	settings := waitingPeriodFor(2 * gracePeriod)
	for name, steps := range map[string][]step{
		"overdue":                 {{now: 60 * second, batch: again}},
		"of a closing connection": {{now: gracePeriod, batch: append(parseBatch(t, "G c2"), again...)}},
		"detached and too late":   {{start: settings}, {now: gracePeriod, batch: again}},
	} {
		log := slices.Concat([]step{{start: settings}, {batch: largeWaiters(many)}}, steps)
		now := log[len(log)-1].now
		log = append(log, step{now: now, snapshot: 1 << 30, probe: probe{keys: []string{"00", "63"}}}, step{now: now + gracePeriod})
		if at, difference := jobsContest().duel(log); at >= 0 {
			t.Errorf("waiters that are %s, step %d: %.2000s", name, at, difference)
		}
	}
}
