package explore

import (
	"maps"
	"math/rand/v2"
	"os"
	"slices"
	"strings"
	"testing"

	"ticketing/test/kit/need"
	"ticketing/test/model/logsim"
)

const scenarioFolder = "../../../consensus/testdata"

// finish runs an exploration that must end without a violation.
func finish(t *testing.T, e Exploration, m *model, schedules schedules) *search {
	t.Helper()
	s := &search{schedules: schedules, limit: maxStates}
	r, err := e.run(m, s)
	if err != nil {
		t.Fatalf("%v: %v", e, err)
	}
	if r.Violation != nil {
		t.Fatalf("%v:\n%s", e, r.Violation.Scenario)
	}
	return s
}

// plainOrder is everyOrder without its short cuts: the loss of any message is a move, and no net
// covers another.
type plainOrder struct{ schedules }

func (o plainOrder) covers(a, b []id) bool { return slices.Equal(a, b) }

func (o plainOrder) next(s *state, visit func(move, *state)) {
	o.schedules.next(s, visit)
	for i := range s.net {
		var to state
		to.become(s, s.left, i, i+1)
		visit(move{kind: drop, index: i}, &to)
	}
}

func TestTheShortCutsLeaveOutNoSituation(t *testing.T) {
	e := fromSettledLeader(budget{campaigns: 1})
	m, schedules := e.prepare()
	short, plain := finish(t, e, m, schedules), finish(t, e, m, plainOrder{schedules})
	if !maps.EqualFunc(short.seen, plain.seen, func(_, _ []sighting) bool { return true }) || short.visited >= plain.visited {
		t.Errorf("%d situations in %d states, and without short cuts %d in %d", len(short.seen), short.visited, len(plain.seen), plain.visited)
	}
}

// The model stands one state in for all that have its digest, and runs each member alone. A whole
// simulation must go through the same states. That fails if an exception hides a field that matters.
func TestTheModelAgreesWithAWholeSimulation(t *testing.T) {
	need.Slow(t)
	list, err := Large(os.DirFS(scenarioFolder))
	if err != nil {
		t.Fatal(err)
	}
	rng := rand.New(rand.NewPCG(need.Seed(t), 0))
	rng.Shuffle(len(list), func(i, j int) { list[i], list[j] = list[j], list[i] })
	for _, e := range append(list[:need.Size(2, len(list))], lostProposal, compactedPromise, rivalOfDemotion, twoSwaps) {
		m, schedules := e.prepare()
		starts, v := e.starts(m)
		if v != nil {
			t.Fatalf("%v:\n%s", e, v.Scenario)
		}
		// Walks from one start meet, which is when a state stands in for another.
		from := &starts[rng.IntN(len(starts))]
		for range 8 {
			walk(t, m, schedules, from, rng)
		}
	}
}

func walk(t *testing.T, m *model, schedules schedules, from *start, rng *rand.Rand) {
	t.Helper()
	scenario := logsim.NewScenario(nil)
	var lines []string
	run := func(commands ...string) {
		for _, command := range commands {
			lines = append(lines, command)
			if err := scenario.Run(command); err != nil {
				t.Fatalf("%v:\n%s", err, strings.Join(lines, "\n"))
			}
		}
	}
	run(from.commands...)
	s := from.state
	schedules.arrange(s.net)
	for range 40 {
		var moves int32
		if schedules.next(&s, func(move, *state) { moves++ }); moves == 0 {
			return
		}
		chosen, to := successor(schedules, &s, rng.Int32N(moves))
		command, err := m.command(scenario.Sim, &s, chosen)
		if err != nil {
			t.Fatalf("%v:\n%s", err, strings.Join(lines, "\n"))
		}
		run(command)
		s = to
		if whole := m.stateOf(scenario.Sim, s.left); whole.members != s.members || whole.checker != s.checker {
			t.Fatalf("the model is in another state than the simulation after:\n%s", strings.Join(lines, "\n"))
		}
	}
}

