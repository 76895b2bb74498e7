package main

import (
	"slices"
	"time"

	"ticketing/test/live/conformance/internal/proxy"
)

// The rule by which a waiter outlives its connection.

const (
	keepsItsPosition = "Keeps its position"

	// awayTime is for how long the waiters of a connection that has ended stay in their queues.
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
	{name: "it is back only after it has left the queue", needs: needs(lockProtocol), only: standalone, play: func(s *scene) {
		q := s.queueAtOwnServer()
		s.resetEverything()
		s.awaitWaiters(s.key, 1)
		s.setRule(nil)
		s.awaitWaiters(s.key, 2)
		q.expectFirst()
	}},
	{name: "its turn comes while it is away", needs: needs(lockProtocol), only: standalone, play: func(s *scene) {
		q := s.queueAtOwnServer()
		last := s.challenge(s.key, longLease)
		s.awaitWaiters(s.key, 3)
		s.resetEverything()
		q.passGoneWaiter()
		s.setRule(nil)
		s.awaitWaiters(s.key, 2)
		q.before, q.behind = q.behind, last
		q.expectFirst()
	}},
	{name: "each kind of acquire keeps its number, and counts its tries", needs: needs(lockProtocol, hasKeySets, hasPools, hasHolderIDs), only: standalone, play: repeatEachKind},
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
	others         int // the server's connections without the waiter's
}

func (s *scene) queueBetweenRivals(a *adapter) (q queue) {
	q.before = s.take(s.key)
	q.others = s.connections()
	q.waiter = a.call(ask{lease: longLease})
	s.awaitWaiters(s.key, 1)
	q.behind = s.challenge(s.key, longLease)
	s.awaitWaiters(s.key, 2)
	q.tries = len(s.framesFor(s.key, proxy.Acquire))
	return q
}

// queueAtOwnServer uses a server whose tokens, connections and memory of departed waiters no other scene shares.
func (s *scene) queueAtOwnServer() queue {
	s.ownServer()
	s.outwaitGracePeriod()
	return s.queueBetweenRivals(s.start())
}

// expectFirstAfterRetry frees the key only once the waiter's time away is over. A waiter whose turn comes before its retry
// is passed, and until then the length of the queue does not show whether that retry has arrived.
func (q queue) expectFirstAfterRetry() {
	s := q.waiter.scene
	q.waiter.awaitAlive("the waiter to ask again", func() bool { return len(s.framesFor(s.key, proxy.Acquire)) > q.tries })
	s.letPass(awayTime + s.lease/3)
	s.awaitWaiters(s.key, 2)
	s.expectRetries(s.key)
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

// passGoneWaiter frees the key as soon as the server knows that the waiter has no connection. Since tokens count up,
// the rival's shows that there was no grant in between.
func (q queue) passGoneWaiter() {
	s := q.waiter.scene
	s.poll("the server to notice that the connections have ended", func() bool { return s.connections() == q.others })
	released := time.Now()
	q.before.release()
	before, next := q.before.awaitGrant(), q.behind.awaitGrant()
	s.require(next.at.Sub(released) < s.lease/2, "the waiter that is gone has held up the next one for %v", next.at.Sub(released))
	s.require(next.token == before.token+1, "the token %d follows %d, so the waiter that is gone has had the key", next.token, before.token)
}

func passKilledWaiter(s *scene) {
	q := s.queueAtOwnServer()
	q.waiter.kill()
	q.passGoneWaiter()
}

// repeatEachKind breaks the connections twice, because a client may have a different path for each kind, and for a second retry.
func repeatEachKind(s *scene) {
	a, keys := s.start(), numberedKeys(s, 4)
	for _, key := range keys {
		s.take(key)
	}
	a.call(ask{keys: keys[0:1], lease: longLease})
	a.call(ask{keys: []string{keys[1], keys[1] + "-other"}, lease: longLease})
	a.call(ask{keys: keys[2:3], take: new(1), lease: longLease})
	a.acquireAs("job", ask{keys: keys[3:4], lease: longLease})
	awaitTries := func(afterConn int) {
		for _, key := range keys {
			s.await("an acquire for "+key, func() bool {
				return slices.ContainsFunc(s.framesAfter(afterConn, proxy.Acquire), func(f frame) bool { return f.Text == key })
			})
			s.expectRetries(key)
		}
	}
	awaitTries(0)
	awaitTries(s.cutAll())
	awaitTries(s.cutAll())
}

// expectRetries checks that the acquires for a key are the tries of one request. The server takes any other for a new waiter.
func (s *scene) expectRetries(key string) {
	tries := s.framesFor(key, proxy.Acquire)
	for i, retry := range tries[1:] {
		s.require(retry.Number == tries[i].Number, "a retry for %s has a new request number", key)
		s.require(retry.Try > tries[i].Try, "the try %d for %s follows the try %d", retry.Try, key, tries[i].Try)
	}
}
