package lock

import (
	"bytes"
	"crypto/sha256"
	"fmt"
	"slices"
	"strings"
	"testing"

	"ticketing/test/kit/need"
)

// The scenarios testdata/pools_* and testdata/holder_* have the rules themselves.

func tableOfRules5() *Table {
	return tableOfRules4(func(s *Settings) { s.Version = JobsVersion })
}

// poolOf returns so many keys, which no other number has.
func poolOf(number, size int) (keys [][]byte) {
	for i := range size {
		keys = append(keys, fmt.Appendf(nil, "%d/%02d", number, i))
	}
	return keys
}

// jobCommands returns each form of the commands that JobsVersion brought.
func jobCommands() [][]byte {
	holder, pool := HolderID{7}, poolOf(0, PoolMax)
	return [][]byte{
		AppendRequest(nil, 1, &Request{Number: 1, LeaseMillis: 9, Limit: 1, Keys: pool, Note: []byte("note"), CallID: CallID{8}, Take: SetMax}),
		AppendRequest(nil, 1, &Request{Number: 2, LeaseMillis: 9, Limit: 3, Keys: keysOf("key"), Take: 1, Holder: holder}),
		AppendRequest(nil, 1, &Request{Number: 3, WaitMillis: 9, Limit: 1, Keys: pool[:SetMax+1], Take: 2, Holder: holder}),
		AppendRenewHolder(nil, 1, 4, 5, holder, keysOf("key", "other")),
		AppendFindHolder(nil, 1, 5, holder, pool),
	}
}

// sumOfWalksWithJobs covers outcomes, digests and snapshots. Members that disagree about any of them cannot form
// a cluster, so a change that alters the sum needs a new Version, not a new sum.
func sumOfWalksWithJobs(change func(seed uint64, s *Settings)) string {
	sum := sha256.New()
	for seed := range uint64(20) {
		w := newPinnedWalk(seed)
		for i := range 120 {
			e := w.pinnedEntry(i, func(s *Settings) {
				s.MaxKeys *= 4 // so that a large pool can wait
				s.MaxWaiters *= 4
				change(seed, s)
			})
			applyAndSum(sum, w.table, e)
		}
	}
	return fmt.Sprintf("%x", sum.Sum(nil)[:16])
}

func TestRules5AreUnchanged(t *testing.T) {
	need.Slow(t)
	got := sumOfWalksWithJobs(func(seed uint64, s *Settings) {
		s.Version = JobsVersion
		s.GrantAfter = Time(seed%3) * 5 * second
	})
	if want := "a12fd19ae6f6d6dc060c252a399a014f"; got != want {
		t.Errorf("the sum is %s, want %s", got, want)
	}
}

func TestCommandsOfRules5PanicUnderRules4(t *testing.T) {
	for _, command := range jobCommands() {
		mustPanic(t, func() { tableOfRules4(func(*Settings) {}).Apply(0, command, &discard{}) }, "version 4")
	}
}

func TestAJobCommandThatIsNeverWrittenIsRefused(t *testing.T) {
	const limitAt, takeAt = 26, requestHeadLen
	commands := jobCommands()
	pool, semaphore, paddedPool, renew, find := commands[0], commands[1], commands[2], commands[3], commands[4]
	for what, change := range map[string]struct {
		command []byte
		at, to  int
	}{
		"a take of 0":            {pool, takeAt, 0},
		"a take of 17":           {pool, takeAt, SetMax + 1},
		"a take above the keys":  {semaphore, takeAt, 2},
		"a flag of 2":            {pool, takeAt + 1, 2},
		"a holder without an ID": {semaphore, takeAt + 2, 0},
		"a shared pool":          {pool, limitAt, 0},
		"a U without an ID":      {renew, 21, 0},
		"an O without an ID":     {find, 17, 0},
		"a byte in an O's pad":   {find, len(find) - 1, 1},
		"a byte in an S's pad":   {paddedPool, len(paddedPool) - 1, 1},
	} {
		changed := bytes.Clone(change.command)
		changed[change.at] = byte(change.to)
		if _, err := Decode(changed); err == nil {
			t.Errorf("%s is accepted", what)
		}
	}
	for _, head := range [][]byte{pool[:jobHeadLen], renew[:layouts[opRenewHolder].head]} {
		tooMany := append(appendKeys(slices.Clone(head), poolOf(0, PoolMax+1), PoolMax+1), 0)
		if new(command).decode(tooMany) != 0 {
			t.Errorf("a %c with %d keys is accepted", head[0], PoolMax+1)
		}
	}
}

