package jepsen_test

import (
	"flag"
	"fmt"
	"os"
	"reflect"
	"slices"
	"sync"
	"testing"
	"time"

	. "ticketing/jepsen"
	"ticketing/test/kit/need"
)

// ordinary are the limits of servers with their usual settings.
var ordinary = Limits{Election: 500 * time.Millisecond, Lease: 5 * time.Second, Drift: 0.001, Jump: 2 * time.Second}

var kindsOnDisk = Kinds[:slices.Index(Kinds, KindKillMajority)]

// seeds is how many plans of each length a property is asked of.
func seeds() int {
	if testing.Short() {
		return 30
	}
	return 200
}

var (
	rewrite = flag.Bool("rewrite", false, "regenerate the expected output")
	lengths = []time.Duration{24 * time.Second, 45 * time.Second, time.Minute, 90 * time.Second, 7 * time.Minute, 30 * time.Minute}
)

// plans are of all lengths and sizes. Drawing crowded ones is slow, so tests share them.
var plans = sync.OnceValue(func() (all []Plan) {
	for seed := range uint64(seeds()) {
		for i, length := range lengths {
			all = append(all, Draw(seed, length, Kinds, 3+2*((int(seed)+i)%2), 16, ordinary))
		}
	}
	return all
})

func eachPlan(t *testing.T, f func(t *testing.T, p Plan)) {
	t.Helper()
	for _, p := range plans() {
		if f(t, p); t.Failed() {
			t.Fatalf("that was the\n%v", p)
		}
	}
}

func TestAPlanIsOfItsArgumentsOnly(t *testing.T) {
	for seed := range uint64(20) {
		one, two := Draw(seed, 5*time.Minute, Kinds, 5, 16, ordinary), Draw(seed, 5*time.Minute, Kinds, 5, 16, ordinary)
		if !reflect.DeepEqual(one, two) {
			t.Fatalf("seed %d gives\n%v\nand then\n%v", seed, one, two)
		}
		if other := Draw(seed+1, 5*time.Minute, Kinds, 5, 16, ordinary); reflect.DeepEqual(one.Rounds, other.Rounds) {
			t.Fatalf("seeds %d and %d give the same plan", seed, seed+1)
		}
	}
}

func TestRoundsFollowEachOtherAndAreOfUse(t *testing.T) {
	need.Slow(t)
	eachPlan(t, func(t *testing.T, p Plan) {
		var begin time.Duration
		for i, r := range p.Rounds {
			if r.End-begin < Shortest(ordinary)-time.Millisecond || r.End-begin > 48*time.Second {
				t.Errorf("round %d takes %v", i+1, r.End-begin)
			}
			if calm := r.End - r.Calm; calm < 8*time.Second || calm > 12*time.Second {
				t.Errorf("round %d is calm for %v", i+1, calm)
			}
			if len(r.Faults) == 0 {
				t.Errorf("round %d has no fault", i+1)
			}
			for j, f := range r.Faults {
				if f.From < begin+time.Second || f.From > f.Until || f.Until > r.Calm-6*time.Second {
					t.Errorf("round %d: %v from %v to %v, with the round from %v and the calm from %v on", i+1, f, f.From, f.Until, begin, r.Calm)
				}
				if j > 0 && f.From < r.Faults[j-1].From {
					t.Errorf("round %d: faults are not in order of time", i+1)
				}
			}
			begin = r.End
		}
		if begin != p.Length {
			t.Errorf("the last round ends at %v", begin)
		}
		if p.Length >= time.Minute && len(p.Rounds) < 2 {
			t.Errorf("%d rounds", len(p.Rounds))
		}
	})
}

func TestFaultsAreWhole(t *testing.T) {
	eachPlan(t, func(t *testing.T, p Plan) {
		for _, r := range p.Rounds {
			for _, f := range r.Faults {
				if why := wrong(f, p.Nodes); why != "" {
					t.Errorf("%s: %+v", why, f)
				}
			}
		}
	})
}

