package main

import (
	"slices"
	"strings"
	"time"

	"ticketing/test/live/conformance/internal/proxy"
)

// What becomes of a lock whose deadline passes while its work goes on. The server's leases stand still while it is down,
// so it still has such a lock afterwards.

var heldUntilLetGo = []scenario{
	{name: "a block keeps its key through an outage, and has lost its lock", needs: needs(lockProtocol, canWindDown, knowsBlock), only: standalone,
		play: func(s *scene) {
			keepKeyThroughOutage(s, func(a *adapter, asked ask) *call { return a.hold(asked) }, func(c *call) {
				c.expectCheckToSayLost()
				c.outliveLease()
				c.expectCheckToSayLost()
			})
		}},
	{name: "so does a handle whose user cannot know", needs: needs(lockProtocol, canWindDown), only: standalone, play: func(s *scene) {
		keepKeyThroughOutage(s, (*adapter).holdHandle, (*call).outliveLease)
	}},
	{name: "a handle keeps no key once its user can know", needs: needs(lockProtocol, canWindDown), only: standalone, play: func(s *scene) {
		restart := s.ownRestartableServer()
		a, keys := s.start(), numberedKeys(s, 4)
		hold := func(i int) *call {
			return a.holdHandle(ask{keys: keys[i : i+1], lease: 2 * s.lease, stopAtLoss: i == 0})
		}
		listens, listensLate, asksLate, asksAfterwards := hold(0), hold(1), hold(2), hold(3)
		listens.listen()
		s.must(s.servers.alone.Kill())
		s.letPass(listens.lease) // a client may sum up its warnings, so they do not show when each deadline has passed
		listens.await("interrupted")
		listensLate.listen()
		listensLate.await("interrupted")
		asksLate.expectCheckToSayLost()
		back := time.Now()
		restart()
		asksAfterwards.awaitRenewal("a renewal after the outage", func(f frame) bool { return f.At.After(back) })
		asksAfterwards.expectCheckToSayLost()
		for _, c := range []*call{listens, listensLate, asksLate, asksAfterwards} {
			s.take(c.key) // although nobody has released it
			s.expectAmong(c.finish(), "lost")
		}
		s.forbid(len(listens.keptWarnings()) > 0, "the client says that it keeps the key of a handle that it has told")
	}},
	{name: "renewal ends when a server says not held", needs: needs(lockProtocol, canWindDown), play: func(s *scene) {
		c := s.start().holdHandle(ask{})
		s.resetEverything()
		s.take(s.key)
		c.awaitKept()
		s.setRule(nil)
		s.awaitFrame(proxy.NotHeld)
		s.letPass(s.lease / 6) // for a repeat that had just been sent
		sent := len(s.frames(proxy.Renew))
		s.letPass(s.lease)
		s.forbid(len(s.frames(proxy.Renew)) > sent, "the client goes on renewing a lock that the server does not have")
		s.expectAmong(c.finish(), "lost")
	}},
	{name: "a kept key costs few dials, and keeps no process alive", needs: needs(lockProtocol, canWindDown), play: func(s *scene) {
		a := s.start()
		c := a.holdHandle(ask{lease: 2 * s.lease})
		s.resetEverything()
		c.awaitKept()
		before := len(s.frames(proxy.Connect))
		s.letPass(c.lease)
		// A round of dials is followed by a pause of up to a tenth of what is left of a lease.
		dials := len(s.frames(proxy.Connect)) - before
		s.require(0 < dials && dials <= 40*len(s.targets()), "the client has dialled %d times within a lease", dials)
		s.expectAmong(c.finish(), "lost")
		a.quit()
	}},
	// A valid lock with so short a lease would give up on an answer after 250 ms, but only until its deadline.
	{name: "a kept key opens few connections to a server that stalls", needs: needs(lockProtocol, canWindDown), play: func(s *scene) {
		c := s.start().holdHandle(ask{lease: s.lease / 2})
		s.setRule(func(f proxy.Frame) proxy.Action {
			if f.Kind == proxy.Renew || f.Kind == proxy.Probe {
				return swallow
			}
			return proxy.Action{}
		})
		c.awaitKept()
		before := len(s.frames(proxy.Connect))
		s.letPass(3 * lateAnswer)
		dials := len(s.frames(proxy.Connect)) - before
		s.require(dials <= 6*len(s.targets()), "the client has opened %d connections in %v", dials, 3*lateAnswer)
	}},
}

// keepKeyThroughOutage keeps the server down beyond the deadline of a lock. afterwards runs while a rival waits for its key.
func keepKeyThroughOutage(s *scene, hold func(*adapter, ask) *call, afterwards func(*call)) {
	restart := s.ownRestartableServer()
	a := s.startObserved(0)
	c := hold(a, ask{lease: 2 * s.lease})
	s.must(s.servers.alone.Kill())
	c.awaitKept()
	restart()
	r := s.queueRival(s.key)
	afterwards(c)
	s.forbid(r.answered(), "the rival got the key while the work was running")
	s.expectAmong(c.finish(), "lost")
	s.awaitFrameFor(s.key, proxy.Released) // the lease did not just run out
	r.awaitGrant()
	s.require(len(c.keptWarnings()) == 1, "the client has said %d times that it keeps the key", len(c.keptWarnings()))
	expectObserved(a, s.key, "acquire acquired", "end lost")
}

func (c *call) keptWarnings() []event {
	return slices.DeleteFunc(c.said(c.key), func(e event) bool { return !strings.Contains(e.Message, "keeps its key") })
}

// awaitKept waits for the deadline to pass, and does not let the work know.
func (c *call) awaitKept() {
	c.awaitAlive("the warning that the client keeps the key", func() bool { return len(c.keptWarnings()) > 0 })
}

func (c *call) expectCheckToSayLost() {
	answer := c.check()
	c.scene.forbid(answer.Valid || answer.RemainingMS > 0, "a check says %+v of a lock whose deadline has passed", answer)
}

func (c *call) listen() {
	c.tell(command{Do: "listen"})
	c.await("listening")
}

// tellWorkThatNoticesFirst has the work see the loss in a check, and return at once.
func tellWorkThatNoticesFirst(s *scene) {
	a := s.start()
	for i, begin := range []func(ask) *call{a.holdHandle, a.hold} {
		c := begin(ask{keys: numberedKeys(s, 2)[i : i+1]})
		c.listen()
		c.tell(command{Do: "check_after_pause", MS: s.lease.Milliseconds()})
		c.tell(command{Do: "finish"})
		c.await("spinning")
		awaitSpin(a)
		a.pause()
		s.letPass(s.lease)
		a.resume()
		s.forbid(c.await("checked").Valid, "the client calls its lock valid after a pause longer than the lease")
		c.await("ended")
		a.awaitUntil("the work's callback to run", func() bool { return c.has("interrupted") })
		s.forbid(i == 0 && len(c.events("interrupted")) > 1, "the handle's only callback has run twice")
	}
}
