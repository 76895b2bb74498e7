//go:build compat

package stores

import (
	"fmt"
	"maps"
	"math"
	"os"
	"slices"
	"testing"

	"ticketing/test/kit/cluster"
	"ticketing/test/kit/require"
)

// TestRecordPastReleases is needed once. It lists the archives that exist anew with their own release, and adds the others.
func TestRecordPastReleases(t *testing.T) {
	if !*record {
		return
	}
	recordMissing(t, cluster.Release100, "standalone", "members", "replacing")
	recordMissing(t, cluster.Release110, "standalone", "members")
	recordMissing(t, cluster.Release120, "standalone", "members", "joined", "converted", "replacing", "recovered", "regrown")
	recordMissing(t, cluster.Release130, "standalone", "founded", "claimed", "peers")
	recordMissing(t, cluster.Release140, "standalone", "members", "safeguards")
	recordMissing(t, cluster.Release150, "standalone", "joined")
	recordMissing(t, cluster.Release160, "standalone", "joined")
	recordMissing(t, cluster.Release170, "standalone", "founded")
	recordMissing(t, cluster.Release180, "standalone", "joined")
	recordMissing(t, cluster.LastRelease, slices.Sorted(maps.Keys(kinds))...)

	floor := func(s *site, n uint64) { s.flags = []string{fmt.Sprint("--token-floor=", n)} }
	crash := func(s *site) {
		s.kill(s.nodes...)
		floor(s, math.MaxUint64)
		startAll(s)
		if answer := s.tryNewKey(); answer != "" {
			s.t.Fatalf("got %q, want a panic", answer)
		}
	}
	exhaust := func(s *site) {
		floor(s, math.MaxUint64-2)
		startAll(s)
		s.grant()
		s.settle()
	}
	for name, c := range map[string]struct {
		release cluster.Release
		write   func(*site)
	}{
		"1.0.0-ruined-new":           {cluster.Release100, func(s *site) { s.addStandalone(); crash(s) }},
		"1.1.0-ruined-used":          {cluster.Release110, func(s *site) { s.addStandalone(); floor(s, tokenFloor); startAll(s); s.grant(); crash(s) }},
		"1.0.0-exhausted-standalone": {cluster.Release100, func(s *site) { s.addStandalone(); exhaust(s) }},
		"1.0.0-exhausted-members":    {cluster.Release100, func(s *site) { s.initMembers(); exhaust(s) }},
	} {
		file := "testdata/last-token/" + name + ".zip"
		if _, err := os.Stat(file); err != nil {
			t.Run(name, func(t *testing.T) {
				s := newSite(t, "127.82.25.9", c.release.Program(t, "ticketd"))
				c.write(s)
				s.kill(s.nodes...)
				require.NoError(t, os.MkdirAll("testdata/last-token", 0o755))
				require.NoError(t, os.WriteFile(file, s.zip(), 0o644))
			})
		}
	}
}
