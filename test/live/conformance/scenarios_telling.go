package main

import (
	"fmt"
	"os"
	"regexp"
	"slices"
	"strconv"
	"strings"
	"time"

	"ticketing/test/live/conformance/internal/proxy"
)

// The rules about what a client tells others: its log, the work, the listings and the observer.

// selfWait is how long a call waits behind its own client before it warns.
const selfWait = 10 * time.Second

var notBehindItself = []scenario{
	{name: "warns once for each grant, and not behind others", needs: needs(hasDefaultLog), play: func(s *scene) {
		s.env["CONFORMANCE_DEFAULT_LOG"] = "1"
		own, foreign := s.key+"-own", s.key+"-foreign"
		a := s.start()
		s.take(foreign)
		bystander := a.hold(ask{keys: []string{s.key + "-bystander"}, lease: longLease})
		bystander.nest(ask{keys: []string{foreign}})

		outer := a.hold(ask{keys: []string{own}, lease: 2 * s.lease}) // a renewal leaves it the same grant
		waitBehindItself := func() *call {
			inner := outer.nest(ask{keys: []string{own}, wait: selfWait + s.lease})
			s.expect(inner.expectRefusal(), "held")
			return inner
		}
		first := waitBehindItself()
		s.require(len(a.said(own)) > 0, "the client has not warned of a call that waits for itself")
		waited := a.said(own)[0].at.Sub(first.sent)
		s.forbid(waited < selfWait*9/10, "the client warned after only %v", waited)
		waitBehindItself()
		s.forbid(len(a.said(own)) > 1, "the client has warned %d times of one grant", len(a.said(own)))
		s.forbid(len(a.said(foreign)) > 0, "the client has warned of a call that waits for another client")
		outer.succeed()
	}},
	{name: "a nested call that could never be granted is refused", needs: needs(knowsNesting), play: func(s *scene) {
		a := s.start()
		for _, nesting := range []struct{ outer, inner ask }{
			{},
			{outer: ask{shared: true}},
			{inner: ask{shared: true}},
			{inner: ask{keys: []string{s.key + "-other", s.key}}},
		} {
			outer := a.hold(nesting.outer)
			asked := len(s.frames(proxy.Acquire))
			end := outer.nest(nesting.inner).expectRefusal()
			s.expect(end, "other")
			s.require(strings.Contains(end.Message, s.key) && strings.Contains(end.Message, "not re-entrant"), "the error does not say why: %s", end.Message)
			s.forbid(len(s.frames(proxy.Acquire)) > asked, "the client has asked a server")
			outer.succeed()
		}
	}},
	{name: "nested calls that can end are not refused", play: func(s *scene) {
		a, other := s.start(), s.key+"-other"
		for _, nesting := range []struct{ outer, inner ask }{
			{inner: ask{keys: []string{other}}},
			{outer: ask{shared: true}, inner: ask{shared: true}},
			{outer: ask{limit: 2}, inner: ask{limit: 2}},
			{inner: ask{keys: []string{s.key, other}, take: new(1)}},
		} {
			outer := a.hold(nesting.outer)
			inner := outer.nest(nesting.inner)
			inner.awaitWorking()
			inner.succeed()
			outer.succeed()
		}
		outer := a.hold(ask{})
		s.expect(outer.nest(ask{once: true}).expectRefusal(), "held")
		outer.succeed()
	}},
	{name: "stays quiet behind another thread or task", needs: needs(knowsCaller), play: func(s *scene) {
		a := s.start()
		holder := a.hold(ask{lease: longLease})
		s.expect(a.call(ask{wait: selfWait + s.lease}).expectRefusal(), "held")
		s.forbid(len(a.said(s.key)) > 0, "the client has warned of an ordinary wait")
		holder.succeed()
	}},
}