func TestEveryKindOfDepartureIsTried(t *testing.T) {
	e := around("a proposal", snapshotDue+"\npropose 1 x\npersist 1", 1)
	m, schedules := e.prepare()
	starts, _ := e.starts(m)
	from := &starts[len(starts)-1]
	scenario := logsim.NewScenario(nil)
	for _, command := range from.commands {
		if err := scenario.Run(command); err != nil {
			t.Fatal(err)
		}
	}
	tried := map[string]int8{} // with the departures that are left
	schedules.next(&from.state, func(mv move, to *state) {
		command, _ := m.command(scenario.Sim, &from.state, mv)
		tried[command] = to.left[departures]
	})
	if left, known := tried["deliver 1>2 Accept 1"]; !known || left != 1 {
		t.Errorf("the oldest message does not arrive for free: %v", tried)
	}
	for _, command := range []string{
		"deliver 1>3 Accept 1", "dup 1>2 Accept 1", "drop 1>2 Accept 1", "# 1>2 Accept is late",
		"propose 1 v3", "beat 1", "handover 1", "campaign 1", "campaign 2", "restart 3",
	} {
		if left, known := tried[command]; !known || left != 0 {
			t.Errorf("%q is not a departure: %v", command, tried)
		}
	}
}

// A change that is never possible would leave nothing to explore, and so no violation.
func TestTheChangesOfMembersComeAbout(t *testing.T) {
	for _, e := range []Exploration{changing("1,2,3", "1,2+3", budget{}), twoSwaps, growAndShrink} {
		m, schedules := e.prepare()
		starts, _ := e.starts(m)
		starts[0].left[departures] = 0
		if p, err := (&search{schedules: schedules, limit: maxStates}).run(starts); p != nil || err != nil {
			t.Fatalf("%v: %v, %v", e, p, err)
		}
		want := len(m.checkers.values[starts[0].checker].Lists) + len(e.lists)
		if !slices.ContainsFunc(m.checkers.values, func(g *logsim.Checker) bool { return len(g.Lists) == want }) {
			t.Errorf("%v: not all lists are chosen", e)
		}
	}
}

// The larger explorations are too slow for the test above, but each must at least begin its change.
func TestEveryExplorationOfAChangeCanBeginIt(t *testing.T) {
	list, err := Large(os.DirFS(scenarioFolder))
	if err != nil {
		t.Fatal(err)
	}
	for _, e := range slices.DeleteFunc(list, func(e Exploration) bool { return len(e.lists) == 0 }) {
		m, _ := e.prepare()
		starts, v := e.starts(m)
		if v != nil {
			t.Fatalf("%v:\n%s", e, v.Scenario)
		}
		leader := m.members.values[starts[0].members[0]]
		if !slices.ContainsFunc(leader.steps, func(s step) bool { return s.pattern == changeTo(e.lists[0]) }) {
			t.Errorf("%v: the leader can only %v", e, leader.steps)
		}
	}
}

func TestAnUnloadedStateIsRebuilt(t *testing.T) {
	e := fromSettledLeader(budget{proposals: 1, crashes: 1})
	m, schedules := e.prepare()
	finish(t, e, m, schedules)
	for _, s := range m.loaded {
		s.alone = nil
	}
	for number, s := range slices.Backward(m.members.values[1:]) {
		if m.members.ids[m.digest(m.copyOf(s))] != id(number+1) {
			t.Fatalf("state %d comes back as another", number+1)
		}
	}
}

func TestASearchThatIsCutShortFails(t *testing.T) {
	m, schedules := rivalLeaders.prepare()
	if _, err := rivalLeaders.run(m, &search{schedules: schedules, limit: 100}); err == nil {
		t.Error("no error")
	}
}

func TestLargeNeedsScenarioFiles(t *testing.T) {
	if _, err := Large(os.DirFS(t.TempDir())); err == nil {
		t.Error("no error")
	}
}
