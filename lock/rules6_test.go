package lock

import (
	"fmt"
	"slices"
	"strings"
	"testing"

	"pgregory.net/rapid"

	"ticketing/test/kit/need"
)

// The scenarios testdata/stamps_*, testdata/keepers_* and testdata/superseded_* have the rules themselves.

func tableOfRules6() *Table {
	return tableOfRules4(func(s *Settings) { s.Version = StampsVersion })
}

// stampedCommands returns each form of the command that StampsVersion brought.
func stampedCommands() [][]byte {
	return [][]byte{
		AppendRequest(nil, 1, &Request{Number: 1, LeaseMillis: 9, Limit: 1, Keys: poolOf(0, 3), CallID: CallID{8}, Take: 2, Stamp: 1}),
		AppendRequest(nil, 1, &Request{Number: 2, WaitMillis: 9, Limit: 1, Keys: poolOf(0, PoolMax), Take: 1, Holder: HolderID{7}, Stamp: never}),
	}
}

// waitingJob is a request for one of keys, which waits without limit.
func waitingJob(number uint64, stamp Time, keys ...string) *Request {
	return &Request{Number: number, WaitMillis: WaitForever, LeaseMillis: 60_000, Limit: 1, Keys: keysOf(keys...), Take: 1, Stamp: stamp}
}

func TestRules6AreUnchanged(t *testing.T) {
	need.Slow(t)
	got := sumOfWalksWithJobs(func(_ uint64, s *Settings) { s.Version = StampsVersion })
	if want := "29008dbbb8957c244608a907a91d09a5"; got != want {
		t.Errorf("the sum is %s, want %s", got, want)
	}
}

func TestAStampPanicsUnderRules5(t *testing.T) {
	for _, command := range stampedCommands() {
		mustPanic(t, func() { tableOfRules5().Apply(0, command, &discard{}) }, "version 5")
	}
}

func TestAStampOfZeroIsNeverWritten(t *testing.T) {
	command := stampedCommands()[0]
	clear(command[requestHeadLen+2:][:8])
	if _, err := Decode(command); err == nil {
		t.Error("a T without a stamp is read")
	}
	if got := New().Stamp(); got == 0 {
		t.Error("a new table has the stamp 0")
	}
}

// The log has no grace period and no holder ID, which would bring the other new rules into play.
func TestWithoutStampsRules6HaveTheOrderOfRules5(t *testing.T) {
	rapid.Check(t, func(t *rapid.T) {
		w, newer := &walk{dice: rapidDice{t}, table: New(), keys: 6, conns: 4}, New()
		s := w.settings()
		s.MaxWaiters *= 4
		for table, version := range map[*Table]uint32{w.table: JobsVersion, newer: StampsVersion} {
			s.Version = version
			table.Start(0, s)
		}
		for i := range 60 {
			e := entry{now: max(w.time(), GracePeriod)}
			for range w.IntN(8) {
				for sent, command := range Commands(w.command(nil, e.now)) {
					if sent.command.op != opDrain && !sent.HasHolderID() {
						e.batch = append(e.batch, command...)
					}
				}
			}
			var one, two transcript
			e.applyTo(w.table, &one)
			e.applyTo(newer, &two)
			equalTranscripts(t, fmt.Sprintf("entry %d", i), one, two)
		}
		equalViews(t, w.table, newer)
	})
}

// Waiters for one key and for several are kept apart, and so are those that joined at the end and elsewhere.
func TestAQueueIsListedInTheOrderInWhichItIsServed(t *testing.T) {
	d, table := seeded(t), tableOfRules6()
	const n = 200
	batch := AppendAcquireSet(nil, 1, 0, 0, 60, keysOf("k", "other"))
	for i := range uint64(n) {
		keys := []string{"k", "other"}[:1+d.IntN(2)]
		r := waitingJob(i, Time(i/4+uint64(d.IntN(20))), keys...)
		r.Take = len(keys)
		batch = AppendRequest(batch, 1, r)
	}
	table.Apply(second, batch, &discard{})
	var listed, served []uint64
	copyOf(t, table).Queue("k", func(w *WaiterInfo) bool {
		listed = append(listed, w.Owner)
		return true
	})
	for range n {
		table.Apply(second, AppendRelease(nil, 1, table.LastToken(), []byte("k")), &discard{})
		holder, _ := table.Find("k")
		served = append(served, holder.Owner)
	}
	if !slices.Equal(listed, served) {
		t.Errorf("listed %v\nserved %v", listed, served)
	}
}

