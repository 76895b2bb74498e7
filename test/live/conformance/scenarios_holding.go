package main

import (
	"regexp"
	"slices"
	"time"

	"ticketing/test/live/conformance/internal/proxy"
)

// The rules about a lock's life, from the start of the work to its end.

var oneCall = []scenario{
	{name: "acquires, renews and releases", play: func(s *scene) {
		c := s.start().hold(ask{})
		s.holder(s.key, c)
		r := s.queueRival(s.key)
		c.outliveLease()
		c.handOver(r)
		s.awaitFrame(proxy.Released) // the lease did not just run out
	}},
	{name: "releases when the work fails", play: func(s *scene) {
		c := s.start().hold(ask{lease: longLease})
		c.tell(command{Do: "finish", Fail: true})
		s.expect(c.await("ended"), "work")
		s.take(s.key)
	}},
	{name: "two calls of one client take turns", play: func(s *scene) {
		a := s.start()
		takeTurns(s, a, a)
	}},
	{name: "two processes take turns", play: func(s *scene) { takeTurns(s, s.start(), s.start()) }},
	{name: "takes over from a killed holder", play: func(s *scene) {
		first, second := s.start(), s.start()
		victim := first.hold(ask{})
		successor := second.call(ask{})
		s.awaitWaiters(s.key, 1)
		first.kill()
		successor.awaitWorking()
		s.forbid(successor.token <= victim.token, "the token %d follows %d", successor.token, victim.token)
		successor.succeed()
	}},
}

// takeTurns passes the key back and forth, and breaks the connections while one waits.
func takeTurns(s *scene, adapters ...*adapter) {
	holder := adapters[0].hold(ask{lease: longLease})
	for turn := 1; turn <= 4; turn++ {
		next := adapters[turn%2].call(ask{lease: longLease})
		s.awaitWaiters(s.key, 1)
		if turn == 2 && !s.client.speaksHTTP() {
			last := s.cutAll()
			next.awaitAlive("the waiter to ask again", func() bool {
				return slices.ContainsFunc(s.frames(proxy.Acquire), func(f frame) bool { return f.Conn > last })
			})
		}
		s.require(holder.valid(), "the client says that the lock is not valid")
		s.forbid(next.has("working"), "two holders: the second work started before the first had finished")
		s.expect(holder.finish())
		next.awaitWorking()
		s.forbid(next.token <= holder.token, "the token %d follows %d", next.token, holder.token)
		holder = next
	}
	holder.succeed()
}

var validByTheClock = []scenario{
	{name: "not valid in the first instant after a pause", needs: needs(canCheckAfterPause), play: func(s *scene) {
		a := s.start()
		c := a.hold(ask{})
		c.tell(command{Do: "check_after_pause", MS: s.lease.Milliseconds()})
		c.await("spinning")
		awaitSpin(a)
		a.pause()
		s.letPass(s.lease)
		s.take(s.key)
		s.setRule(proxy.Outage) // only the clock can tell the client
		a.resume()
		s.forbid(c.await("checked").Valid, "two holders: the client calls its lock valid after a pause longer than the lease")
	}},
	{name: "not valid once the key has moved on", play: func(s *scene) {
		c := s.start().hold(ask{})
		s.setRule(proxy.Outage)
		expectInvalidOnceTaken(c)
	}},
	{name: "a renewal counts from when it was sent", play: func(s *scene) {
		c := s.start().hold(ask{})
		// After a longer delay, a client would have given up on that answer.
		s.setRule(answerLateThenNever(proxy.Renew, proxy.Renewed, s.lease/5))
		expectInvalidOnceTaken(c)
	}},
	{name: "a renewal is answered after the key has moved on", play: func(s *scene) {
		// A client that renews between the steps of its work is still waiting for that answer.
		c := s.start().hold(ask{lease: s.lease * 2 / 3})
		taken, answered := make(chan struct{}), false
		s.setRule(func(f proxy.Frame) proxy.Action {
			switch {
			case !answered && f.Kind == proxy.Renewed:
				answered = true
				return proxy.Action{Until: taken}
			case answered && f.Kind == proxy.Renew:
				return swallow
			}
			return proxy.Action{}
		})
		s.take(s.key)
		close(taken)
		s.forbid(c.valid(), "two holders: the client calls its lock valid after the rival got the key")
	}},
	{name: "a grant counts from when it was asked for", play: func(s *scene) {
		s.setRule(answerLateThenNever(proxy.Acquire, proxy.Granted, s.lease*2/5))
		// A client may also decline to start with so little of its lease left.
		if c := s.start().call(ask{once: true}); c.awaitWorkOrEnd() {
			expectInvalidOnceTaken(c)
		}
	}},
}