// wrong says what a fault lacks.
func wrong(f Fault, nodes int) string {
	long := f.Until - f.From
	hits := len(f.Nodes)
	for i, n := range f.Nodes {
		if n < 1 || n > nodes || i > 0 && n <= f.Nodes[i-1] {
			return "odd nodes"
		}
	}
	switch {
	case f.AtLeader && hits > 0:
		return "two targets"
	case f.Kind == KindResetLinks && long != 0:
		return "a reset that takes time"
	case f.Kind == KindSlowLinks && (f.Delay < time.Millisecond || f.Delay > time.Second):
		return "links of an odd delay"
	case f.Kind != KindClient && f.Kind != KindResetLinks && long < 2*time.Second:
		return "too short to be felt"
	case f.Kind == KindPause && long <= 5*time.Second:
		return "a pause that outlasts no lease"
	case f.Kind == KindClient && long != 0 && long <= 5*time.Second:
		return "a client that does not outlast its lease"
	case f.Kind == KindClient && (f.Client < 0 || f.Client >= 16):
		return "no such client"
	case f.Kind == KindClock && (f.Rate < 0.999 || f.Rate > 1.001 || f.Jump < 0 || f.Jump > 2*time.Second):
		return "beyond what servers promise to live with"
	case f.Kind == KindWallClock && f.Jump.Abs() < time.Minute:
		return "a wall clock that is right"
	case (f.Shape != "") != slices.Contains([]Kind{KindPartition, KindSlowLinks, KindResetLinks, KindSilentHop, KindLostPackets}, f.Kind):
		return "shape and kind"
	case (f.LossPercent > 0) != (f.Kind == KindLostPackets):
		return "loss and kind"
	case (f.Change != "") != (f.Kind == KindMembers):
		return "change and kind"
	case f.Kind == KindKillMajority && (hits != nodes/2+1 || f.Late < 0 || f.Late >= hits):
		return "a majority is killed, and enough of it is started for a majority to run"
	case f.Kind == KindRevert && !f.AtLeader:
		return "a revert hits the leader"
	case f.Kind == KindWipe && hits != 1 && !f.AtLeader:
		return "a wipe hits one node"
	}
	return ""
}

// A store is wiped only if all other nodes stay up and connected until the round ends.
func TestNothingThatKeepsAStoreFromBeingReplacedIsInItsRound(t *testing.T) {
	harmless := []Kind{KindClock, KindClient, KindClientPause, KindWallClock}
	losesStore := func(f Fault) bool {
		return slices.Contains([]Kind{KindWipe, KindCorrupt, KindRevert, KindMembers, KindWipeAll, KindRestoreAll, KindRevertAll, KindRevertAllButOne}, f.Kind)
	}
	wipes, company := 0, 0
	eachPlan(t, func(t *testing.T, p Plan) {
		for i, r := range p.Rounds {
			if !slices.ContainsFunc(r.Faults, losesStore) {
				continue
			}
			wipes++
			company += len(r.Faults) - 1
			others := slices.DeleteFunc(slices.Clone(r.Faults), func(f Fault) bool { return slices.Contains(harmless, f.Kind) })
			if overlap(others) || slices.ContainsFunc(others, func(f Fault) bool { return !losesStore(f) }) {
				t.Errorf("round %d: %v", i+1, others)
			}
		}
	})
	if wipes < seeds() || company < seeds() {
		t.Errorf("only %d wipes in all, beside %d other faults", wipes, company)
	}
}

func TestNoLocksAreForgottenBesideAWrongWallClock(t *testing.T) {
	eachPlan(t, func(t *testing.T, p Plan) {
		for i := range p.Rounds {
			if kinds := kindsOf(p.Rounds[i : i+1]); slices.Contains(kinds, KindWallClock) && slices.ContainsFunc(kinds, Kind.Forgets) {
				t.Errorf("round %d has %v", i+1, kinds)
			}
		}
	})
}

// What one fault does, no other does or undoes at the same time.
func TestFaultsDoNotUndoEachOther(t *testing.T) {
	eachPlan(t, func(t *testing.T, p Plan) {
		for _, r := range p.Rounds {
			for i, f := range r.Faults {
				for _, g := range r.Faults[i+1:] {
					if g.From < f.Until && meddle(f, g) {
						t.Errorf("%v and %v at the same time", f, g)
					}
				}
			}
		}
	})
}

