package sim

import (
	"slices"
	"strings"
	"testing"

	"ticketing/test/kit/need"
)

// jobSeeds returns the first n seeds from -seed on whose parameters are as wanted.
func jobSeeds(n int, wanted func(*Params) bool) (seeds []uint64) {
	for seed := max(*firstSeed, firstJobSeed); len(seeds) < n; seed++ {
		if p := paramsOf(seed, &Options{}); p.hasJobs() && wanted(&p) {
			seeds = append(seeds, seed)
		}
	}
	return seeds
}

// requireSituations requires that the runs of seeds pass, and that each of some Stats is counted in one of them.
func requireSituations(t *testing.T, seeds []uint64, names ...string) {
	t.Helper()
	sum := map[string]int{}
	for _, seed := range seeds {
		r := Run(seed, Options{})
		if r.Failed() {
			t.Errorf("%v (again: ticketsim --seed %d)", r.Failure, seed)
		}
		r.Stats.AddTo(sum)
	}
	for _, name := range names {
		if sum[name] == 0 {
			t.Errorf("seeds %v: no %s in any of them", seeds, name)
		}
	}
}

func TestRunsWithPoolsAndHolderIDsKeepTheirPromises(t *testing.T) {
	need.Slow(t)
	seeds := jobSeeds(need.Size(4, 40), func(p *Params) bool { return p.Jobs.ByID > 0 && p.UpgradeDelay == 0 && !p.changesMembers() })
	requireSituations(t, seeds, "PoolGrants", "EnteredAgain", "SupersededByID", "RenewalsByID", "ReleasesByID")
}

func TestRunsWithStampsKeepTheirPromises(t *testing.T) {
	need.Slow(t)
	seeds := jobSeeds(need.Size(5, 40), func(p *Params) bool { return p.Jobs.Stamped > 0 && p.Jobs.ByID > 0 && !p.changesMembers() })
	requireSituations(t, seeds, "TimesTold", "PassedByStamp", "KeptByDetached", "EndedRefused", "UpgradesFromRules5")
}

// In this run, a name at its quota sends an acquire with the keys of two locks of one holder ID.
func TestAQuotaMayRefuseAHolderConflict(t *testing.T) {
	need.Slow(t)
	requireSituations(t, []uint64{1074826626}, "OverQuota", "Conflicts")
}

func TestMembersChangeUnderRules4(t *testing.T) {
	need.Slow(t)
	seeds := jobSeeds(need.Size(3, 30), func(p *Params) bool { return p.StayOnOldRules })
	requireSituations(t, seeds, "ListsUnderRules4")
}

func TestNoJobPaysForTheLoadOfOthers(t *testing.T) {
	seed := max(*firstSeed, firstDeviceSeed)
	seed += seed % 2
	r := Run(seed, Options{Load: true, Explain: true})
	if r.Failed() {
		t.Errorf("%v (again: ticketsim --load --seed %d)", r.Failure, seed)
	}
	if !slices.ContainsFunc(r.lines, func(l Line) bool { return strings.Contains(l.Text, "devices") }) {
		t.Errorf("seed %d has no pool of devices", seed)
	}
}
