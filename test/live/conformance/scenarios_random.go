package main

import (
	"fmt"
	"slices"
	"time"
)

const randomSchedules = "Random schedules"

// scheduleScenario plays the schedule of a seed.
func scheduleScenario(seed uint64) scenario {
	return scenario{
		group: randomSchedules, name: fmt.Sprint("seed ", seed), needs: needs(lockProtocol), only: standalone,
		play: func(s *scene) { playSchedule(s, drawSchedule(seed)) },
	}
}

// performance is a schedule that is being played.
type performance struct {
	*scene
	oracle  oracle
	adapter *adapter
	began   time.Time
	wake    time.Duration // the next time at which something is due
}

func playSchedule(s *scene, plan schedule) {
	cluster := s.playCluster(plan.phases[0].leader)
	p := &performance{scene: s, oracle: newOracle(plan, s.lease/3), adapter: s.start()}
	p.adapter.hold(ask{lease: longLease}).succeed() // a runtime loads its code in the first call, which no margin covers
	var stories []*story
	for i, u := range plan.uses {
		stories = append(stories, &story{performance: p, use: u, key: fmt.Sprint(s.key, i)})
	}
	p.began = time.Now()
	for next := 0; len(stories) > 0; {
		p.wake = p.now() + time.Second
		for ; next < len(plan.phases) && p.reached(p.oracle.starts[next]); next++ {
			s.journal.remark("at %v, for %v: %v", p.oracle.starts[next], plan.phases[next].length, plan.phases[next])
			cluster.enter(plan.phases[next])
		}
		s.forbid(len(p.adapter.events(exited))+len(p.adapter.events(garbled)) > 0, "the adapter has broken down")
		stories = slices.DeleteFunc(stories, (*story).advance)
		select {
		case <-s.journal.changed:
		case <-time.After(p.wake - p.now()):
		}
	}
}

func (p *performance) now() time.Duration { return time.Since(p.began) }

// reached reports whether a time of the schedule has come. If not, the performance wakes up for it.
func (p *performance) reached(at time.Duration) bool {
	if p.now() >= at {
		return true
	}
	p.wake = min(p.wake, at)
	return false
}

// story follows one use from its call until its key is free.
type story struct {
	*performance
	use
	key string

	running *call
	rival   *rival // queues as soon as the work has started
	// These are the oracle's demands.
	workBy, keptUntil, releasedBy time.Duration
	// These number the checks that have been sent, from 1.
	checks, mustBeValid, mustBeInvalid int
	finished                           time.Duration // 0 until the work is told to finish
}

// advance does what is due without waiting for anything, and reports whether the story is over.
func (t *story) advance() (over bool) {
	if t.running == nil && !t.begin() {
		return false
	}
	if t.rival == nil && !t.running.has("working") {
		return t.awaitWork()
	}
	if t.rival == nil {
		t.running.awaitWorking()
		t.rival = t.challenge(t.key, longLease)
	}
	if t.finished == 0 {
		t.hold()
	}
	t.judgeChecks()
	return t.finished > 0 && t.awaitEnd()
}

func (t *story) begin() bool {
	if !t.reached(t.call) {
		return false
	}
	lease, now := t.use.lease, t.now()
	t.workBy = t.oracle.workBy(now, t.once)
	t.keptUntil = t.oracle.keptUntil(now, lease, lease-time.Duration(t.client.stopsEarly*float64(lease)))
	t.running = t.adapter.call(ask{keys: []string{t.key}, lease: lease, once: t.once})
	t.journal.remark("call %d must work by %s, and keep its lock until %s", t.running.number, demand(t.workBy), demand(t.keptUntil))
	return true
}

func demand(at time.Duration) string {
	if at == never {
		return "(no limit)"
	}
	return at.Round(time.Millisecond).String()
}

// awaitWork reports whether the call has failed, as a single try may.
func (t *story) awaitWork() (failed bool) {
	c := t.running
	if ends := c.events("ended"); len(ends) > 0 {
		if c.has("working") { // it has come since the caller looked
			return false
		}
		end := ends[0]
		t.forbid(len(end.Errors) == 0, "call %d reported success, although its work never ran", c.number)
		t.require(t.workBy == never, "needless failure: call %d could have been served by %s: %s", c.number, demand(t.workBy), end.Message)
		return true
	}
	t.require(!t.reached(t.workBy), "needless wait: call %d could have been served by %s", c.number, demand(t.workBy))
	t.require(!t.once || !t.reached(t.call+t.patience), "call %d is a single try, and has not ended", c.number)
	return false
}

// hold asks the work about its lock at the last moment at which it must have it, and at the first at which it must not.
func (t *story) hold() {
	if t.mustBeInvalid == 0 && t.rival.answered() {
		t.mustBeInvalid = t.check()
	}
	startedInTime := t.running.await("working").at.Sub(t.began) < t.keptUntil
	finishing := t.reached(t.finish)
	if t.mustBeValid == 0 && startedInTime && (finishing || t.reached(t.keptUntil)) {
		t.mustBeValid = t.check()
	}
	if !finishing {
		return
	}
	t.finished, t.releasedBy = t.now(), never
	t.running.tell(command{Do: "finish"})
	if t.finished < t.keptUntil {
		repeatedFor := t.use.lease
		if t.client.cannot[string(livesLong)] != "" {
			repeatedFor = leaderAllowance // its backlog ends with its process
		}
		t.releasedBy = t.oracle.releasedBy(t.finished, repeatedFor)
		t.journal.remark("call %d must free its key by %s", t.running.number, demand(t.releasedBy))
	}
}

func (t *story) check() (number int) {
	t.running.tell(command{Do: "check"})
	t.checks++
	return t.checks
}

func (t *story) judgeChecks() {
	c := t.running
	ended := c.has("ended") // the answers come before that
	answers := c.events("checked")
	if n := t.mustBeInvalid; n > 0 && n <= len(answers) {
		t.forbid(answers[n-1].Valid, "two holders: call %d calls its lock valid after the rival got the key", c.number)
	}
	if n := t.mustBeValid; n > 0 && (n <= len(answers) || ended) {
		t.require(n <= len(answers) && answers[n-1].Valid, "needless loss: call %d could have kept its lock until %s", c.number, demand(min(t.keptUntil, t.finish)))
	}
}

// awaitEnd reports whether the call has ended, and has freed its key if it had to.
func (t *story) awaitEnd() bool {
	c := t.running
	if t.rival.answered() {
		token := t.rival.awaitGrant().token
		t.forbid(token <= c.token, "call %d had the token %d, and its successor has %d", c.number, c.token, token)
	} else if t.releasedBy != never {
		t.require(!t.reached(t.releasedBy), "needless hold: the release of call %d could have arrived by %s", c.number, demand(t.releasedBy))
		return false
	}
	if !c.has("ended") {
		t.require(!t.reached(t.finished+t.patience), "call %d has not ended", c.number)
		return false
	}
	t.judgeChecks()
	if end := c.await("ended"); t.mustBeInvalid > 0 {
		t.expectAmong(end, "lost")
	} else if t.releasedBy < t.keptUntil {
		t.expect(end)
	}
	return true
}
