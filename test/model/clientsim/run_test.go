package clientsim

import (
	"fmt"
	"os"
	"regexp"
	"slices"
	"strings"
	"testing"
	"testing/synctest"
	"time"
)

// These tests need no overlay, so their plans leave chance no say in the verdict.

// planOf has one user on each of the first machines. All begin after the first election.
func planOf(faults []fault, roles ...role) *Plan {
	p := &Plan{Seed: 1, latency: millisecond, faults: faults, usersStop: 60 * second}
	for i, role := range roles {
		p.users = append(p.users, user{number: i + 1, client: clientMachine(i % clientCount), role: role, seed: uint64(i), begins: 2 * second})
	}
	return p
}

func kindsOf(r *Run) []string {
	var kinds []string
	for _, f := range r.Findings {
		kinds = append(kinds, f.Kind())
	}
	slices.Sort(kinds)
	return slices.Compact(kinds)
}

func TestWithoutFaultsEveryRoleIsServedAndNothingIsFound(t *testing.T) {
	p := planOf(nil, holder, visitor, waiter, laggard, job, framework)
	run := Play(t, p)
	if kinds := kindsOf(run); len(kinds) > 0 {
		t.Errorf("found %v:\n%s", kinds, run.Story(run.Findings[0]))
	}
	for _, u := range p.users {
		if !regexp.MustCompile(u.name() + `\.\d+ holds`).MatchString(run.Trace()) {
			t.Errorf("%s has never held a lock", u.name())
		}
	}
}

func TestAHolderThatIsCutFromTheLeaderIsRelayed(t *testing.T) {
	for _, kind := range []faultKind{cutRequests, cutAnswers, cutBoth, clogRequests, clogAnswers} {
		run := Play(t, planOf([]fault{{kind: kind, at: 10 * second, lasts: 40 * second, client: clientMachine(0)}}, holder))
		if len(run.Findings) > 0 || !strings.Contains(run.Trace(), "c1 gets a relay to") {
			t.Errorf("found %v:\n%s", kindsOf(run), run.Trace())
		}
	}
}

func TestALossIsShrunkToItsCauseAndTold(t *testing.T) {
	const kind = "lock-is-kept/no-way"
	run := Play(t, planOf([]fault{
		{kind: handOver, at: 5 * second},
		{kind: blackOut, at: 10 * second, lasts: 40 * second, client: clientMachine(0)},
	}, holder, visitor, waiter))
	run = Shrink(t, run, kind)
	finding, ok := run.First(kind)
	if !ok || len(run.plan.faults) != 1 || len(run.plan.users) != 1 {
		t.Fatalf("found %v with %d faults: %v", kindsOf(run), len(run.plan.faults), run.plan)
	}
	story := run.Story(finding)
	for _, want := range []string{"The users are holder1 on c1.", "10.000 ! c1 is cut from all members", "= " + kind + ": holder1.1: lock lost"} {
		if !strings.Contains(story, want) {
			t.Errorf("%q is missing in\n%s", want, story)
		}
	}
}

func TestAKeyBecomesFreeIfAnOutageEndsJustAfterTheTimeToStop(t *testing.T) {
	run := Play(t, planOf([]fault{{kind: blackOutUntilStop, at: 10 * second, lasts: 40 * second, client: clientMachine(0)}}, holder))
	if kinds := kindsOf(run); !slices.Equal(kinds, []string{"lock-is-kept/no-way"}) || !strings.Contains(run.Trace(), "leaves its lock alone") {
		t.Errorf("found %v:\n%s", kinds, run.Trace())
	}
}

func TestWorkThatNeverListensLosesItsKeyOnlyIfTheMembersGoOnWithoutIt(t *testing.T) {
	longLeasesLost := func(kind faultKind) (lost int) {
		p := planOf([]fault{{kind: kind, at: 10 * second, lasts: 40 * second, client: clientMachine(0)}}, slices.Repeat([]role{framework}, 12)...)
		p.usersStop = 100 * second
		for i := range p.users {
			p.users[i].client = clientMachine(0)
		}
		run := Play(t, p)
		for _, f := range run.Findings {
			if f.Excuse != noWay {
				t.Errorf("found %s:\n%s", f.Kind(), run.Story(f))
			}
			if f.Property == keyIsKept && f.victim.lease == longestLease {
				lost++
			}
		}
		return lost
	}
	if inOutage, inCut := longLeasesLost(killAllMembers), longLeasesLost(blackOut); inOutage > 0 || inCut == 0 {
		t.Errorf("%d keys are lost in an outage, and %d in a cut", inOutage, inCut)
	}
}

