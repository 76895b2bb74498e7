package main

import (
	"time"

	"ticketing/test/live/conformance/internal/proxy"
)

// The rule by which a waiter outlives its connection.

const (
	keepsItsPosition = "Keeps its position"

	// awayTime is for how long a leader keeps the waiters of a connection that has ended.
	awayTime = 3 * time.Second
	// gracePeriod is for how long a new leader keeps all positions, whatever becomes of their connections.
	gracePeriod = 10 * time.Second
)

var keepingItsPosition = []scenario{
	{name: "its connection is reset", needs: needs(lockProtocol), play: func(s *scene) {
		s.outwaitGracePeriod()
		q := s.queueBetweenRivals(s.start())
		s.setRule(delayRetries)
		s.cutAll()
		q.expectFirstAfterRetry()
	}},
	{name: "its connection is closed in order", needs: needs(lockProtocol), play: func(s *scene) {
		s.outwaitGracePeriod()
		q := s.queueBetweenRivals(s.start())
		s.setRule(delayRetries)
		s.journal.remark("all connections are closed in order")
		s.proxy.CloseAll()
		q.expectFirstAfterRetry()
	}},
	{name: "only its answers are lost", needs: needs(lockProtocol), play: func(s *scene) {
		s.outwaitGracePeriod()
		q := s.queueBetweenRivals(s.start())
		s.loseOneDirection(answers, delayRetries)
		q.expectFirstAfterRetry()
	}},
	{name: "only its answers are lost, beside a single try", needs: needs(lockProtocol, livesLong), only: standalone, play: func(s *scene) {
		s.outwaitGracePeriod()
		a := s.start()
		q := s.queueBetweenRivals(a)
		s.loseOneDirection(answers, delayRetries)
		try := a.hold(ask{keys: []string{s.key + "-free"}, once: true, lease: longLease})
		q.expectFirstAfterRetry()
		try.succeed()
	}},
}

// outwaitGracePeriod keeps a server that has just started from hiding the loss of a position.
func (s *scene) outwaitGracePeriod() { s.letPass(max(0, gracePeriod-time.Since(s.useServers().ready))) }

// delayRetries lets the server learn of the end of a connection before it gets the retries.
var delayRetries = proxy.Every(proxy.Acquire, proxy.Action{Delay: extraHop})

// queue is the scene's key with a rival that holds it, a call that waits, and a second rival behind that.
type queue struct {
	before, behind *rival
	waiter         *call
	tries          int // how often the waiter had asked when it was queued
}

func (s *scene) queueBetweenRivals(a *adapter) (q queue) {
	q.before = s.take(s.key)
	q.waiter = a.call(ask{lease: longLease})
	s.awaitWaiters(s.key, 1)
	q.behind = s.challenge(s.key, longLease)
	s.awaitWaiters(s.key, 2)
	q.tries = len(s.framesFor(s.key, proxy.Acquire))
	return q
}

// expectFirstAfterRetry frees the key only once the server has forgotten the waiter's old connection. A waiter whose
// turn comes before its retry is passed, and nothing shows when that retry has arrived.
func (q queue) expectFirstAfterRetry() {
	s := q.waiter.scene
	q.waiter.awaitAlive("the waiter to ask again", func() bool { return len(s.framesFor(s.key, proxy.Acquire)) > q.tries })
	s.letPass(awayTime + s.lease/3)
	s.awaitWaiters(s.key, 2)
	q.expectFirst()
}

// expectFirst frees the key, and checks that the waiter gets it before the rival behind it.
func (q queue) expectFirst() {
	q.before.release()
	q.waiter.awaitAlive("the key to be passed on", func() bool { return q.waiter.has("working") || q.behind.answered() })
	q.waiter.scene.forbid(q.behind.answered(), "the waiter has lost its position")
	q.waiter.awaitWorking()
	q.waiter.handOver(q.behind)
}

// passKilledWaiter frees a key while the server still keeps the position of a waiter that is dead. A grant to that
// waiter would last for an hour.
func passKilledWaiter(s *scene) {
	s.ownServer()
	s.outwaitGracePeriod()
	a := s.start()
	q := s.queueBetweenRivals(a)
	before := s.connections()
	a.kill()
	s.poll("the server to notice that the connection has ended", func() bool { return s.connections() < before })
	released := time.Now()
	q.before.release()
	took := q.behind.awaitGrant().at.Sub(released)
	s.require(took < s.lease/2, "the killed waiter has held up the next one for %v", took)
}
