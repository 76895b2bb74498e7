package main

import (
	"time"

	"ticketing/proto"
	"ticketing/test/live/conformance/internal/proxy"
)

// The rule by which a call leaves a dead connection soon, although it may wait and so has no answer that is due.
// A client that relies on a missing keep-alive takes 15 s.

const noticesACut = "Notices a cut"

var noticingACut = []scenario{
	{name: "a call that waits without limit", needs: needs(lockProtocol), play: func(s *scene) { loseAcquire(s, 0) }},
	{name: "a call that may wait for a minute", needs: needs(lockProtocol), play: func(s *scene) { loseAcquire(s, time.Minute) }},
	{name: "many waiters cause few probes", needs: needs(lockProtocol, livesLong), only: standalone, play: countProbesOfWaiters},
	{name: "a burst of key sets has probes within it", needs: needs(lockProtocol, livesLong, hasKeySets), only: standalone, play: countKeysBetweenProbes},
	{name: "an answer to an earlier request does not hide it", needs: needs(lockProtocol, livesLong), only: standalone, play: answerEarlierRequest},
	{name: "grants for other calls do not hide it", needs: needs(lockProtocol, livesLong), only: standalone, play: grantDuringCut},
	{name: "a waiter's relay vanishes, and the same leader is elected again", needs: needs(lockProtocol), only: threeNodes, play: electSameLeader},
	{name: "a waiter's leader vanishes, and the election precedes its spare", needs: needs(lockProtocol), only: standalone, play: electBeforeSpare},
}

func loseAcquire(s *scene, wait time.Duration) {
	s.setRule(proxy.First(proxy.Acquire, silence))
	c := s.start().call(ask{wait: wait, lease: longLease})
	c.expectWorkWithin(askAfter+deadConnectionCost, s.awaitFrame(proxy.Acquire).At)
}

// countProbesOfWaiters allows each connection one probe a second while waiters arrive, and none while they only wait.
func countProbesOfWaiters(s *scene) {
	const waiters = 200
	a := s.start()
	s.take(s.key)
	for range waiters {
		a.call(ask{lease: longLease})
	}
	s.awaitWaiters(s.key, waiters)
	arriving := time.Since(s.awaitFrame(proxy.Acquire).At)
	s.letPass(askAfter + 2*s.lease)

	// Each dial that ends is a reason for one more.
	allowed, probes := 1+int(arriving/askAfter)+len(s.frames(proxy.Connect)), map[int]int{}
	for _, f := range s.frames(proxy.Probe) {
		if f.FromClient {
			probes[f.Conn]++
		}
	}
	for conn, sent := range probes {
		s.require(sent <= allowed, "%d waiters that arrived within %v have caused %d probes on connection %d", waiters, arriving, sent, conn)
	}
}

// countKeysBetweenProbes checks the probes by which an overloaded server shows its progress. Without them, the client would take
// it for dead, and repeat the waiters on one connection after another. No acquire is answered here, so timing excuses no gap.
func countKeysBetweenProbes(s *scene) {
	const waiters, keysPerProbe = 100, 256
	a := s.start()
	s.take(s.key)
	for range waiters {
		a.call(ask{keys: append(numberedKeys(s, proto.SetMaxKeys-1), s.key), lease: longLease})
	}
	s.awaitWaiters(s.key, waiters)

	unprobed := map[int]int{}
	for _, f := range find(s.journal, frame.IsRequest) {
		s.require(f.Kind == proxy.Probe || unprobed[f.Conn] < keysPerProbe, "no probe follows %d keys on connection %d", unprobed[f.Conn], f.Conn)
		if unprobed[f.Conn] += f.Keys; f.Kind == proxy.Probe {
			unprobed[f.Conn] = 0
		}
	}
}

// answerEarlierRequest cuts a connection while an answer is under way, which arrives after the next acquire has been lost.
func answerEarlierRequest(s *scene) {
	a := s.start()
	earlier := a.hold(ask{keys: []string{s.key + "-earlier"}, lease: longLease})
	lost := make(chan struct{})
	s.setRule(proxy.Every(proxy.Released, proxy.Action{Until: lost}))
	earlier.tell(command{Do: "finish"})
	s.awaitFrame(proxy.Released)
	s.loseOneDirection(requests, nil)
	c := a.call(ask{lease: longLease})
	sent := s.awaitFrameFor(s.key, proxy.Acquire).At
	close(lost)
	c.expectWorkWithin(askAfter+deadConnectionCost, sent)
}

// grantDuringCut keeps grants arriving for all the time that a single try has, while the client's requests are lost.
func grantDuringCut(s *scene) {
	const grantEvery = 2 * time.Second
	a := s.start()
	var holders []*rival
	var waiters []*call
	for _, key := range numberedKeys(s, int(leaderAllowance/grantEvery)) {
		holders = append(holders, s.take(key))
		waiters = append(waiters, a.call(ask{keys: []string{key}, lease: longLease}))
		s.awaitWaiters(key, 1)
	}
	s.loseOneDirection(requests, nil)
	try := a.call(ask{once: true, lease: longLease})
	for _, holder := range holders {
		s.letPass(grantEvery)
		holder.release()
	}
	for _, c := range append(waiters, try) {
		c.awaitWorking()
		c.succeed()
	}
}

// electSameLeader has only the proxy announce the election, since nothing else about the leader would change.
func electSameLeader(s *scene) {
	s.beginWithoutLeader()
	before := s.take(s.key)
	waiter := s.start().call(ask{lease: longLease})
	s.awaitWaiters(s.key, 1)
	tries := s.frames(proxy.Acquire)
	relay := tries[len(tries)-1].Front
	s.patience += furtherSpareMax
	s.await("a spare connection to the other follower", func() bool { return s.hasSpareAt(1 - relay) })
	s.outwaitProbes()

	s.makeUnreachable(relay)
	before.release()
	s.proxy.Announce(1-relay, s.proxy.Addrs()[memberCount-1])
	waiter.expectWorkWithin(deadConnectionCost+callerPause+relayAfter, time.Now())
}

// electBeforeSpare keeps the only other member from greeting the client until it has become the leader, so no announcement arrives.
func electBeforeSpare(s *scene) {
	const old, next = 0, 1
	cluster := s.playCluster(old)
	s.giveAddresses(s.proxy.Addrs()[old], s.proxy.Addrs()[next])
	cluster.enter(phase{leader: old, members: [memberCount]member{next: {condition: stalled}}})
	before := s.take(s.key)
	waiter := s.start().call(ask{lease: longLease})
	s.awaitWaiters(s.key, 1)
	s.awaitDialTo(next)
	s.outwaitProbes()

	s.journal.remark("the leader vanishes, and member %d takes over", next)
	cluster.enter(phase{leader: next, members: [memberCount]member{old: {condition: silent}}})
	before.release()
	waiter.expectWorkWithin(deadConnectionCost, time.Now())
}

// outwaitProbes lets the probe that follows an acquire be answered. Otherwise that probe would notice the trouble that comes next.
func (s *scene) outwaitProbes() { s.letPass(askAfter + s.lease/3) }