func TestThePlansHaveEveryRoleAndEveryFault(t *testing.T) {
	seen := map[string]bool{}
	for seed := range uint64(300) {
		p := Draw(seed)
		for _, f := range p.faults {
			seen[fmt.Sprintf("%p", f.kind)] = true
		}
		for _, u := range p.users {
			seen[string(u.role)] = true
		}
	}
	for i, kind := range append(slices.Clone(allFaults), killAllMembers) {
		if !seen[fmt.Sprintf("%p", kind)] {
			t.Errorf("no plan has fault %d", i)
		}
	}
	for _, role := range allRoles {
		if !seen[string(role)] {
			t.Errorf("no plan has a %s", role)
		}
	}
}

func TestTheBoundsFollowFromTheTimersOfTheClients(t *testing.T) {
	timers, err := os.ReadFile("../../../client/testdata/timers.txt")
	if err != nil {
		t.Fatal(err)
	}
	for name, value := range map[string]time.Duration{
		"ANSWER_TIME":             answerTime,
		"ANSWER_TIME_AFTER_STALL": answerTimeAfterStall,
		"ASK_AFTER":               askAfter,
		"DIAL_HEAD_START":         dialHeadStart,
		"PATIENT_HEAD_START_MAX":  patientHeadStartMax,
		"PATIENT_PAUSE_MAX":       patientPauseMax,
		"KEEP_ALIVE_MISSED":       keepAliveMissed,
		"SILENCE_LIMIT":           silenceLimit,
		"DIAL_LIMIT":              dialLimit,
		"FIRST_SPARE_DELAY":       firstSpareDelay,
		"SPARE_DELAY_MAX":         spareDelayMax,
		"RELAY_AFTER":             relayAfter,
	} {
		if !regexp.MustCompile(fmt.Sprintf(`(?m)^%s +%d$`, name, value.Milliseconds())).Match(timers) {
			t.Errorf("%s is not %v in timers.txt", name, value)
		}
	}
}

// A waiter may still be on a dead connection for a while after each fault. That alone excuses no grant that ends.
func TestAGrantThatEndsEarlyOnAnOpenConnectionHasNoExcuse(t *testing.T) {
	const lease = 5 * second
	for age, want := range map[time.Duration]Excuse{second: noExcuse, lease: unheardGrant} {
		synctest.Test(t, func(t *testing.T) {
			j := newWorld(planOf(nil)).judge
			c := &call{user: user{client: clientMachine(0)}, lease: lease}
			time.Sleep(age)
			if got := j.excuseForLostGrant(c, &grant{call: c, try: try{connection: &connection{}}}); got != want {
				t.Errorf("after %v, the excuse is %q", age, got)
			}
		})
	}
}

// The ways have last changed at 10 s. The call waits for 4 s, and fails at 17 s.
func TestACallThatFailsIsExcusedOnlyIfAFaultHasDelayedItsWaitAtTheLeader(t *testing.T) {
	type times struct{ began, arrived time.Duration }
	for at, want := range map[times]Excuse{
		{7 * second, 0}:            noExcuse,
		{7 * second, 12 * second}:  noExcuse,
		{7 * second, 14 * second}:  faultsInARow,
		{7 * second, 16 * second}:  noExcuse,
		{14 * second, 14 * second}: noExcuse,
	} {
		synctest.Test(t, func(t *testing.T) {
			j := newWorld(planOf(nil)).judge
			c := &call{user: user{client: clientMachine(0)}, manner: withLimit, wait: 4 * second}
			c.beganAt, c.tries = at.began, []try{{arrivedAt: at.arrived}}
			j.waysOf(c.user.client).changedAt = 10 * second
			time.Sleep(17 * second)
			if got := j.excuseForFailure(c); got != want {
				t.Errorf("begun at %v and arrived at %v, its excuse is %q", at.began, at.arrived, got)
			}
		})
	}
}

// These clients have no users, so they have no connections and hear nothing.
func TestAClientGainsNoTimeAfterAnElectionByBeingDeaf(t *testing.T) {
	victim := clientMachine(0)
	vanish := fault{kind: vanishMember, at: 20 * second, lasts: 3 * second}
	for name, c := range map[string]struct {
		faults    []fault
		hasExcuse bool
	}{
		"the leader vanishes, and is soon back": {[]fault{vanish}, false},
		"a firewall has cost it its spares":     {[]fault{{kind: blockConnections, at: 15 * second, client: victim}, vanish}, true},
		"it was cut from a follower":            {[]fault{{kind: cutBoth, at: 15 * second, lasts: second, client: victim, member: 1}, vanish}, true},
		"it loses a way after the election":     {[]fault{vanish, {kind: cutBoth, at: 25 * second, lasts: second, client: victim}}, true},
	} {
		synctest.Test(t, func(t *testing.T) {
			w := newWorld(planOf(c.faults))
			w.locked(w.begin)
			stop := make(chan struct{})
			defer close(stop)
			go w.run(stop)
			time.Sleep(30 * second)
			w.locked(func() {
				if due := w.judge.waitersDue(victim); (due > w.now()) != c.hasExcuse {
					t.Errorf("%s: after the election at %v, its waiters are due at %v", name, w.judge.electedAt, due)
				}
			})
		})
	}
}

