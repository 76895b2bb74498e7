package lock

import (
	"fmt"
	"strings"
	"testing"
)

func inAWaitingPeriod() *Table {
	return tableOfRules4(func(s *Settings) { s.GrantAfter = 60 * second })
}

func TestSettingsOfRules4ComeBack(t *testing.T) {
	want := Settings{Version: ReleaseLaterVersion, RaiseTokens: true, GrantAfter: 6}
	b := AppendSettings(nil, want)
	if got := fmt.Sprintf("%x", b[16:]); got != "18"+"0000000000000000"+"0000000000000006" {
		t.Errorf("the settings end in %s", got)
	}
	if got, err := DecodeSettings(b); got != want || err != nil {
		t.Errorf("got %+v, %v", got, err)
	}
	for _, broken := range [][]byte{b[:settingsLen], append(b[:len(b)-1:len(b)-1], 0)} {
		if _, err := DecodeSettings(broken); err == nil {
			t.Errorf("%x was accepted", broken)
		}
	}
}

func TestASnapshotKeepsTheWaitingPeriodAndItsWaiters(t *testing.T) {
	table := inAWaitingPeriod()
	table.Apply(20*second, AppendAcquire(nil, 1, 1, 99, 5, []byte("k")), &discard{})
	restored := copyOf(t, table)
	if at, _ := restored.NextWait(); at != 60*second || restored.WaitingPeriod() != 40*second {
		t.Fatalf("the next entry is due at %d, and %d are left", at, restored.WaitingPeriod())
	}
	restored.Apply(60*second, nil, &discard{})
	if restored.Keys() != 1 || restored.WaitingPeriod() != 0 {
		t.Errorf("%d keys are held, and %d are left", restored.Keys(), restored.WaitingPeriod())
	}
}

func TestWaitersThatGiveUpInTheWaitingPeriodLeaveNothingBehind(t *testing.T) {
	table := inAWaitingPeriod()
	table.Apply(0, AppendAcquire(nil, 1, 1, 1, 5, []byte("k")), &discard{})
	table.Apply(second, nil, &discard{})
	if table.keys.Len() != 0 || table.handOffs.paused.Len() != 0 {
		t.Errorf("%d keys, %d of them paused", table.keys.Len(), table.handOffs.paused.Len())
	}
}

func TestLongestLease(t *testing.T) {
	table, key := tableOfRules4(func(*Settings) {}), []byte("k")
	for _, step := range []struct {
		batch              []byte
		inBatch, afterward Time
	}{
		{AppendAcquire(nil, 1, 1, 0, 5, key), 5 * second, 5 * second},
		{nil, 0, 4 * second},
		{AppendRenew(AppendKeep(nil, 1, 1, 9, key), 1, 1, 7000, key), 9 * second, 9 * second},
		{AppendAcquire(nil, 1, 2, 99, 20, key), 20 * second, 20 * second},
		{AppendReleaseLater(nil, 1, 1, 30_000, key), 30 * second, 30 * second},
	} {
		table.Apply(table.now+second, step.batch, &discard{})
		if in, after := LongestLeaseIn(step.batch), table.LongestLease(); in.Length != step.inBatch || after != (KeyLease{"k", step.afterward}) {
			t.Errorf("%q: %v in the batch, and %v in the table", step.batch, in, after)
		}
	}
	if got := inAWaitingPeriod().LongestLease(); got != (KeyLease{Length: 60 * second}) {
		t.Errorf("in a waiting period: %v", got)
	}
}

func TestLongestLeaseInStopsAtBytesThatAreNoCommand(t *testing.T) {
	if got := LongestLeaseIn(append(AppendAcquire(nil, 1, 1, 0, 5, []byte("k")), 0xff)); got != (KeyLease{"k", 5 * second}) {
		t.Errorf("got %v", got)
	}
}

func TestTheEndOfTheWaitingPeriodNeedsAnEntryAndIsInTheDigest(t *testing.T) {
	table := inAWaitingPeriod()
	if at, ok := table.NextWait(); !ok || at != 60*second {
		t.Errorf("without waiters the next entry is due at %d, %t", at, ok)
	}
	table.Apply(0, AppendAcquire(nil, 1, 1, 7, 5, []byte("k")), &discard{})
	if at, _ := table.NextWait(); at != 7*second {
		t.Errorf("with a shorter wait it is due at %d", at)
	}
	if longer := tableOfRules4(func(s *Settings) { s.GrantAfter = 61 * second }); longer.Digest() == inAWaitingPeriod().Digest() {
		t.Error("two lengths have one digest")
	}
}

func TestTheWaitingPeriodAndRaisedTokensNeedTheirSettingAndRules4(t *testing.T) {
	for _, version := range []uint32{ExtendedVersion, ReleaseLaterVersion} {
		for _, set := range []bool{false, true} {
			s, table := roomy(false), New()
			if s.Version, s.RaiseTokens = version, set; set {
				s.GrantAfter = second
			}
			table.Start(second, s)
			want := set && version == ReleaseLaterVersion
			if table.inWaitingPeriod() != want || s.raisesTokens() != want {
				t.Errorf("%+v: it waits: %t, it raises tokens: %t", s, table.inWaitingPeriod(), s.raisesTokens())
			}
		}
	}
}

func TestASnapshotHasOneWaitingPeriodAndOnlyBeforeAnyGrant(t *testing.T) {
	granted := tableOfRules4(func(*Settings) {})
	granted.Apply(0, AppendAcquire(nil, 1, 1, 0, 5, []byte("k")), &discard{})
	header := inAWaitingPeriod().appendHeader(nil)
	endsAt := func(end Time) []byte { return appendNumbers([]byte{recordWaitingPeriod}, uint64(end)) }
	if _, err := Restore([][]byte{header, endsAt(60 * second), inAWaitingPeriod().appendHistory(nil)}); err != nil {
		t.Error(err)
	}
	for name, chunks := range map[string][][]byte{
		"without an end": {header, endsAt(0)},
		"cut short":      {header, endsAt(60 * second)[:8]},
		"twice":          {header, endsAt(60 * second), endsAt(60 * second)},
		"after a grant":  {granted.appendHeader(nil), endsAt(60 * second)},
	} {
		if _, err := Restore(chunks); !strings.Contains(fmt.Sprint(err), fmt.Sprintf("chunk %d: lock: snapshot with a broken waiting period", len(chunks)-1)) {
			t.Errorf("%s: %v", name, err)
		}
	}
}

func TestSettingsOfNewerRulesAreNamedEvenIfTheyHaveOnlyTheirVersion(t *testing.T) {
	if _, err := DecodeSettings(AppendSettings(nil, Settings{Version: Version + 1})[:4]); !strings.Contains(fmt.Sprint(err), "run a newer ticketd") {
		t.Errorf("got %v", err)
	}
}
