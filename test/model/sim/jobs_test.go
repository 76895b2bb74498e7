package sim

import (
	"slices"
	"strings"
	"testing"

	"ticketing/lock"
	"ticketing/test/kit/need"
)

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
	seeds := seedsWith(need.Size(4, 40), func(p *Params) bool { return p.Jobs.ByID > 0 && p.UpgradeDelay == 0 && !p.changesMembers() })
	requireSituations(t, seeds, "PoolGrants", "EnteredAgain", "SupersededByID", "RenewalsByID", "ReleasesByID")
}

func TestRunsWithStampsKeepTheirPromises(t *testing.T) {
	need.Slow(t)
	seeds := seedsWith(need.Size(5, 40), func(p *Params) bool { return p.Jobs.Stamped > 0 && p.Jobs.ByID > 0 && !p.changesMembers() })
	requireSituations(t, seeds, "TimesTold", "PassedByStamp", "KeptByDetached", "EndedRefused")
}

func TestRunsThatSwitchToStampsKeepTheirPromises(t *testing.T) {
	need.Slow(t)
	seeds := seedsWith(need.Size(2, 10), func(p *Params) bool { return p.OldRules == lock.JobsVersion && p.UpgradeDelay > 0 && !p.SwitchAtOnce })
	requireSituations(t, seeds, "UpgradesFromRules5")
}

func TestRunsWithAbsencesKeepTheirPromises(t *testing.T) {
	need.Slow(t)
	seeds := seedsWith(need.Size(8, 40), func(p *Params) bool {
		return p.Absences.Killed > 0 && p.Jobs.ByID > 0 && p.UpgradeDelay == 0 && !p.changesMembers() && !p.mayReleaseOnDisconnect()
	})
	requireSituations(t, seeds, "SentAway", "ResumedAfterBreak", "PassedWhileAway", "AwayTimeOver", "DetachedWhileAway",
		"Returned", "ReturnedAfterRevoke", "ReturnsSuperseded", "GoneReleasedByID")
}

func TestRunsThatSwitchFromRules6KeepTheirPromises(t *testing.T) {
	need.Slow(t)
	seeds := seedsWith(need.Size(3, 20), func(p *Params) bool { return p.OldRules == lock.StampsVersion && !p.SwitchAtOnce })
	requireSituations(t, seeds, "UpgradesFromRules6", "RolledBack", "SentAway")
}

func TestRunsThatSwitchAtOnceKeepTheirPromises(t *testing.T) {
	need.Slow(t)
	seeds := seedsWith(need.Size(4, 40), func(p *Params) bool { return p.SwitchAtOnce })
	requireSituations(t, seeds, "UpgradesAtOnce")
}

func TestMembersChangeUnderRules4(t *testing.T) {
	need.Slow(t)
	seeds := seedsWith(need.Size(3, 30), func(p *Params) bool { return p.StayOnOldRules })
	requireSituations(t, seeds, "ListsUnderRules4")
}

func TestNoJobPaysForTheLoadOfOthers(t *testing.T) {
	for seed := *firstSeed; seed < *firstSeed+20; seed++ {
		r := Run(seed, Options{Load: true, Explain: true})
		if r.Failed() {
			t.Errorf("%v (again: ticketsim --load --seed %d)", r.Failure, seed)
		}
		if slices.ContainsFunc(r.lines, func(l Line) bool { return strings.Contains(l.Text, "devices") }) {
			return
		}
	}
	t.Errorf("no pool of devices in 20 runs from seed %d on", *firstSeed)
}
