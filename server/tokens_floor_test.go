package server

import (
	"errors"
	"log/slog"
	"math"
	"strings"
	"testing"

	"ticketing/consensus"
	"ticketing/internal/memberlist"
	"ticketing/lock"
)

func TestAFloorThatAReleaseAcceptedDoesNotStopAnUpgrade(t *testing.T) {
	const high = TokenFloorMax + 100
	inLog := func(seed uint64) consensus.Recovered {
		payload := lock.AppendSettings(nil, lock.Settings{Version: lock.Version, TokenSeed: seed})
		return consensus.Recovered{Entries: []consensus.Entry{{Kind: consensus.KindLeaderStart, Payload: payload}}}
	}
	inSnapshot := consensus.Recovered{Snapshot: &consensus.SnapshotMeta{}}
	for name, tc := range map[string]struct {
		cfg     Config
		store   consensus.Recovered
		chunks  [][]byte
		want    uint64
		refused bool
	}{
		"in the log":              {cfg: Config{TokenFloor: high}, store: inLog(high), want: high},
		"in the snapshot":         {cfg: Config{TokenFloor: high}, store: inSnapshot, chunks: snapshotWithSeed(high), want: high},
		"above the log's":         {cfg: Config{TokenFloor: high}, store: inLog(high - 1), refused: true},
		"above the snapshot's":    {cfg: Config{TokenFloor: high}, store: inSnapshot, chunks: snapshotWithSeed(high - 1), refused: true},
		"never worked":            {cfg: Config{TokenFloor: math.MaxUint64}, store: inLog(math.MaxUint64), refused: true},
		"member with a log":       {cfg: Config{TokenFloor: high, Member: new(memberlist.List)}, store: inLog(1)},
		"member of a new cluster": {cfg: Config{TokenFloor: high, Member: new(memberlist.List)}, refused: true},
	} {
		var log strings.Builder
		got, err := tc.cfg.usableFloor(tc.store, tc.chunks, slog.New(slog.NewTextHandler(&log, nil)))
		if got != tc.want || errors.As(err, new(ConfigError)) != tc.refused || strings.Contains(log.String(), "WARN") == tc.refused {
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