func meddle(f, g Fault) bool {
	stops := []Kind{KindWipeAll, KindRestoreAll, KindKill, KindKillAll, KindPause, KindPower, KindDiskFull, KindDiskFreeze, KindWipe, KindCorrupt, KindRevert,
		KindUpgrade, KindScript, KindKillMajority, KindStop, KindRevertAll, KindRevertAllButOne}
	all := func(f Fault) bool { return len(f.Nodes) == 0 && !f.AtLeader }
	common := f.AtLeader && g.AtLeader || all(f) || all(g) ||
		slices.ContainsFunc(f.Nodes, func(n int) bool { return slices.Contains(g.Nodes, n) })
	switch {
	case slices.Contains(stops, f.Kind) && slices.Contains(stops, g.Kind):
		return common
	case f.Kind != g.Kind:
		return false
	case f.Kind == KindClient:
		return f.Client == g.Client
	case f.Kind == KindClock:
		return common
	}
	return true
}

func kindsOf(rounds []Round) []Kind {
	var kinds []Kind
	for _, r := range rounds {
		for _, f := range r.Faults {
			if !slices.Contains(kinds, f.Kind) {
				kinds = append(kinds, f.Kind)
			}
		}
	}
	return kinds
}

func TestEachKindIsAloneOnceAndThenTheyAreCombined(t *testing.T) {
	for seed := range uint64(seeds()) {
		p := Draw(seed, 30*time.Minute, Kinds, 3, 16, ordinary)
		overlapping := 0
		for i := range p.Rounds {
			alone := kindsOf(p.Rounds[i : i+1])
			if i < len(Kinds) && len(alone) != 1 {
				t.Errorf("seed %d: round %d has %v", seed, i+1, alone)
			}
			if overlap(p.Rounds[i].Faults) {
				overlapping++
			}
		}
		if got := kindsOf(p.Rounds[:len(Kinds)]); len(got) != len(Kinds) {
			t.Errorf("seed %d: the first rounds have only %v", seed, got)
		}
		if combined := len(p.Rounds) - len(Kinds); overlapping < combined/2 {
			t.Errorf("seed %d: in %d rounds of %d faults overlap", seed, overlapping, combined)
		}
	}
}

func overlap(faults []Fault) bool {
	for i, f := range faults {
		for _, g := range faults[i+1:] {
			if g.From < f.Until {
				return true
			}
		}
	}
	return false
}

func TestShortRunsHaveEachKind(t *testing.T) {
	usual := []Kind{KindKill, KindPause, KindPartition, KindPower, KindClock, KindDiskFull, KindDiskFreeze}
	for _, c := range []struct {
		length time.Duration
		kinds  []Kind
	}{{time.Minute, usual}, {90 * time.Second, usual}, {90 * time.Second, Kinds[:slices.Index(Kinds, KindUpgrade)]},
		{9 * time.Minute, Kinds[:slices.Index(Kinds, KindWipeAll)]}, {time.Minute, []Kind{KindWipeAll, KindRestoreAll, KindKill, KindClient}},
		{2 * time.Minute, Kinds[slices.Index(Kinds, KindWipeAll):]},
	} {
		for seed := range uint64(seeds()) {
			p := Draw(seed, c.length, c.kinds, 3, 16, ordinary)
			if got := kindsOf(p.Rounds); len(got) != len(c.kinds) {
				t.Fatalf("seed %d: of %v there are only %v\n%v", seed, c.kinds, got, p)
			}
		}
	}
}

func TestEachShapeAndTargetIsDrawn(t *testing.T) {
	seen := map[string]bool{}
	for seed := range uint64(seeds()) {
		for _, r := range Draw(seed, 10*time.Minute, []Kind{KindPartition, KindPower, KindKill, KindClient, KindClock, KindCopy}, 5, 16, ordinary).Rounds {
			for _, f := range r.Faults {
				seen[string(f.Shape)] = true
				seen[fmt.Sprint(f.Kind, " leader ", f.AtLeader, " nodes ", len(f.Nodes))] = true
				seen[fmt.Sprint(f.Kind, " at once ", f.From == f.Until, ", jumps ", f.Jump > 0)] = true
			}
		}
	}
	for _, want := range []string{
		string(LeaderAlone), string(Minority), string(Majority), string(Bridge),
		string(OneLink), string(LeaderOneLink), string(AllLinks),
		string(OneWayIn), string(OneWayOut), string(LeaderOneWayIn), string(LeaderOneWayOut),
		"power leader false nodes 0", "power leader true nodes 0", "power leader false nodes 1", "kill leader false nodes 2",
		"copy leader true nodes 0", "copy leader false nodes 1", "copy leader false nodes 2", "copy leader false nodes 0",
		"client at once true, jumps false", "client at once false, jumps false", "clock at once false, jumps true", "clock at once false, jumps false",
	} {
		if !seen[want] {
			t.Errorf("never drawn: %s", want)
		}
	}
}