var timeToStop = []scenario{
	{name: "the work is told in time, and the error says why", needs: needs(canInterrupt), play: func(s *scene) {
		a := s.start()
		s.expect(a.call(ask{stopBefore: s.lease}).expectRefusal(), "other") // that is the whole lease
		c := holdUntilToldToStop(a, (*call).outliveLease)
		c.tell(command{Do: "finish", Fail: true})
		s.expectLoss(c.await("ended"), "no_answer")
	}},
	{name: "the lock stays valid, and is renewed", needs: needs(canInterrupt, canWindDown), play: func(s *scene) {
		holdUntilToldToStop(s.start(), func(*call) {}).windDownSlowly()
	}},
	{name: "by default, it is made up for by earlier renewals", needs: needs(lockProtocol), play: func(s *scene) {
		c := s.start().hold(ask{lease: 6 * s.lease})
		renewals := func() []frame { return s.framesFor(s.key, proxy.Renew) }
		c.awaitAlive("four renewals", func() bool { return len(renewals()) >= 4 })
		sent := renewals()[1:]                                             // the first may have confirmed a slow grant
		gap := min(sent[1].At.Sub(sent[0].At), sent[2].At.Sub(sent[1].At)) // a busy machine may delay one
		s.require(c.lease/12 < gap && gap < c.lease/4, "the client renews a lease of %v after %v, want a sixth", c.lease, gap)
		c.succeed()
	}},
	{name: "with 0, work is told only at the loss", needs: needs(canInterrupt, canWindDown), play: func(s *scene) {
		c := s.start().hold(ask{lease: 4 * s.lease, stopAtLoss: true})
		c.expectToldToStop(c.failRenewals(), 0)
		s.expectLoss(c.finish(), "no_answer")
	}},
	{name: "by default, work is told with a sixth of a shortened lease left, and has succeeded if it returns",
		needs: needs(lockProtocol, canInterrupt, canWindDown), play: func(s *scene) {
			const lease = 18 * time.Second
			s.announceLimit(lease)
			c := s.start().hold(ask{defaultLease: true})
			c.lease = lease
			c.expectToldToStop(c.failRenewals(), lease/6)
			c.expectCheckToSayStop()
			s.expect(c.finish())
			s.awaitFrame(proxy.Released)
		}},
	{name: "by default, a block that was told is renewed until it returns", needs: needs(canInterrupt, canWindDown, knowsBlock), play: func(s *scene) {
		c := s.start().hold(ask{lease: 6 * s.lease})
		c.expectToldToStop(c.failRenewals(), c.lease/6)
		c.windDownSlowly()
	}},
	{name: "by default, a handle is renewed unless its user has been told", needs: needs(canWindDown), play: func(s *scene) {
		a, keys := s.start(), numberedKeys(s, 3)
		hold := func(key string) *call { return a.holdHandle(ask{keys: []string{key}, lease: 8 * s.lease}) }
		listens, asks, deaf := hold(keys[0]), hold(keys[1]), hold(keys[2])
		listens.listen()
		s.require(deaf.valid(), "the client says that the lock is not valid") // asking in good times counts for nothing

		listens.expectToldToStop(listens.failRenewals(asks, deaf), listens.lease/6)
		s.letPass(s.lease / 6) // the others were renewed a little later
		asks.expectCheckToSayStop()
		s.letPass(s.lease / 6) // for a renewal that had just been sent
		s.setRule(nil)
		over := time.Now()
		for _, told := range []*call{listens, asks} {
			s.take(told.key) // although nobody has released it
			renewals := s.framesFor(told.key, proxy.Renew)
			s.forbid(renewals[len(renewals)-1].At.After(over), "the client has renewed %s after it had told its user to stop", told.key)
			s.expectAmong(told.finish(), "lost")
		}
		deaf.succeed()
	}},
}

// holdUntilToldToStop runs whileHealthy, and then begins an outage. It returns once the work has been told to stop.
func holdUntilToldToStop(a *adapter, whileHealthy func(*call)) *call {
	s := a.scene
	stopBefore := 2 * s.lease // more than any client's default
	c := a.hold(ask{lease: 5 * s.lease, stopBefore: stopBefore})
	whileHealthy(c)
	s.require(!c.has("interrupted"), "the work was told to stop, although every renewal was answered")
	c.expectToldToStop(c.failRenewals(), stopBefore)
	return c
}

