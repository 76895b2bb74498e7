package main

import (
	"reflect"
	"testing"
	"time"

	"ticketing/test/kit/need"
)

func seconds(s float64) time.Duration { return time.Duration(s * float64(time.Second)) }

// during is a phase in which member 0 leads, and the members that are named are in a state.
func during(length float64, state member, members ...int) phase {
	p := phase{length: seconds(length)}
	for _, m := range members {
		p.members[m] = state
	}
	return p
}

func calm(length float64) phase { return during(length, member{}) }

func outage(length float64, c condition) phase {
	return during(length, member{condition: c}, allMembers...)
}

func slow(length, latency float64) phase { return during(length, member{latency: seconds(latency)}, 0) }

func ledBy(leader int, p phase) phase {
	p.leader = leader
	return p
}

// oracleOf has a slack of one second.
func oracleOf(phases ...phase) oracle {
	return newOracle(schedule{phases: append(phases, ledBy(phases[len(phases)-1].leader, calm(0)))}, time.Second)
}

func TestARequestIsDueOneMarginIntoTheFirstStretchThatIsLongEnough(t *testing.T) {
	for name, c := range map[string]struct {
		oracle      oracle
		pace        pace
		asked, want float64
	}{
		"a pause and the slack":                {oracleOf(calm(9)), backlogPace, 1, 4},
		"after an outage":                      {oracleOf(outage(9, down)), backlogPace, 1, 12},
		"before an outage":                     {oracleOf(calm(4), outage(9, down)), backlogPace, 1, 4},
		"too close before an outage":           {oracleOf(calm(3.9), outage(9, down)), backlogPace, 1, 15.9},
		"a cut ends the stretch":               {oracleOf(calm(2), outage(0, down), calm(9)), backlogPace, 1, 5},
		"a follower's restart does not":        {oracleOf(calm(2), during(9, member{condition: down}, 1)), backlogPace, 1, 4},
		"a change of leader does":              {oracleOf(calm(2), ledBy(1, calm(9))), backlogPace, 1, 5},
		"an election":                          {oracleOf(ledBy(noLeader, calm(5)), ledBy(1, calm(9))), backlogPace, 1, 8},
		"three trips to a slow leader":         {oracleOf(slow(30, 4)), backlogPace, 1, 16},
		"four for a call":                      {oracleOf(slow(30, 4)), waiterPace, 1, 19},
		"two to a slow follower":               {oracleOf(during(30, member{latency: time.Second}, 1)), backlogPace, 1, 6},
		"slowness that begins meanwhile":       {oracleOf(calm(2), slow(30, 1)), backlogPace, 1, 7},
		"slowness that is long over":           {oracleOf(slow(5, 2), calm(9)), backlogPace, 7, 10},
		"a dead connection":                    {oracleOf(during(0, member{condition: silent}, 1), calm(40)), backlogPace, 20, 26.5},
		"one that must have been given up":     {oracleOf(during(0, member{condition: silent}, 1), calm(40)), backlogPace, 25, 28},
		"a waiter on it sends a probe":         {oracleOf(during(0, member{condition: silent}, 1), calm(40)), waiterPace, 2, 8.5},
		"three of them, and a dial that hangs": {oracleOf(outage(5, silent)), backlogPace, 1, 23.5},
		"two trips for a renewal":              {oracleOf(slow(30, 4)), holderPace(seconds(10)), 1, 11},
		"three to a new leader":                {oracleOf(ledBy(1, calm(1)), slow(30, 4)), holderPace(seconds(10)), 1, 15},
		"a stall leaves nothing behind":        {oracleOf(outage(5, stalled)), backlogPace, 1, 8},
		"a follower that is still stalled":     {oracleOf(during(30, member{condition: stalled}, 1)), backlogPace, 1, 7.5},
	} {
		if got := c.oracle.servedBy(seconds(c.asked), steady(c.pace)); got != seconds(c.want) {
			t.Errorf("%s: got %v, want %v s", name, got, c.want)
		}
	}
}

func TestALockMustBeKeptUntilARenewalCouldHaveComeTooLate(t *testing.T) {
	const lease = 30 * time.Second
	for name, c := range map[string]struct {
		oracle    oracle
		usable    time.Duration
		low, high time.Duration
	}{
		"calm":                              {oracleOf(calm(60)), lease, never, never},
		"answers of 3.2 s":                  {oracleOf(slow(60, 3.2)), lease, never, never},
		"an outage that leaves 5 s":         {oracleOf(calm(10), outage(12, down)), lease, never, never},
		"the same, if work has 5 s to stop": {oracleOf(calm(10), outage(12, down)), lease * 5 / 6, never, never},
		"the same, if it has 10 s":          {oracleOf(calm(10), outage(12, down)), lease * 2 / 3, seconds(18), seconds(22)},
		"an outage of two thirds of it":     {oracleOf(calm(10), outage(20, down)), lease, seconds(26), seconds(30)},
		"two outages with a long calm":      {oracleOf(calm(5), outage(12, down), calm(5), outage(12, down)), lease, never, never},
		"two with too little time between":  {oracleOf(calm(5), outage(12, down), calm(1), outage(12, down)), lease, seconds(21), seconds(25)},
	} {
		if got := c.oracle.keptUntil(0, lease, c.usable); got < c.low || got > c.high {
			t.Errorf("%s: got %v, want %v to %v", name, got, c.low, c.high)
		}
	}
}

func TestNothingIsDemandedOfARequestThatIsGivenUpBeforeItsTurn(t *testing.T) {
	o := oracleOf(outage(9, down))
	got := []time.Duration{o.workBy(0, true), o.workBy(seconds(5), true), o.workBy(0, false), o.releasedBy(0, seconds(11)), o.releasedBy(0, seconds(12))}
	if want := []time.Duration{never, seconds(11), seconds(11), never, seconds(12)}; !reflect.DeepEqual(got, want) {
		t.Errorf("got %v, want %v", got, want)
	}
}

func TestASeedDeterminesItsSchedule(t *testing.T) {
	if !reflect.DeepEqual(drawSchedule(7), drawSchedule(7)) || reflect.DeepEqual(drawSchedule(7), drawSchedule(8)) {
		t.Error("equal seeds must give equal schedules, and others must not")
	}
}

// A margin that is too wide, or trouble that is too hard, would let every client pass.
func TestSchedulesDemandMuchButNotEverything(t *testing.T) {
	need.Slow(t)
	var uses, served, kept, released int
	for seed := range uint64(200) {
		o := newOracle(drawSchedule(seed), time.Second)
		for _, u := range o.uses {
			uses++
			if o.workBy(u.call, u.once) != never {
				served++
			}
			if o.keptUntil(u.call, u.lease, u.lease) > u.finish {
				kept++
				if o.releasedBy(u.finish, u.lease) != never {
					released++
				}
			}
		}
	}
	t.Logf("of %d calls, %d must be served, %d kept to the end, and %d also released", uses, served, kept, released)
	if min(served, kept, released) < uses/2 || max(served, kept, released) == uses {
		t.Error("want at least half of each, but not all")
	}
}