func TestAnUnfitPlanIsAMistakeOfOurs(t *testing.T) {
	for name, draw := range map[string]func(){
		"no kinds":   func() { Draw(1, time.Minute, nil, 3, 16, ordinary) },
		"two nodes":  func() { Draw(1, time.Minute, Kinds, 2, 16, ordinary) },
		"too short":  func() { Draw(1, Shortest(ordinary)-1, Kinds, 3, 16, ordinary) },
		"no clients": func() { Draw(1, time.Minute, []Kind{KindClient}, 3, 0, ordinary) },
	} {
		func() {
			defer func() {
				if recover() == nil {
					t.Errorf("%s: a plan", name)
				}
			}()
			draw()
		}()
	}
}

func TestAPlanAsText(t *testing.T) {
	const file = "testdata/plan.txt"
	got := Draw(7, 6*time.Minute, kindsOnDisk, 5, 16, ordinary).String()
	if *rewrite {
		if err := os.WriteFile(file, []byte(got), 0o644); err != nil {
			t.Fatal(err)
		}
	}
	want, err := os.ReadFile(file)
	if err != nil {
		t.Fatal(err)
	}
	if got != string(want) {
		t.Errorf("seed 7 gives\n%s\nwant, as in %s,\n%s\n(go test ./jepsen -rewrite regenerates it)", got, file, want)
	}
}

func TestEveryKindCanBePlannedWithFewClients(t *testing.T) {
	for clients := 1; clients <= 4; clients++ {
		for _, kind := range Kinds {
			faults := Draw(1, time.Minute, []Kind{kind}, 3, clients, ordinary).Rounds[0].Faults
			if len(faults) == 0 || slices.ContainsFunc(faults, func(f Fault) bool { return f.Client >= clients }) {
				t.Errorf("%s with %d clients: %v", kind, clients, faults)
			}
		}
	}
}

func TestLongRunsHaveLateLinksWithEachDiskFault(t *testing.T) {
	for seed := range uint64(seeds()) {
		covered := map[Kind]bool{}
		for _, r := range Draw(seed, 12*time.Minute, kindsOnDisk, 3, 16, ordinary).Rounds {
			for _, f := range r.Faults {
				covers := func(g Fault) bool { return g.Kind == KindSlowLinks && g.From <= f.From && f.Until <= g.Until }
				covered[f.Kind] = covered[f.Kind] || slices.ContainsFunc(r.Faults, covers)
			}
		}
		if !covered[KindPower] || !covered[KindDiskFull] || !covered[KindDiskFreeze] {
			t.Errorf("seed %d: %v", seed, covered)
		}
	}
}

func TestAMinuteOfChangesHasEachChangeAndEachInterruption(t *testing.T) {
	for seed := range uint64(seeds()) {
		changes, interruptions := map[Change]bool{}, map[Interruption]bool{}
		for _, r := range Draw(seed, time.Minute, []Kind{KindMembers}, 3, 16, ordinary).Rounds {
			for _, f := range r.Faults {
				changes[f.Change], interruptions[f.Interruption] = true, true
			}
		}
		if len(changes) != 5 || len(interruptions) != 5 {
			t.Errorf("seed %d: %v, %v", seed, changes, interruptions)
		}
	}
}

// make jepsen must not get longer, or lose another fault.
func TestChangesOfTheMembersTakeNoRoomFromOtherKinds(t *testing.T) {
	others := Kinds[:slices.Index(Kinds, KindUpgrade)]
	all := append(slices.Clone(others), KindMembers)
	for seed := range uint64(5) {
		if with, without := Draw(seed, 90*time.Second, all, 3, 16, ordinary), Draw(seed, 90*time.Second, others, 3, 16, ordinary); !reflect.DeepEqual(with, without) {
			t.Errorf("seed %d gives\n%v\nand not\n%v", seed, with, without)
		}
		if got := kindsOf(Draw(seed, 150*time.Second, all, 3, 16, ordinary).Rounds); len(got) != len(all) {
			t.Errorf("seed %d: a longer run has only %v", seed, got)
		}
	}
}