// awaitSpin waits until the adapter is really in its loop. A pause between its event and its
// first reading of the clock would go unseen, and it would spin for ever.
func awaitSpin(a *adapter) {
	const surelySpinning = 30 * time.Millisecond
	before, err := processorTime(a.pid)
	a.scene.must(err)
	a.scene.poll("the work to spin", func() bool {
		now, err := processorTime(a.pid)
		a.scene.must(err)
		return now-before > surelySpinning
	})
}

func expectInvalidOnceTaken(c *call) {
	c.scene.take(c.key)
	c.scene.forbid(c.valid(), "two holders: the client calls its lock valid after the rival got the key")
}

// answerLateThenNever delays the next answer of a kind, and swallows all requests after it.
func answerLateThenNever(request, answer proxy.Kind, delay time.Duration) proxy.Rule {
	answered := false
	return func(f proxy.Frame) proxy.Action {
		switch {
		case !answered && f.Kind == answer:
			answered = true
			return proxy.Action{Delay: delay}
		case answered && (f.Kind == request || f.Kind == proxy.Renew):
			return swallow
		}
		return proxy.Action{}
	}
}

var noLateStart = []scenario{
	{name: "the grant arrives after its lease", play: func(s *scene) {
		taken := make(chan struct{})
		s.setRule(proxy.Every(proxy.Granted, proxy.Action{Until: taken}))
		c := s.start().call(ask{wait: 2 * s.lease})
		s.awaitFrame(proxy.Granted)
		s.take(s.key)
		close(taken)
		c.expectRefusal()
	}},
	{name: "the client is paused while its turn comes and goes", play: func(s *scene) {
		a, before := s.start(), s.take(s.key)
		c := a.call(ask{wait: 3 * s.lease})
		s.awaitWaiters(s.key, 1)
		a.pause()
		before.release()
		s.awaitFrame(proxy.Granted)
		s.take(s.key)
		a.resume()
		c.expectRefusal()
	}},
	{name: "a wait longer than the lease ends with a valid lock", play: func(s *scene) {
		a, before := s.start(), s.take(s.key)
		c := a.call(ask{})
		s.awaitWaiters(s.key, 1)
		s.letPass(s.lease)
		before.release()
		c.awaitWorking()
		c.handOver(s.queueRival(s.key))
	}},
}

var renewedToTheEnd = []scenario{
	{name: "after the caller has cancelled", needs: needs(canCancel), play: func(s *scene) {
		c := s.start().hold(ask{})
		r := s.queueRival(s.key)
		c.tell(command{Do: "cancel"})
		c.outliveLease()
		s.require(!r.answered(), "the rival got the key while the work was cleaning up")
		end := c.finish()
		s.require(!slices.Contains(end.Errors, "lost"), "the call reported a loss: %s", end.Message)
		r.awaitGrant()
		s.awaitFrame(proxy.Released)
	}},
	{name: "while the work blocks", needs: needs(canBlock), play: func(s *scene) { keepThread(s, false) }},
	{name: "while the work computes", needs: needs(canBlock), play: func(s *scene) { keepThread(s, true) }},
	{name: "while the log handler blocks", needs: needs(canBlockLog), play: func(s *scene) {
		a := s.start()
		c, doomed := a.hold(ask{}), a.hold(ask{keys: []string{s.key + "-doomed"}})
		r := s.queueRival(s.key)
		a.send(command{Do: "block_log"})
		a.await("log_blocked")
		// Give the client things to log: a lost lock, a broken connection and a failed reconnect.
		s.release(doomed.key, doomed.token)
		s.setRule(proxy.First(proxy.Connect, cut))
		s.cutAll()
		s.awaitFrame(proxy.NotHeld)
		c.outliveLease()
		s.require(!r.answered(), "the rival got the key while the work was running")
	}},
	{name: "after a renewal was swallowed", play: func(s *scene) {
		c := s.start().hold(ask{lease: s.client.leaseFor(3 * s.lease)})
		r := s.queueRival(s.key)
		s.setRule(proxy.First(proxy.Renew, swallow))
		c.outliveLease()
		c.handOver(r)
	}},
}