// failRenewals lets no renewal through from now on, and returns when the lease of c ends. It begins with
// a break, which makes the client renew c and the others at once.
func (c *call) failRenewals(others ...*call) (leaseEnds time.Time) {
	s := c.scene
	last := s.cutAll()
	for _, each := range append(others, c) {
		each.awaitRenewal("a renewal on a new connection", func(f frame) bool { return f.Conn > last })
	}
	s.setRule(proxy.Every(proxy.Renew, cut))
	confirmed := s.framesFor(c.key, proxy.Renewed)
	return confirmed[len(confirmed)-1].At.Add(c.lease)
}

func (c *call) expectToldToStop(leaseEnds time.Time, want time.Duration) {
	left := leaseEnds.Sub(c.await("interrupted").at)
	c.scene.require((left-want).Abs() < c.scene.lease/2, "the work was told to stop %v before the end of its lease, want %v", left, want)
}

func (c *call) expectCheckToSayStop() {
	answer := c.check()
	c.scene.forbid(answer.Valid, "a check lets the work go on after its time to stop")
	c.scene.require(answer.RemainingMS > 0, "the client says that nothing is left of the lease")
}

// windDownSlowly ends the outage that has stopped the work, which then takes more than a lease to return.
func (c *call) windDownSlowly() {
	s := c.scene
	s.setRule(nil)
	r := s.queueRival(s.key)
	c.outliveLease()
	s.forbid(r.answered(), "the rival got the key while the work was running")
	s.require(c.check().RemainingMS > 0, "the client says that nothing is left of the lease")
	s.expect(c.finish())
	r.awaitGrant()
}

var namedByDefault = []scenario{
	{name: "the note has the host and the process, unless it is empty", needs: needs(hasNote), play: func(s *scene) {
		host, err := os.Hostname()
		s.must(err)
		a := s.start()
		note := s.holder(s.key, a.hold(ask{lease: longLease})).Note
		found := regexp.MustCompile(`^.+@` + regexp.QuoteMeta(host) + ` pid (\d+)`).FindStringSubmatch(note)
		s.forbid(found == nil, "the server lists the note %q, want PROGRAM@%s pid N", note, host)
		pid, _ := strconv.Atoi(found[1])
		s.forbid(!slices.Contains(family(a.pid), pid), "the note %q names another process than %d", note, a.pid)

		unnamed := a.hold(ask{keys: []string{s.key + "-unnamed"}, emptyNote: true, lease: longLease})
		note = s.holder(unnamed.key, unnamed).Note
		s.forbid(note != "", "the server lists the note %q, although the caller gave an empty one", note)
	}},
}

// startObserved starts an adapter whose observer takes this long for each event, and then fails.
func (s *scene) startObserved(slowness time.Duration) *adapter {
	s.env["CONFORMANCE_OBSERVER_MS"] = fmt.Sprint(slowness.Milliseconds())
	return s.start()
}

// observed returns the observer's events about one key.
func (a *adapter) observed(key string) []event {
	return slices.DeleteFunc(a.events("observed"), func(e event) bool { return !slices.Equal(e.Keys, []string{key}) })
}

