package clientsim

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"slices"
	"time"

	"ticketing/client"
	"ticketing/lock"
)

// This file judges what the users report. table.go judges by the leader's table, and order.go the order of waiters.

const sampleInterval = 50 * millisecond

// call is one acquire, with the life of its lock.
type call struct {
	name        string // it is also the note, by which the judge finds the call in the table
	user        user
	process     *process
	keys        []string
	manner      manner
	wait, lease time.Duration
	holderID    string // a job that is killed has the same ID when it starts again

	beganAt     time.Duration
	token       uint64        // 0 unless it has got its lock
	isValid     func() bool   // what the user is told about that lock
	overAt      time.Duration // when it failed, let go of its lock or was killed; 0 until then
	isAbandoned bool          // it was told to stop, and does not release its lock

	// freeSince is since when nobody else has been in its way. It is 0 while somebody is.
	freeSince time.Duration
	paused    bool // there is a finding about its pause
	tries     []try
	position  position
}

func (c *call) String() string { return c.name }

func (c *call) renewsItself() bool { return c.user.role != laggard && c.user.role != job }

func (c *call) sharesKeyWith(other *call) bool {
	return slices.ContainsFunc(c.keys, func(key string) bool { return slices.Contains(other.keys, key) })
}

// isSameHolder reports whether the two calls may hold a key together.
func (c *call) isSameHolder(other *call) bool {
	return c == other || c.holderID != "" && c.holderID == other.holderID
}

// judge knows what users see, what the network does and what the leader's table has. It knows nothing of a client's insides.
type judge struct {
	w *world
	term
	ways        [clientCount]ways
	calls       map[string]*call
	lastCalls   map[int]*call // by the number of their user
	open        []*call       // acquires that have not returned
	holding     []*call
	watches     []*watch
	lastTokens  map[string]uint64      // by key
	connections map[string]*connection // by name
	replay      replay
	table       view
	findings    []Finding
}

func newJudge(w *world) *judge {
	return &judge{
		w: w, calls: map[string]*call{}, lastCalls: map[int]*call{}, lastTokens: map[string]uint64{},
		connections: map[string]*connection{}, replay: replay{Table: lock.New(), conns: map[lock.Conn]*connection{}},
	}
}

func (j *judge) note(c *call, format string, args ...any) {
	j.w.note(c.user.client, "%v "+format, append([]any{c}, args...)...)
}

// name gives c its name, and a job its holder ID.
func (j *judge) name(c *call) {
	c.name = fmt.Sprintf("%s.%d", c.user.name(), len(j.calls)+1)
	j.calls[c.name] = c
	last := j.lastCalls[c.user.number]
	j.lastCalls[c.user.number] = c
	switch {
	case c.user.role != job:
	case last != nil && last.process.isKilled:
		c.holderID = last.holderID
		c.position.inherited = cmp.Or(last.position.inherited, last.arrivedAt())
	default:
		c.holderID = c.name
	}
}

func (j *judge) begins(c *call) {
	c.beganAt = j.w.now()
	j.open = append(j.open, c)
	if !c.process.hasCalled {
		c.process.hasCalled = true
		j.waysOf(c.user.client).delaySpares(j.w.now() + j.w.plan.spareBound(firstSpareDelay))
	}
	j.updateFreeSince(c)
	if c.manner == withLimit || c.manner == cancelled {
		j.note(c, "asks for %v with a lease of %v, and %s %v", c.keys, c.lease, c.manner, c.wait.Round(millisecond))
	} else {
		j.note(c, "asks for %v with a lease of %v, and %s", c.keys, c.lease, c.manner)
	}
}

func without(calls []*call, c *call) []*call {
	return slices.DeleteFunc(calls, func(other *call) bool { return other == c })
}

// holds returns the other holders that c may have met.
func (j *judge) holds(c *call, token uint64, isValid func() bool) (rivals []*call) {
	j.note(c, "holds %v with token %d", c.keys, token)
	j.open = without(j.open, c)
	c.token, c.isValid = token, isValid
	for _, key := range c.keys {
		if token <= j.lastTokens[key] {
			j.violate(oneHolder, c, "%v has token %d for %s, after token %d", c, token, key, j.lastTokens[key])
		}
		j.lastTokens[key] = token
	}
	for _, other := range j.holding {
		if other.sharesKeyWith(c) && !other.isSameHolder(c) {
			rivals = append(rivals, other)
		}
	}
	j.holding = append(j.holding, c)
	return rivals
}

