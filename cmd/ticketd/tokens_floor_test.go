package main

import (
	"errors"
	"fmt"
	"log/slog"
	"math"
	"strings"
	"testing"

	"ticketing/consensus"
	"ticketing/lock"
)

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

func TestAFloorThatAReleaseAcceptedDoesNotStopAnUpgrade(t *testing.T) {
	const high = tokenFloorMax + 100
	inLog := func(seed uint64) consensus.Recovered {
		payload := lock.AppendSettings(nil, lock.Settings{Version: lock.Version, TokenSeed: seed})
		return consensus.Recovered{Entries: []consensus.Entry{{Kind: consensus.KindLeaderStart, Payload: payload}}}
	}
	inSnapshot := consensus.Recovered{Snapshot: &consensus.SnapshotMeta{}}
	for name, tc := range map[string]struct {
		flags   serveFlags
		store   consensus.Recovered
		chunks  [][]byte
		want    uint64
		refused bool
	}{
		"in the log":              {flags: serveFlags{TokenFloor: high}, store: inLog(high), want: high},
		"in the snapshot":         {flags: serveFlags{TokenFloor: high}, store: inSnapshot, chunks: snapshotWithSeed(high), want: high},
		"above the log's":         {flags: serveFlags{TokenFloor: high}, store: inLog(high - 1), refused: true},
		"above the snapshot's":    {flags: serveFlags{TokenFloor: high}, store: inSnapshot, chunks: snapshotWithSeed(high - 1), refused: true},
		"never worked":            {flags: serveFlags{TokenFloor: math.MaxUint64}, store: inLog(math.MaxUint64), refused: true},
		"member with a log":       {flags: serveFlags{TokenFloor: high, Cluster: "c"}, store: inLog(1)},
		"member of a new cluster": {flags: serveFlags{TokenFloor: high, Cluster: "c"}, refused: true},
	} {
		var log strings.Builder
		got, err := tc.flags.usableFloor(tc.store, tc.chunks, slog.New(slog.NewTextHandler(&log, nil)))
		if got != tc.want || errors.As(err, new(usageError)) != tc.refused || strings.Contains(log.String(), "WARN") == tc.refused {
			t.Errorf("%s: floor %d, error %v, log %q", name, got, err, &log)
		}
	}
}

func snapshotWithSeed(seed uint64) [][]byte {
	table := lock.New()
	table.Start(0, lock.Settings{Version: lock.Version, TokenSeed: seed})
	chunk, _ := table.Snapshot().Next(1 << 20)
	return [][]byte{chunk}
}
