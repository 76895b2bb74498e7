package main

import (
	"math"
	"time"
)

// The oracle says from a schedule alone what a client must achieve. It never looks at what the client
// has done, so a client cannot excuse itself. README.md explains the margin.

const (
	never time.Duration = math.MaxInt64

	// These are the timers of docs/internals/RECOVERY.md.
	callerPause       = time.Second
	callerSecondDial  = 2 * time.Second
	backlogSecondDial = 5 * time.Second
	askAfter          = time.Second
	keepAliveMissing  = 12 * time.Second
	// deadConnectionCost is the time until an answer is late, and the grace after that.
	deadConnectionCost = lateAnswer + 500*time.Millisecond

	// renewalStep is the distance between the times for which the oracle tries a renewal.
	renewalStep = 50 * time.Millisecond
)

// pace describes how a kind of request looks for a leader.
type pace struct {
	pause      time.Duration // between two rounds
	secondDial time.Duration // until it dials beside a dial that hangs
	handshake  time.Duration // until it moves on from a handshake that hangs, if that is longer than deadConnectionCost
	unnoticed  time.Duration // for how long it may rest on a dead connection before any answer is due
	trips      int           // to the leader
}

var (
	// A call needs a handshake, a probe, its acquire, and a renewal if the grant was slow.
	singleTryPace = pace{pause: callerPause, secondDial: callerSecondDial, trips: 4}
	waiterPace    = pace{pause: callerPause, secondDial: callerSecondDial, unnoticed: askAfter, trips: 4}
	backlogPace   = pace{pause: backlogPause, secondDial: backlogSecondDial, trips: 3}
)

// holderPace is that of a renewal with so much of its lease left. It is repeated without a probe.
func holderPace(left time.Duration) pace {
	return pace{pause: min(backlogPause, left/10), secondDial: left / 3, handshake: left / 3, trips: 2}
}

type oracle struct {
	schedule
	starts []time.Duration
	slack  time.Duration // for the machine
}

func newOracle(s schedule, slack time.Duration) oracle { return oracle{s, s.starts(), slack} }

func (o oracle) end(i int) time.Duration {
	if i == len(o.phases)-1 {
		return never
	}
	return o.starts[i+1]
}

// servedBy returns the time by which a request that is made at a time must have its answer. That is
// one margin into the first stretch that is so long, and in which one leader can be reached throughout.
// paceAt gives the request's pace at the start of a stretch.
func (o oracle) servedBy(asked time.Duration, paceAt func(time.Duration) pace) time.Duration {
	var from time.Duration // the start of the stretch
	for i, p := range o.phases {
		if p.leader == noLeader || p.members[p.leader].condition != up {
			from = o.end(i)
			continue
		}
		if i > 0 && o.phases[i-1].leader != p.leader {
			from = o.starts[i]
		}
		begin := max(from, asked)
		if by := begin + o.margin(begin, i, paceAt(begin)); by <= o.end(i) {
			return by
		}
	}
	panic("BUG: the last phase of a schedule is not calm")
}

// margin is how long a client may take from begin to an answer in the phase last, if it has to try
// every member and finds the leader last.
func (o oracle) margin(begin time.Duration, last int, p pace) time.Duration {
	leader := o.phases[last].leader
	var total, unnoticed time.Duration
	for m := range memberCount {
		var latency, deadConnection, hangingDial time.Duration
		for i, phase := range o.phases[:last+1] {
			since := begin - o.end(i) // negative if the phase has not ended by then
			switch state := phase.members[m]; {
			case state.condition == silent && since < silenceMax, state.condition == stalled && since < 0:
				deadConnection = deadConnectionCost
				unnoticed = max(unnoticed, min(p.unnoticed, o.starts[i]+keepAliveMissing-begin))
				if m == leader && phase.length > 0 {
					hangingDial = max(0, p.secondDial-since)
				} else {
					// The dial began at least since ago, and waits for a third of what was left of the lease then.
					deadConnection = max(deadConnectionCost, p.handshake-max(0, since)*2/3)
				}
			case since < state.latency:
				latency = max(latency, state.latency)
			}
		}
		trips := 2 // a handshake and a redirect
		if m == leader {
			trips = p.trips
			if o.leaderHasJustChanged(begin, last) {
				trips = max(trips, 3) // a client that was last told of the former leader probes a new connection first
			}
		}
		total += deadConnection + hangingDial + time.Duration(trips)*latency
	}
	return total + unnoticed + p.pause + o.slack
}

// leaderHasJustChanged reports whether a client may still know only of a leader before that of the phase last.
func (o oracle) leaderHasJustChanged(begin time.Duration, last int) bool {
	for i, phase := range o.phases[:last] {
		if phase.leader != o.phases[last].leader && begin-o.end(i) < silenceMax {
			return true
		}
	}
	return false
}

func steady(p pace) func(time.Duration) pace { return func(time.Duration) pace { return p } }

// workBy returns when the work of a call for a free key must have started, or never if the call may fail.
func (o oracle) workBy(called time.Duration, once bool) time.Duration {
	if !once {
		return o.servedBy(called, steady(waiterPace))
	}
	return within(o.servedBy(called, steady(singleTryPace)), called+leaderAllowance)
}

// keptUntil returns until when a lock must stay valid. The oracle does not know when its renewals fall
// due, so it takes the worst time. usable is the lease, less the time by which the client stops its work early.
func (o oracle) keptUntil(called, lease, usable time.Duration) time.Duration {
	renewedAfter := max(lease/3-(lease-usable), lease/6)
	for due := called; due < o.length()+silenceMax; due += renewalStep {
		deadline := due + usable - renewedAfter
		if o.servedBy(due, func(at time.Duration) pace { return holderPace(max(0, deadline-at)) }) > deadline {
			return deadline - o.slack
		}
	}
	return never
}

// releasedBy returns when a key must be free whose release the client repeats for a time, or never.
func (o oracle) releasedBy(finished, repeatedFor time.Duration) time.Duration {
	return within(o.servedBy(finished, steady(backlogPace)), finished+repeatedFor)
}

func within(by, limit time.Duration) time.Duration {
	if by > limit {
		return never
	}
	return by
}