// A waiter is back within milliseconds of an election. A cut after that is as silent as any other.
func TestAWayThatIsLostRightAfterAnElectionIsAFaultOfItsOwn(t *testing.T) {
	victim := clientMachine(0)
	for _, delay := range []time.Duration{millisecond, electionSpread / 2, electionSpread, second} {
		synctest.Test(t, func(t *testing.T) {
			w := newWorld(planOf([]fault{{kind: vanishMember, at: 20 * second, lasts: 3 * second}}))
			w.locked(w.begin)
			stop := make(chan struct{})
			defer close(stop)
			go w.run(stop)
			for isElected := false; !isElected; {
				time.Sleep(millisecond)
				w.locked(func() { isElected = w.judge.electedAt > 20*second })
			}
			time.Sleep(delay)
			w.locked(func() {
				before := w.judge.waitersDue(victim)
				w.judge.breakWay(victim)
				missed := w.now() + keepAliveMissed
				if after := w.judge.waitersDue(victim); before >= missed || after < missed {
					t.Errorf("a cut %v after the election at %v moves the due time from %v to %v", delay, w.judge.electedAt, before, after)
				}
			})
		})
	}
}

// The client may spend an answer's time on its dead spare, and start over when the old leader's machine resets it.
func TestOnlyATrustedSpareAtTheNewLeaderGivesWaitersMoreTime(t *testing.T) {
	const electedAt = 60 * second
	for cutFor, want := range map[time.Duration]time.Duration{0: 0, second: answerTime, silenceLimit: 0} {
		synctest.Test(t, func(t *testing.T) {
			j := newWorld(planOf(nil)).judge
			ways := j.waysOf(clientMachine(0))
			ways.links[0], ways.reachedAt[0] = [2]bool{true, cutFor == 0}, electedAt-cutFor
			j.electedAt, ways.heard = electedAt, []time.Duration{electedAt}
			ways.noteElection(0, electedAt)
			if got := j.waitersDue(clientMachine(0)) - electedAt - j.w.plan.callBound(withoutLimit); got != want {
				t.Errorf("after a cut of %v, its waiters have %v more", cutFor, got)
			}
		})
	}
}

func TestOnlyAnAbsenceThatIsNotLateExcusesAPassedWaiter(t *testing.T) {
	for name, test := range map[string]struct {
		absentFor, sinceFault time.Duration
		isBack                bool
		want                  Excuse
	}{
		"just after its break":       {absentFor: second, want: turnBeforeReturn},
		"once it is back":            {absentFor: second, isBack: true},
		"after its time away":        {absentFor: 4 * second},
		"in a fault that comes late": {absentFor: 4 * second, sinceFault: second},
	} {
		synctest.Test(t, func(t *testing.T) {
			j := newWorld(planOf(nil)).judge
			time.Sleep(10 * second)
			broken := &connection{endedAt: j.w.now(), isGone: true}
			c := &call{user: user{client: clientMachine(0)}, keys: sharedKeys, wait: forever, tries: []try{{broken, second}}}
			c.position = position{isAbsent: true, connection: broken}
			j.open = []*call{c}
			j.breakWay(c.user.client)
			time.Sleep(test.absentFor)
			j.watchAbsence(c)
			if test.sinceFault != 0 {
				j.waysOf(c.user.client).noneUntil = j.w.now()
				time.Sleep(test.sinceFault)
			}
			if test.isBack {
				j.notePresence(c, try{connection: &connection{}})
			}
			j.judgeOrder(&call{keys: sharedKeys, tries: []try{{arrivedAt: second + millisecond}}})
			if len(j.findings) != 1 || j.findings[0].Excuse != test.want {
				t.Errorf("%s: found %v", name, j.findings)
			}
		})
	}
}

func TestAWatcherFollowsItsKeyThroughACut(t *testing.T) {
	run := Play(t, planOf([]fault{{kind: blackOut, at: 10 * second, lasts: 30 * second, client: clientMachine(0)}}, watcher, waiter, waiter, waiter))
	if !regexp.MustCompile(`(?s)watcher1 sees token.*watcher1 has lost contact.*watcher1 sees token`).MatchString(run.Trace()) || len(run.Findings) > 0 {
		t.Errorf("found %v:\n%s", kindsOf(run), run.Trace())
	}
}