func keepThread(s *scene, compute bool) {
	c := s.start().hold(ask{})
	r := s.queueRival(s.key)
	c.tell(command{Do: "block", MS: (s.lease * 11 / 10).Milliseconds(), Compute: compute})
	c.await("unblocked")
	c.handOver(r)
}

// refusedConnection matches what the usual runtimes say about a port that is closed.
var refusedConnection = regexp.MustCompile(`(?i)refused|connect call failed|could(n't| not) connect`)

var lossIsAnError = []scenario{
	{name: "no server answers", play: func(s *scene) {
		c := s.start().hold(ask{})
		s.setRule(proxy.Outage)
		s.take(s.key)
		s.expectLoss(c.finish(), "no_answer")
	}},
	{name: "the error has the last failure", play: func(s *scene) {
		c := s.start().hold(ask{})
		s.proxy.Close()
		s.take(s.key)
		end := c.finish()
		s.expectLoss(end, "no_answer")
		s.require(refusedConnection.MatchString(end.Message), "the error does not say that the connection was refused: %s", end.Message)
	}},
	{name: "a renewal is answered with not held", play: func(s *scene) {
		c := s.start().hold(ask{lease: 2 * s.lease})
		s.release(s.key, c.token)
		s.awaitFrame(proxy.NotHeld)
		s.poll("the client to notice the loss", func() bool { return !c.valid() })
		s.expectLoss(c.finish(), "not_held")
	}},
	{name: "the first release is answered with not held", play: func(s *scene) {
		c := s.start().hold(ask{lease: longLease})
		s.release(s.key, c.token)
		s.expectLoss(c.finish(), "not_held")
	}},
	// A server takes a second to refuse a secret, and a renewal is late after a sixth of its lease.
	{name: "the secret is refused", only: standalone, play: func(s *scene) { loseToAnotherSecret(s, 3*s.lease) }},
	{name: "the secret is refused after the renewal is late", only: standalone, play: func(s *scene) { loseToAnotherSecret(s, 5*s.lease/3) }},
	{name: "the work returns straight after a pause", play: func(s *scene) {
		a := s.start()
		c := a.hold(ask{})
		a.pause()
		s.take(s.key)
		s.setRule(proxy.Outage) // the release must not be what tells the client
		c.tell(command{Do: "finish"})
		a.resume()
		s.expectAmong(c.await("ended"), "lost")
	}},
	{name: "the work fails too", needs: needs(canReportBoth), play: func(s *scene) {
		c := s.start().hold(ask{})
		s.release(s.key, c.token)
		s.awaitFrame(proxy.NotHeld)
		s.poll("the client to notice the loss", func() bool { return !c.valid() })
		c.tell(command{Do: "finish", Fail: true})
		end := c.await("ended")
		s.expectAmong(end, "lost")
		s.expectAmong(end, "work")
	}},
	{name: "the work is told to stop", needs: needs(canInterrupt), play: func(s *scene) {
		c := s.start().hold(ask{stopAtLoss: true})
		s.setRule(proxy.Outage)
		c.await("interrupted")
		s.expectAmong(c.finish(), "lost")
	}},
	{name: "the work is told, although it has noticed first", needs: needs(canInterrupt, canCheckAfterPause, canWindDown), play: tellWorkThatNoticesFirst},
}

var doneIsDone = []scenario{
	{name: "the release reaches no server", play: func(s *scene) {
		c := s.start().hold(ask{}) // the lease may end while the client still tries to release
		s.setRule(proxy.OutageFrom(proxy.Release))
		c.succeed()
	}},
	{name: "every server has gone", play: func(s *scene) {
		c := s.start().hold(ask{lease: longLease})
		s.proxy.Close()
		c.succeed()
	}},
	{name: "the repeated release is answered with not held", play: func(s *scene) {
		c := s.start().hold(ask{lease: longLease})
		s.setRule(proxy.First(proxy.Released, cut))
		c.succeed()
		s.take(s.key)
	}},
}

