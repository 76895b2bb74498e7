package sim

import (
	"testing"

	"ticketing/test/kit/need"
)

func TestRunsWithWatchersKeepTheirPromises(t *testing.T) {
	need.Slow(t)
	seeds := seedsWith(need.Size(4, 40), func(p *Params) bool { return p.Watches.Pause > 0 && p.Watches.Max == 0 && p.UpgradeDelay == 0 })
	requireSituations(t, seeds, "WatchesChanged", "WatchesUnchanged")
}

func TestRunsWithTooManyWatchersKeepTheirPromises(t *testing.T) {
	need.Slow(t)
	seeds := seedsWith(need.Size(3, 10), func(p *Params) bool { return p.Watches.Max > 0 && p.UpgradeDelay == 0 })
	requireSituations(t, seeds, "WatchesChanged", "WatchesRefused")
}