var observable = []scenario{
	{name: "reports each acquire and each end once", play: func(s *scene) {
		const pause = time.Second
		a := s.startObserved(0)
		// Each outcome has a name of its own, which the observer must get as a key.
		name := func(outcome string) []string { return []string{s.key + " " + outcome} }
		key := func(outcome string) string { return s.keyFor(name(outcome)[0]) }

		before := s.take(key("released"))
		c := a.call(ask{keys: name("released"), lease: longLease})
		s.awaitWaiters(key("released"), 1)
		s.letPass(pause)
		before.release()
		started := c.awaitWorking().at
		s.forbid(len(a.observed(key("released"))) == 0, "the work started before the observer was told")
		s.letPass(3 * pause)
		finished := time.Now()
		c.succeed()
		waitedAtMost, heldAtLeast, heldAtMost := started.Sub(c.sent), finished.Sub(started), time.Since(c.sent)-pause

		expiring := a.holdHandle(ask{keys: name("expired"), fixed: true})
		s.take(key("held"))
		s.expect(a.call(ask{keys: name("held"), once: true}).expectRefusal(), "held")
		c = a.hold(ask{keys: name("lost"), lease: longLease})
		s.release(key("lost"), c.token)
		s.expectAmong(c.finish(), "lost")
		c = a.holdHandle(ask{keys: name("detached"), lease: longLease})
		c.detach()
		s.expect(c.finish())
		a.awaitUntil("the observer to be told that a fixed lease has run out", func() bool { return len(a.observed(key("expired"))) > 1 })
		expiring.finish()
		s.proxy.Close()
		s.expectAmong(a.call(ask{keys: name("failed"), once: true}).expectRefusal(), "unavailable")

		for _, outcome := range []string{"released", "lost", "expired", "detached"} {
			expectObserved(a, key(outcome), "acquire acquired", "end "+outcome)
		}
		expectObserved(a, key("held"), "acquire held")
		expectObserved(a, key("failed"), "acquire failed")
		for _, e := range []event{a.observed(key("failed"))[0], a.observed(key("lost"))[1]} {
			s.forbid(e.Message == "", "the outcome %q has no error", e.Outcome)
		}
		acquire, end := a.observed(key("released"))[0], a.observed(key("released"))[1]
		expectMeasured(s, "awaited", acquire.WaitedMS, pause, waitedAtMost)
		expectMeasured(s, "held before the work", acquire.HeldMS, 0, 0)
		expectMeasured(s, "held", end.HeldMS, heldAtLeast, heldAtMost)
		s.forbid(len(a.events("log")) == 0, "the client has not logged that the observer failed")
	}},
	{name: "reports a cancelled call, and starts no work after a slow observer has outlasted the lock", needs: needs(canCancel), play: func(s *scene) {
		a := s.startObserved(2 * s.lease)
		s.setRule(proxy.Every(proxy.Renew, swallow))
		c := a.call(ask{once: true})
		a.await("observed")
		s.take(s.key)
		c.expectRefusal()

		held := s.key + "-held"
		s.take(held)
		c = a.call(ask{keys: []string{held}})
		s.awaitWaiters(held, 1)
		c.tell(command{Do: "cancel"})
		s.expectAmong(c.expectRefusal(), "cancelled")
		expectObserved(a, held, "acquire cancelled")
	}},
	{name: "a slow observer delays no renewal", needs: needs(canBlock), play: func(s *scene) {
		a := s.startObserved(s.lease * 3 / 2)
		c := a.hold(ask{}) // it has outlived a lease by now
		r := s.queueRival(s.key)
		// The client learns of this end by a renewal, and must not tell the observer on that thread.
		doomed := a.hold(ask{keys: []string{s.key + "-doomed"}})
		s.release(doomed.key, doomed.token)
		expectObserved(a, doomed.key, "acquire acquired", "end lost")
		c.outliveLease()
		c.handOver(r)
	}},
}

// expectObserved checks the kinds and outcomes of all that the observer is told about a key.
func expectObserved(a *adapter, key string, want ...string) {
	a.awaitUntil(fmt.Sprintf("the observer to be told %q about %s", want, key), func() bool { return len(a.observed(key)) >= len(want) })
	var got []string
	for _, e := range a.observed(key) {
		got = append(got, e.Kind+" "+e.Outcome)
	}
	a.scene.require(slices.Equal(got, want), "the observer was told %q about %s, want %q", got, key, want)
}

func expectMeasured(s *scene, what string, ms float64, atLeast, atMost time.Duration) {
	const rounding = 10 * time.Millisecond
	got := time.Duration(ms * float64(time.Millisecond))
	s.require(atLeast-rounding <= got && got <= atMost+rounding, "the observer was told that the lock was %s for %v, want %v to %v", what, got, atLeast, atMost)
}