func (j *judge) fails(c *call, err error) {
	j.note(c, "fails: %v", err)
	j.open = without(j.open, c)
	j.end(c)
	switch isFree := c.freeSince == c.beganAt; {
	case errors.Is(err, context.DeadlineExceeded):
	case errors.Is(err, client.ErrTimeout) && !isFree:
	case errors.Is(err, client.ErrLost) && c.position.lostGrant != nil:
		j.find(noLongPause, c.position.lostGrant.excuse, c, "%v fails: %v", c, err)
	case errors.Is(err, client.ErrUnavailable), errors.Is(err, client.ErrLost):
		j.find(noLongPause, j.excuseForFailure(c), c, "%v fails: %v", c, err)
	default:
		j.violate(noLongPause, c, "%v fails: %v", c, err)
	}
}

// excuseForFailure asks for steady ways before c failed. But the leader counts a wait from its arrival. If only the
// leader's wait is still running, no answer is due yet, and the time that counts is that before the arrival.
func (j *judge) excuseForFailure(c *call) Excuse {
	needed := j.w.plan.callBound(c.manner)
	if since := j.w.now() - c.arrivedAt(); c.manner == withLimit && c.arrivedAt() != 0 && since < c.wait && !j.stillWants(c) {
		needed += since
	}
	return j.excuseByWays(c.user.client, needed)
}

// loses is called when c is told that its lock is lost, or soon will be.
func (j *judge) loses(c *call, why error) {
	if errors.Is(why, client.ErrNotHeld) {
		j.violate(lockIsKept, c, "%v: %v", c, why)
	} else {
		j.find(lockIsKept, j.excuseByWays(c.user.client, j.w.plan.renewalBound(c.lease)), c, "%v: %v", c, why)
	}
}

// letsGo is called when the work of c is over, before it releases its lock.
func (j *judge) letsGo(c *call) {
	j.end(c)
	if c.isAbandoned {
		j.note(c, "has stopped, and leaves its lock alone")
	} else {
		j.note(c, "releases its lock")
	}
}

// end also ends the receipts of the job's earlier processes, because its release does.
func (j *judge) end(c *call) {
	c.overAt = j.w.now()
	j.holding = slices.DeleteFunc(j.holding, c.isSameHolder)
}

// killed ends the calls of p. Only a job's lock outlives its process.
func (j *judge) killed(p *process) {
	for _, c := range slices.Concat(j.open, j.holding) {
		if c.process == p {
			c.overAt = j.w.now()
		}
	}
	j.open = slices.DeleteFunc(j.open, func(c *call) bool { return c.process == p })
	j.holding = slices.DeleteFunc(j.holding, func(c *call) bool { return c.process == p && c.holderID == "" })
}

// sample looks for whatever has lasted too long.
func (j *judge) sample() {
	j.w.after(sampleInterval, j.sample)
	j.surveyWays()
	for _, c := range j.open {
		j.judgePause(c)
		j.watchAbsence(c)
	}
	for _, g := range j.table.grants {
		j.judgeGrant(g)
	}
	for _, w := range j.watches {
		j.judgeWatch(w)
	}
}

// judgePause gives a call that was already waiting when its ways changed the time to miss a keep-alive.
func (j *judge) judgePause(c *call) {
	p := j.w.plan
	changedAt := j.waysOf(c.user.client).steadySince()
	pause := j.w.now() - max(c.freeSince, changedAt)
	wasWaiting := c.manner != once && c.arrivedAt() != 0 && c.beganAt < changedAt
	if c.freeSince == 0 || c.paused || pause < p.callBound(c.manner) || wasWaiting && pause < p.waiterBound() && j.mayBeReturning(c) {
		return
	}
	c.paused = true
	j.violate(noLongPause, c, "%v has paused for %v", c, pause.Round(millisecond))
}
