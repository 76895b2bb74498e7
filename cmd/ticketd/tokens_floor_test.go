package main

import (
	"fmt"
	"math"
	"strings"
	"testing"
)

// tokenFloorMax is the highest floor, as the help text states it.
const tokenFloorMax uint64 = 1<<64 - 1<<53

func TestAFloorThatLeavesTooFewTokensIsRefusedAndHarmsNoStore(t *testing.T) {
	t.Parallel()
	used := "--data-dir=" + t.TempDir()
	before := grantOnce(t, used)
	for _, store := range []string{used, "--data-dir=" + t.TempDir(), "--memory"} {
		for _, floor := range []uint64{tokenFloorMax + 1, math.MaxUint64} {
			code, _, stderr := outcome(t, command(serveArgs(store, fmt.Sprint("--token-floor=", floor))...))
			if code != 2 || !strings.Contains(stderr, fmt.Sprint("at most ", tokenFloorMax)) {
				t.Fatalf("%s with floor %d: exit code %d:\n%s", store, floor, code, stderr)
			}
		}
		if token := grantOnce(t, store); token <= before || token > 2*before {
			t.Errorf("%s: token %d follows %d", store, token, before)
		}
	}
}

// These are all flags that go into the log. The second start applies the first one's entries.
func TestTheHighestSettingsCanBeApplied(t *testing.T) {
	t.Parallel()
	args := []string{"--data-dir=" + t.TempDir(), fmt.Sprint("--token-floor=", tokenFloorMax), "--wait-zero=block", "--release-on-disconnect"}
	for _, limit := range []string{"--max-keys=", "--max-waiters=", "--max-waiters-per-key="} {
		args = append(args, fmt.Sprint(limit, uint32(math.MaxUint32)))
	}
	for n := range uint64(2) {
		if token := grantOnce(t, args...); token != tokenFloorMax+1+n {
			t.Errorf("token %d, want %d", token, tokenFloorMax+1+n)
		}
	}
}
