package main

import (
	"slices"
	"time"

	"ticketing/test/conformance/internal/proxy"
)

// fixedLeases are the scenarios of "A handle" about the length and the cost of a lease that nothing renews.
var fixedLeases = []scenario{
	{name: "a fixed lease is not shortened by the wait", play: func(s *scene) {
		c, asked := waitForFixedLease(s, s.lease*2/3)
		c.awaitWorking()
		r := s.queueRival(s.key)
		s.letPass(time.Until(asked.Add(c.lease)))
		c.handOver(r)
	}},
	{name: "a fixed lease is granted although no server answers after the wait", play: func(s *scene) {
		s.setRule(proxy.Every(proxy.Renew, silence))
		c, _ := waitForFixedLease(s, s.lease/3)
		c.awaitWorking()
		s.holder(s.key, c)
		s.require(c.valid(), "the client says that the lock is not valid")
	}},
	{name: "a fixed lease that is left to expire is not checked after a break", needs: needs(canThrottle), play: throttleAndBreak},
	{name: "an observer does not make the client check a lease that is left to expire", needs: needs(canThrottle), play: func(s *scene) {
		s.env["CONFORMANCE_OBSERVER_MS"] = "0"
		throttleAndBreak(s)
	}},
}

// waitForFixedLease keeps an acquire in the queue for a time, and returns when the client sent it. The lease is
// more than ten times as long, since every client renews a grant that has waited for a tenth of its lease.
func waitForFixedLease(s *scene, wait time.Duration) (c *call, asked time.Time) {
	r := s.take(s.key)
	c = s.start().begin("acquire", ask{fixed: true, lease: 10 * s.lease})
	s.awaitWaiters(s.key, 1)
	acquires := s.frames(proxy.Acquire)
	asked = acquires[len(acquires)-1].At
	s.letPass(time.Until(asked.Add(wait)))
	r.release()
	return c, asked
}

// throttleAndBreak drops the handles of many fixed leases, keeps one, and breaks the connections.
func throttleAndBreak(s *scene) {
	a, dropped := s.start(), numberedKeys(s, 20)
	s.expect(a.answer(command{Do: "throttle", Keys: dropped, LeaseMS: longLease.Milliseconds()}))
	kept := a.holdHandle(ask{fixed: true, lease: longLease})
	s.require(kept.valid(), "the client says that the lock is not valid")
	kept.surviveCut()
	kept.succeed() // any other check has been sent by the time that this release is answered
	for _, f := range find(s.journal, func(f frame) bool { return f.IsRequest() && f.Kind != proxy.Acquire && f.Kind != proxy.Probe }) {
		s.require(!slices.Contains(dropped, f.Text), "the client sent %q for %s, whose handle the program has dropped", f.Kind, f.Text)
	}
	s.require(s.isHeld(dropped[0]), "a key is free before the end of its lease")
}
