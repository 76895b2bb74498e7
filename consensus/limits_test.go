package consensus

import "testing"

func TestLimitsHaveTheirDocumentedDefaults(t *testing.T) {
	want := Limits{MessageBytes: 1 << 20, LogBytes: 256 << 20, AwaitedBytes: 64 << 20, KeptBytes: 4 << 20, CatchUpRate: 4 << 20}
	if got := (Limits{}).withDefaults(); got != want {
		t.Errorf("got %+v, want %+v", got, want)
	}
}
