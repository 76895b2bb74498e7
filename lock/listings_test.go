package lock

import (
	"bytes"
	"fmt"
	"slices"
	"strings"
	"testing"
)

// tableForListings has three of everything that can be listed.
func tableForListings() *Table {
	table := tableOfRules4(func(*Settings) {})
	var b []byte
	for i, key := range []string{"a", "b", "c"} {
		b = AppendForce(AppendAcquire(b, 1, 0, 0, 9, []byte("ended")), 0, uint64(2*i+1), []byte("ended"))
		b = appendSharers(AppendAcquire(b, 1, 0, 0, 9, []byte(key)), key, uint64(10*i+10), 3, 1)
	}
	table.Apply(0, appendSharers(b, "shared", 1, 3, 0), &discard{})
	return table
}

func TestEveryListingStopsWhenItIsToldTo(t *testing.T) {
	table := tableForListings()
	for name, list := range map[string]func(more func() bool){
		"List":      func(more func() bool) { table.List(func(*LockInfo) bool { return more() }) },
		"Step":      func(more func() bool) { table.Step(NewScan(0, ""), 99, func(*LockInfo) bool { return more() }) },
		"Holders":   func(more func() bool) { table.Holders("shared", func(*LockInfo) bool { return more() }) },
		"Contended": func(more func() bool) { table.Contended(func(*LockInfo) bool { return more() }) },
		"Queue":     func(more func() bool) { table.Queue("a", func(*WaiterInfo) bool { return more() }) },
		"History":   func(more func() bool) { table.History("", func(*End) bool { return more() }) },
	} {
		calls := 0
		if list(func() bool { calls++; return calls < 2 }); calls != 2 {
			t.Errorf("%s: %d calls", name, calls)
		}
	}
}

func TestHoldersAreFoundFromATokenOnAndByIt(t *testing.T) {
	table := tableForListings()
	for key, all := range map[string][]uint64{"a": {2}, "shared": {7, 8, 9}} {
		for from := range uint64(11) {
			var got []uint64
			table.HoldersFrom(key, from, func(h *LockInfo) bool { got = append(got, h.Token); return true })
			want := slices.DeleteFunc(slices.Clone(all), func(token uint64) bool { return token < from })
			if h, held := table.FindToken(key, from); !slices.Equal(got, want) || held != slices.Contains(all, from) || held && h.Token != from {
				t.Errorf("%s, token %d: the holders are %d, and it is held: %t", key, from, got, held)
			}
		}
	}
	if h, _ := table.FindToken("shared", 7); h.Owner != HashRequest(1) {
		t.Errorf("the owner is %d", h.Owner)
	}
}

func TestTheTokensOfACallAreThoseOfItsIDAtItsKey(t *testing.T) {
	table := tableOfRules4(func(*Settings) {})
	for i := range uint64(12) {
		r := Request{Number: i, LeaseMillis: 9, Keys: keysOf(fmt.Sprint(i % 2)), CallID: CallID{byte(1 + i/6)}}
		table.Apply(0, AppendRequest(nil, 1, &r), &discard{})
	}
	for i, all := range [][]uint64{{1, 3, 5}, {2, 4, 6}, {7, 9, 11}, {8, 10, 12}} {
		for most := range 5 {
			if got := table.AppendCallTokens(nil, fmt.Append(nil, i%2), CallID{byte(1 + i/2)}, most); !slices.Equal(got, all[:min(most, 3)]) {
				t.Errorf("at most %d of %d: got %d", most, all, got)
			}
		}
	}
}

func TestARestoredScanGoesOnAtItsHoldAtOnce(t *testing.T) {
	var first uint64
	tableForListings().Step(NewScan(8, "shared"), 2, func(h *LockInfo) bool { first = h.Token; return false })
	if first != 9 {
		t.Errorf("a step of two lists token %d", first)
	}
}

func TestTimesRunFromTheArrivalAndTheGrantAndOnlyWhileTheyAreMeasured(t *testing.T) {
	for _, measured := range []bool{true, false} {
		table, key := tableOfRules4(func(*Settings) {}), []byte("k")
		table.MeasureTimes(measured)
		table.Apply(10*second, appendSharers(nil, "k", 1, 2, 1), &discard{})
		table.Apply(13*second, AppendRelease(nil, 1, 1, key), &discard{})
		want := map[bool]float64{true: 3}[measured]
		if s := table.Stats(); s.Waited.Seconds != want || s.Held.Seconds != want {
			t.Errorf("measured %t: waited %v s, held %v s", measured, s.Waited.Seconds, s.Held.Seconds)
		}
	}
}

func TestWhichOutcomesPromiseTime(t *testing.T) {
	for _, result := range []Result{Granted, TimedOut, Busy, Released, Kept, NotHeld, Mismatch} {
		if o := (Outcome{Result: result}); o.PromisesTime() != (result == Granted || result == Kept) {
			t.Errorf("result %d: %t", result, o.PromisesTime())
		}
	}
	if o := (Outcome{Result: Released, Delayed: true}); !o.PromisesTime() {
		t.Error("a delay promises nothing")
	}
}

func TestDecodeShowsWhatWasEncodedOrWhereThatEnds(t *testing.T) {
	batch := AppendRequest(nil, 1, &Request{Keys: keysOf("k"), Detailed: true, CallID: CallID{1, 15: 2}})
	batch = AppendExpire(batch, 1, []byte("k"))
	if list, err := Decode(batch); err != nil || !list[0].Detailed || list[0].CallID != (CallID{1, 15: 2}) || list[1].Set != nil || list[1].Conn != 0 {
		t.Errorf("%+v, %v", list, err)
	}
	if _, err := Decode(append(batch, 0)); !strings.Contains(fmt.Sprint(err), fmt.Sprintf("byte %d of", len(batch))) {
		t.Error(err)
	}
}

// Members compare snapshots, and a download may go on from another member.
func TestTheNamesOfConnectionsAreInASnapshotInOrder(t *testing.T) {
	table := tableOfRules4(func(*Settings) {})
	for conn := range Conn(20) {
		table.Apply(0, AppendIdentify(nil, 20-conn, "host", ""), &discard{})
	}
	if names := records(table)[1:21]; names[19][0] != recordClient || !slices.IsSortedFunc(names, bytes.Compare) {
		t.Errorf("%x", names)
	}
}

func TestAnUpgradeToUnknownRulesChangesNothing(t *testing.T) {
	table := tableOfRules4(func(*Settings) {})
	if err := table.Upgrade(Version + 1); err == nil || table.Version() != ReleaseLaterVersion {
		t.Errorf("rules %d: %v", table.Version(), err)
	}
}
