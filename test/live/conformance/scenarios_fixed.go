package main

import (
	"slices"
	"time"

	"ticketing/test/live/conformance/internal/proxy"
)

// fixedLeases are the scenarios of "A handle" about the length and the cost of a lease that nothing renews.
var fixedLeases = []scenario{
	{name: "a fixed lease is handed over at once after a short wait", play: func(s *scene) {
		s.setRule(proxy.Every(proxy.Renew, silence))
		w := waitForFixedLease(s)
		w.handOver(s.queueRival(s.key))
		s.require(len(s.frames(proxy.Renew)) == 0, "the next waiter has had to wait for a renewal of a lock that was held only briefly")
	}},
	{name: "a fixed lease is neither shortened by the wait nor kept much longer", play: func(s *scene) {
		waitForFixedLease(s).expectWholeLease()
	}},
	{name: "an outage at half of a fixed lease does not lengthen it", play: func(s *scene) {
		w := waitForFixedLease(s)
		w.passUntil(w.lease * 4 / 10)
		s.resetEverything()
		w.passUntil(w.lease * 7 / 10)
		s.setRule(nil)
		w.expectWholeLease()
	}},
	{name: "a fixed lease whose grant came late ends in time if no server answers again", play: func(s *scene) {
		s.setRule(proxy.Every(proxy.Granted, proxy.Action{Delay: s.lease * 2 / 3}))
		c := s.start().holdHandle(ask{fixed: true, lease: fixedLeaseOf(s)})
		// A busy machine can delay the grant until the client renews it first. The rest would then prove nothing.
		s.require(len(s.frames(proxy.Renew)) == 0, "the client has renewed a grant that came only a little late")
		s.setRule(proxy.Every(proxy.Renew, silence))
		r := s.queueRival(s.key)
		s.letPass(c.lease * 8 / 10)
		s.require(c.valid(), "the client has given up a lock whose lease is running")
		r.awaitGrant()
		c.expectFixedLeaseOver()
	}},
	{name: "a release at half of a fixed lease is the last word", play: func(s *scene) {
		w := waitForFixedLease(s)
		w.passUntil(w.lease * 4 / 10)
		s.resetEverything()
		w.passUntil(w.lease * 6 / 10)
		w.tell(command{Do: "finish"})
		s.letPass(s.lease / 3)
		before := len(s.frames(proxy.Renew))
		s.setRule(nil)
		s.expect(w.await("ended"))
		s.take(s.key)
		s.letPass(s.lease)
		s.require(len(s.frames(proxy.Renew)) == before, "the client has renewed a lock that the program had released")
	}},
	{name: "an extension at half of a fixed lease is not undone", play: func(s *scene) {
		w := waitForFixedLease(s)
		r := s.queueRival(s.key)
		// The extension is still unanswered at half of the lease, so the client's own renewal is answered after it.
		s.setRule(proxy.Every(proxy.Renewed, proxy.Action{Delay: 2 * time.Second}))
		w.passUntil(w.lease/2 - time.Second)
		w.renew(w.lease)
		w.passUntil(w.lease + time.Second)
		w.handOver(r)
	}},
	{name: "a wait does not use up the time that a fixed lease leaves for the work", play: func(s *scene) {
		r := s.take(s.key)
		lease := 2 * fixedLeaseOf(s)
		c := s.start().begin("acquire", ask{fixed: true, lease: lease, stopBefore: lease - s.lease})
		s.awaitWaiters(s.key, 1)
		s.letPass(s.lease)
		r.release()
		c.awaitWorking()
		s.require(len(s.frames(proxy.Renewed)) > 0, "the work has started after its time to stop")
		c.succeed()
	}},
	{name: "a fixed lease that is left to expire is not checked after a break", needs: needs(canThrottle), play: throttleAndBreak},
	{name: "an observer does not make the client check a lease that is left to expire", needs: needs(canThrottle), play: func(s *scene) {
		s.env["CONFORMANCE_OBSERVER_MS"] = "0"
		throttleAndBreak(s)
	}},
}

// fixedLeaseOf is more than ten times a short wait, since every client renews a grant that has waited for a tenth
// of its lease before it hands it over.
func fixedLeaseOf(s *scene) time.Duration { return 10 * s.lease }

// waitedLease is a handle with a fixed lease that was granted after a short wait.
type waitedLease struct {
	*call
	asked   time.Time // when the client sent the acquire
	granted time.Time
}

// waitForFixedLease keeps an acquire in the queue for a short time, and returns when its work has started.
func waitForFixedLease(s *scene) waitedLease {
	r := s.take(s.key)
	w := waitedLease{call: s.start().begin("acquire", ask{fixed: true, lease: fixedLeaseOf(s)})}
	s.awaitWaiters(s.key, 1)
	acquires := s.frames(proxy.Acquire)
	w.asked = acquires[len(acquires)-1].At
	s.letPass(time.Until(w.asked.Add(s.lease * 2 / 3)))
	r.release()
	w.awaitWorking()
	w.granted = s.awaitFrame(proxy.Granted).At
	return w
}

// passUntil lets time pass until d after the grant.
func (w waitedLease) passUntil(d time.Duration) { w.scene.letPass(time.Until(w.granted.Add(d))) }

// expectWholeLease checks that the holder gets back the time of its wait, and that the server keeps the key no
// longer than that.
func (w waitedLease) expectWholeLease() {
	s := w.scene
	r := s.queueRival(s.key)
	s.letPass(time.Until(w.asked.Add(w.lease)))
	s.require(w.valid(), "the wait has shortened the lease")
	w.passUntil(w.lease)
	kept := r.awaitGrant().at.Sub(w.granted)
	w.expectFixedLeaseOver()
	s.require(kept < w.lease+s.lease, "the key was kept for %v, with a lease of %v", kept, w.lease)
}

// expectFixedLeaseOver checks a work whose key has gone to a rival. A work that does not read the clock is told by a
// signal. With a fixed lease that comes at the last moment, so a busy machine can make it late.
func (c *call) expectFixedLeaseOver() {
	s := c.scene
	if s.client.cannot[string(canCheckAfterPause)] != "" {
		s.letPass(s.lease / 3) // half of the wait that a faulty client would add to its lease
	}
	s.forbid(c.valid(), "two holders: the client calls its lock valid after the rival got the key")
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