// What a member could not decode must not get into the log.
func TestAJobCommandThatIsNotValidIsNeverWritten(t *testing.T) {
	request := func(r Request) func() { return func() { AppendRequest(nil, 1, &r) } }
	two := keysOf("a", "b")
	mustPanic(t, request(Request{Limit: 1, Keys: two, Holder: HolderID{1}}), "a take of 0")
	mustPanic(t, request(Request{Limit: 1, Keys: two, Take: 3}), "a take of 3")
	mustPanic(t, request(Request{Limit: 2, Keys: two, Take: 1}), "limit 2")
	mustPanic(t, request(Request{Limit: 1, Keys: two, Take: 1, CallID: CallID{1}, Holder: HolderID{1}}), "both")
	mustPanic(t, request(Request{Limit: 1, Keys: poolOf(0, SetMax+1)}), "17 keys")
	mustPanic(t, request(Request{Limit: 1, Keys: poolOf(0, PoolMax+1), Take: 1}), "65 keys")
	mustPanic(t, func() { AppendFindHolder(nil, 1, 2, HolderID{}, two) }, "has none")
	mustPanic(t, func() { AppendRenewHolder(nil, 1, 2, 3, HolderID{}, two) }, "has none")

	rejection, err := Decode(AppendRejection(nil, 1, poolOf(0, PoolMax), nil))
	if err != nil || len(rejection[0].Set) != SetMax {
		t.Errorf("the rejection of a large pool is %+v: %v", rejection, err)
	}
}

// Stores contain these hashes. The wanted one is the start of what
// printf '\0\0\0\0\0\0\0\4teampr-12' | sha256sum prints, with the lowest bit of its first byte set.
func TestAHolderIDDependsOnTheSecretsNameAndTheText(t *testing.T) {
	got := HashHolder("team", []byte("pr-12"))
	if want := "113262588216ea717380d2f4100e4cbc"; fmt.Sprintf("%x", got) != want {
		t.Errorf("the hash is %x, want %s", got, want)
	}
	if got == HashHolder("other", []byte("pr-12")) || got == HashHolder("teamp", []byte("r-12")) {
		t.Error("another team has the same holder")
	}
}

// Callers choose call IDs freely, so one may have the bytes of a hash.
func TestACallIDIsNeverAHolderID(t *testing.T) {
	table, holder := tableOfRules5(), HashHolder("", []byte("job"))
	b := AppendRequest(nil, 1, &Request{Number: 1, LeaseMillis: 9, Limit: 1, Keys: keysOf("call"), Take: 1, CallID: CallID(holder)})
	b = AppendRequest(b, 1, &Request{Number: 2, LeaseMillis: 9, Limit: 1, Keys: keysOf("job"), Take: 1, Holder: holder})
	table.Apply(0, b, &discard{})
	for _, table := range []*Table{table, copyOf(t, table)} {
		var got transcript
		table.Apply(0, AppendFindHolder(nil, 1, 3, holder, keysOf("call")), &got)
		call, _ := table.Find("call")
		tokens := table.AppendCallTokens(nil, []byte("job"), CallID(holder), 9)
		if got[0][0] != 'T' || call.HasHolderID || len(tokens) > 0 {
			t.Errorf("the O got %q, the call is listed as %+v, and the call ID finds the tokens %v", got, call, tokens)
		}
	}
}

func TestACallIDFindsThePoolsGrantAtTheKeysThatItGot(t *testing.T) {
	table, call := tableOfRules5(), CallID{1}
	b := AppendAcquire(nil, 1, 1, 0, 60, []byte("a"))
	b = AppendRequest(b, 1, &Request{Number: 2, WaitMillis: 9, LeaseMillis: 9, Limit: 1, Keys: keysOf("a", "b", "c"), Take: 2, CallID: call})
	b = AppendRequest(b, 1, &Request{Number: 3, WaitMillis: 9, LeaseMillis: 9, Limit: 1, Keys: keysOf("a", "b"), Take: 1, CallID: call})
	table.Apply(0, b, &discard{})
	table = copyOf(t, table)
	table.Apply(0, AppendRelease(nil, 1, 1, []byte("a")), &discard{})
	for key, want := range map[string]uint64{"a": 3, "b": 2, "c": 2} {
		if got := table.AppendCallTokens(nil, []byte(key), call, 9); !slices.Equal(got, []uint64{want}) {
			t.Errorf("at %s the call ID has the tokens %v, want %d", key, got, want)
		}
	}
}