func TestListingsShowTheKeysThatAKeeperReserves(t *testing.T) {
	table := tableOfRules6()
	large := waitingJob(2, 0, "a", "b")
	large.Take = 2
	table.Apply(second, AppendRequest(AppendAcquire(nil, 1, 1, 0, 60, []byte("b")), 1, large), &discard{})
	table.Start(second, table.settings)
	table.Apply(second, AppendRequest(nil, 1, waitingJob(3, 0, "a")), &discard{})
	var got []string
	table.Queue("a", func(w *WaiterInfo) bool {
		got = append(got, fmt.Sprint(w.Keys, w.Reserves))
		return true
	})
	table.WalkWaiters(0, 100, LastRank, func(w *WaiterWithKeys) { got = append(got, fmt.Sprint(w.Named, w.Reserved)) })
	if want := []string{"2 true", "1 false", "[a b] [a]", "[a] []"}; !slices.Equal(got, want) {
		t.Errorf("got %q, want %q", got, want)
	}
}

// A job may get many grants before it starts. If each counted from its stamp, the metric would have that wait many times.
func TestListingsAndTheHistoryCountFromTheStampButTheMetricDoesNot(t *testing.T) {
	table := tableOfRules6()
	batch := AppendRequest(nil, 1, waitingJob(1, second, "k"))
	batch = AppendRequest(batch, 1, waitingJob(2, second, "k"))
	batch = AppendRequest(batch, 1, waitingJob(3, 2*second, "k"))
	table.Apply(10*second, batch, &discard{})
	var since []Time
	table.Queue("k", func(w *WaiterInfo) bool {
		since = append(since, w.Since)
		return true
	})
	table.Apply(13*second, AppendWithdraw(AppendRelease(nil, 1, table.LastToken(), []byte("k")), 1, 3, []byte("k")), &discard{})
	refused := refusalsOf(table, "k")
	if !slices.Equal(since, []Time{second, 2 * second}) || len(refused) != 1 || refused[0].Waited != 11*second {
		t.Errorf("the waiters are listed since %v, and the history has %+v", since, refused)
	}
	if got := table.Stats().Waited.Seconds; got != 3 {
		t.Errorf("the grants have waited for %v s", got)
	}
}

func TestOnlyTheNewestSupersededWaitersAreRemembered(t *testing.T) {
	table := tableOfRules6()
	attempt := func(b []byte, number uint64) []byte {
		r := waitingJob(number, 0, "k")
		r.Holder = HolderID{1}
		return AppendRequest(b, 1, r)
	}
	batch := AppendAcquire(nil, 1, 0, 0, 60, []byte("k"))
	for number := range uint64(SupersededMax + 2) {
		batch = attempt(batch, number)
	}
	table.Apply(second, batch, &discard{})
	for _, table := range []*Table{copyOf(t, table), table} {
		// The first comes back as a new request, and supersedes the newest.
		var got transcript
		table.Apply(second, attempt(attempt(nil, 1), 0), &got)
		if len(got) != 2 || !strings.Contains(got[0], "owner 1,") || !strings.Contains(got[1], fmt.Sprint("owner ", SupersededMax+1)) {
			t.Errorf("got %q", got)
		}
		if table.Apply(second+GracePeriod, nil, &got); len(table.superseded.numbers) != 0 {
			t.Errorf("%d are remembered after their time", len(table.superseded.numbers))
		}
	}
}

func TestTheDigestHasTheSupersededWaiters(t *testing.T) {
	digests := map[uint64]bool{tableOfRules6().Digest(): true}
	for _, r := range []supersededRecord{{1, 1}, {1, 2}, {2, 1}} {
		table := tableOfRules6()
		table.superseded.add(r)
		digests[table.Digest()] = true
	}
	if len(digests) != 4 {
		t.Errorf("four tables have %d digests", len(digests))
	}
}