var checkAfterABreak = []scenario{
	{name: "renews all its locks at once", needs: needs(lockProtocol), play: func(s *scene) {
		a := s.start()
		first, second := a.hold(ask{lease: longLease}), a.hold(ask{keys: []string{s.key + "-2"}, lease: longLease})
		last := s.cutAll()
		for _, c := range []*call{first, second} {
			c.awaitRenewal("a renewal on a new connection", func(f frame) bool { return f.Conn > last })
			c.succeed()
		}
	}},
	// As with very many locks, while the members restart in turn.
	{name: "keeps its locks if each connection carries only a few renewals", needs: needs(lockProtocol, canHoldMany), play: func(s *scene) {
		const perConnection = 4
		a, keys := s.start(), numberedKeys(s, 200)
		patient := a.begin("hold_many", ask{keys: keys[10:], lease: longLease})
		patient.awaitWorking()
		urgent := a.begin("hold_many", ask{keys: keys[:10], lease: 2 * s.lease})
		urgent.awaitWorking()
		s.setRule(passFirstRenewals(perConnection))
		for end := time.Now().Add(urgent.lease); time.Now().Before(end); s.letPass(s.lease / 10) {
			last := s.cutAll()
			s.await("renewals on a new connection", func() bool { return len(s.framesAfter(last, proxy.Renewed)) >= perConnection })
		}
		s.setRule(nil)
		s.cutAll() // the swallowed renewals would get the answers to the releases
		s.expect(urgent.finish())
		s.expect(patient.finish())
	}},
	{name: "notices a release on disconnect", needs: needs(lockProtocol), only: standalone, play: func(s *scene) {
		s.ownServer("--release-on-disconnect")
		c := s.start().hold(ask{lease: longLease})
		taken := make(chan struct{})
		s.setRule(proxy.Every(proxy.Renew, proxy.Action{Until: taken})) // the check could overtake the reset
		s.cutAll()
		s.take(s.key)
		close(taken)
		s.poll("the client to notice the loss", func() bool { return !c.valid() })
		s.expectLoss(c.finish(), "not_held")
	}},
	{name: "notices a release on disconnect that its own reset has caused", needs: needs(lockProtocol, livesLong), only: standalone, play: resetOwnLock},
}

// resetOwnLock has a client give up a silent connection for the sake of a waiter. That frees a lock, whose check must not come
// before the reset. A client that has the lock on another connection keeps it.
func resetOwnLock(s *scene) {
	s.ownServer("--release-on-disconnect")
	a, busy := s.start(), s.take(s.key+"-busy")
	c := a.hold(ask{lease: longLease})
	r := s.queueRival(s.key)
	waiter := a.call(ask{keys: []string{busy.key}, lease: longLease})
	silent := s.awaitFrameFor(busy.key, proxy.Acquire).Conn
	s.loseOneDirection(answers, proxy.Every(proxy.Renew, proxy.Action{Delay: extraHop}))
	waiter.awaitAlive("the client to give up its silent connection", func() bool { return s.sawOn(silent, proxy.Closed) })
	s.letPass(s.lease)
	if r.answered() {
		s.forbid(c.valid(), "two holders: the client calls its lock valid after its own reset has passed the key on")
		s.expectLoss(c.finish(), "not_held")
	} else {
		c.handOver(r)
	}
}

// passFirstRenewals swallows all but so many renewals on each connection.
func passFirstRenewals(count int) proxy.Rule {
	seen := map[int]int{}
	return func(f proxy.Frame) proxy.Action {
		if f.Kind == proxy.Renew {
			seen[f.Conn]++
			if seen[f.Conn] > count {
				return swallow
			}
		}
		return proxy.Action{}
	}
}

func loseToAnotherSecret(s *scene, lease time.Duration) {
	s.ownServer()
	c := s.start().hold(ask{lease: lease})
	s.rotateServerSecret("a-secret-that-the-client-never-gets")
	s.cutAll()
	s.take(s.key)
	s.expectLoss(c.finish(), "secret")
}