func TestLargeWaitersHaveACapOfTheirOwn(t *testing.T) {
	const size = 50 // it divides the cap
	table, keys := tableOfRules5(), poolOf(0, size)
	var batch []byte
	for _, key := range keys {
		batch = AppendAcquire(batch, 1, 0, 0, 60, key)
	}
	wait := func(b []byte, number uint64, keys [][]byte, holder HolderID) []byte {
		return AppendRequest(b, 1, &Request{Number: number, WaitMillis: WaitForever, Limit: 1, Keys: keys, Take: 1, Holder: holder})
	}
	batch = wait(batch, 1, keys, HolderID{1})
	for i := range uint64(LargeWaiterKeysMax/size - 1) {
		batch = wait(batch, 100+i, keys, HolderID{})
	}
	table.Apply(0, batch, &discard{})
	if table.Waiters() != LargeWaiterKeysMax {
		t.Fatalf("%d keys are waited for", table.Waiters())
	}
	table.Start(0, table.settings) // detached waiters count too
	table = copyOf(t, table)
	for _, step := range []struct {
		what    string
		command []byte
		want    string
	}{
		{"one more", wait(nil, 2, keys[:SetMax+1], HolderID{}), "B"},
		{"a smaller one", wait(nil, 3, keys[:SetMax], HolderID{}), ""},
		{"one that need not wait", wait(nil, 4, poolOf(1, size), HolderID{}), "A"},
		{"one that supersedes", wait(nil, 5, keys, HolderID{1}), ""},
		{"one after a withdrawal", wait(AppendWithdraw(nil, 1, 100, keys[0]), 6, keys, HolderID{}), "W"},
	} {
		var outcomes transcript
		table.Apply(0, step.command, &outcomes)
		got := ""
		for _, o := range outcomes {
			got += o[:1]
		}
		if got != step.want {
			t.Errorf("%s: got %q, want %q", step.what, outcomes, step.want)
		}
	}
	if !strings.Contains(fmt.Sprint(refusalsOf(table, "0/00")), TooManyWaiters.String()) {
		t.Errorf("the history is %v", refusalsOf(table, "0/00"))
	}
}

func TestALargePoolThatHasStalledIsGrantedOnceItHasEnoughKeys(t *testing.T) {
	keys := poolOf(0, SetMax+1)
	wait := func(b []byte, number uint64, keys [][]byte, take int) []byte {
		return AppendRequest(b, 1, &Request{Number: number, WaitMillis: WaitForever, Limit: 1, Keys: keys, Take: take})
	}
	for name, last := range map[string][]byte{
		"a holder goes":            AppendRelease(nil, 1, 1, keys[2]),
		"the waiter in front goes": AppendWithdraw(nil, 1, 1, keys[1]),
	} {
		table := tableOfRules5()
		b := AppendAcquireSet(nil, 1, 0, 0, 60, keys[2:])
		b = AppendAcquire(b, 1, 0, 0, 60, []byte("other"))
		b = wait(b, 1, [][]byte{keys[1], []byte("other")}, 2)
		b = wait(b, 2, keys, 2) // it reserves keys[0]
		b = wait(b, 3, keys[:1], 1)
		table.Apply(0, AppendWithdraw(b, 1, 3, keys[0]), &discard{})
		if !table.anyStalled() {
			t.Fatalf("%s: the pool has not stalled", name)
		}
		table.Apply(0, last, &discard{})
		if h, _ := table.Find(string(keys[0])); h.Keys != 2 || table.anyStalled() {
			t.Errorf("%s: the first key has the holder %+v", name, h)
		}
	}
}

// tableOfEveryRules5Record has a pinned grant, the done grant of a pool, a waiting pool, and each of them in the history.
func tableOfEveryRules5Record() *Table {
	table := tableOfRules5()
	job := func(b []byte, number uint64, waitMillis uint32, holder byte, take int, keys ...string) []byte {
		return AppendRequest(b, 1, &Request{
			Number: number, WaitMillis: waitMillis, LeaseMillis: 50, Limit: 1, Keys: keysOf(keys...), Take: take, Holder: HolderID{holder},
		})
	}
	b := job(nil, 1, 0, 1, 1, "a")
	b = job(b, 2, 0, 0, 1, "a", "b")
	b = AppendReleaseLater(b, 1, 2, 5, []byte("b"))
	b = job(b, 3, 0, 2, 1, "a", "b")
	b = job(b, 4, 60, 2, 2, "a", "b", "c")
	table.Apply(0, job(b, 5, 0, 1, 1, "a"), &discard{})
	return table
}

func TestEveryBitOfASnapshotOfRules5Counts(t *testing.T) {
	need.Slow(t)
	checkEveryBit(t, tableOfEveryRules5Record())
}