func TestASnapshotWithBrokenSupersededWaitersIsRefused(t *testing.T) {
	record := func(number uint64, until Time) []byte {
		return appendNumbers([]byte{recordSuperseded}, number, uint64(until))
	}
	header := forgery{version: Version, waiters: 1, term: 2}.header()
	var most []byte
	for number := range uint64(SupersededMax) {
		most = append(most, record(number, 1)...)
	}
	waiter := forgedWaiter(1, func(f *forged) { f.detailed, f.take, f.hasHolder, f.id[0] = true, 1, true, 1 })
	for name, tc := range map[string]struct{ sound, spoilt [][]byte }{
		"they need rules 6":   {[][]byte{header, record(1, 1)}, [][]byte{forgery{version: JobsVersion, term: 2}.header(), record(1, 1)}},
		"each comes once":     {[][]byte{header, record(1, 1), record(2, 1)}, [][]byte{header, record(1, 1), record(1, 1)}},
		"their ends rise":     {[][]byte{header, record(1, 1), record(2, 2)}, [][]byte{header, record(1, 2), record(2, 1)}},
		"the latest end":      {[][]byte{header, record(1, forgedNow+GracePeriod)}, [][]byte{header, record(1, forgedNow+GracePeriod+1)}},
		"they are bounded":    {[][]byte{header, most}, [][]byte{header, most, record(SupersededMax, 1)}},
		"none is still there": {[][]byte{header, record(1, 1), waiter}, [][]byte{header, record(101, 1), waiter}},
	} {
		if sound, spoilt := firstComplaint(tc.sound...), firstComplaint(tc.spoilt...); sound != nil || spoilt == nil {
			t.Errorf("%s: the sound one gives %v, and the spoilt one %v", name, sound, spoilt)
		}
	}
}

// Whether a waiter should have been granted shows only at the end, because a later record may rank before it.
func TestASnapshotWithAWaiterThatIsLeftBehindIsRefused(t *testing.T) {
	pool := func(take uint8, since Time) func(*forged) {
		return func(f *forged) { f.detailed, f.keys, f.take, f.from = true, 3, take, since }
	}
	for since, isLeftBehind := range map[Time]bool{4: false, 5: true} {
		r := NewRestorer()
		header := forgery{version: Version, grants: 1, waiters: 2, term: 2}.header()
		if err := r.Add(slices.Concat(header, forgedGrant(1), forgedWaiter(1, pool(2, 5)), forgedWaiter(2, pool(3, since)))); err != nil {
			t.Fatal(err)
		}
		r.digest = r.table.Digest()
		if _, err := r.Table(); (err != nil) != isLeftBehind {
			t.Errorf("with the larger pool since %d, got %v", since, err)
		}
	}
}

// The pool is looked at again only when the last keeper before it has gone. Otherwise one entry of withdrawals
// would make it count its keys thousands of times.
func TestALargePoolStaysStalledUntilItsLastKeeperGoes(t *testing.T) {
	table, keys := tableOfRules6(), poolOf(0, SetMax+1)
	keeper := func(b []byte, number uint64) []byte {
		return AppendRequest(b, 1, &Request{Number: number, WaitMillis: WaitForever, Limit: 1, Keys: keys[:2]})
	}
	table.Apply(0, keeper(keeper(AppendAcquireSet(nil, 1, 0, 0, 60, keys[1:]), 1), 2), &discard{})
	table.Start(0, table.settings)
	b := AppendRequest(nil, 1, &Request{Number: 3, WaitMillis: WaitForever, Limit: 1, Keys: keys, Take: 1})
	table.Apply(0, AppendWithdraw(keeper(b, 4), 1, 4, keys[0]), &discard{})
	var stalled []bool
	for number := range uint64(2) {
		table.dismiss(table.waiters.byRequest[1+number])
		stalled = append(stalled, table.anyStalled()) // before the hand-off, which would stall it anew
		table.Apply(0, nil, &discard{})
	}
	if h, _ := table.Find(string(keys[0])); h.Token != 2 || !slices.Equal(stalled, []bool{true, false}) {
		t.Errorf("the pool was stalled: %v, and the key has the holder %+v", stalled, h)
	}
}
