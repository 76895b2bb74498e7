package main

import (
	"regexp"
	"slices"
	"time"

	"ticketing/test/live/conformance/internal/proxy"
)

// A client's duties if its caller has chosen no lease, and the server's --max-lease is below the default.
//
// Where the limit must differ from one connection to the next, the proxy announces it in front of a server that has
// none. That server keeps the key for just as long as each try has asked, so the rival finds a client that counts on more.

const (
	defaultLease = 30 * time.Second
	noLimit      = 0
)

var limitedDefaults = []scenario{
	{name: "a call and a handle work under a short limit", needs: needs(lockProtocol), only: standalone, play: func(s *scene) {
		limit := s.ownLimitedServer()
		a := s.start()
		calls := []*call{
			a.hold(ask{defaultLease: true}),
			a.holdHandle(ask{defaultLease: true, once: true, keys: []string{s.key + "-handle"}}),
			a.hold(ask{defaultLease: true, stopBefore: limit / 3, keys: []string{s.key + "-stop"}}),
		}
		end := time.Now().Add(limit)
		for _, c := range calls {
			c.awaitRenewal("renewals for a whole lease", func(f frame) bool { return f.At.After(end) })
			c.succeedUndisturbed()
		}
		for _, f := range slices.Concat(s.frames(proxy.Acquire), s.frames(proxy.Renew)) {
			s.forbid(f.Lease != limit, "under a limit of %v, the client has sent: %v", limit, f.Frame)
		}
	}},
	{name: "a higher limit does not lengthen it", needs: needs(lockProtocol), play: func(s *scene) {
		s.announceLimit(longLease)
		s.start().hold(ask{defaultLease: true}).succeed()
		asked := s.awaitFrame(proxy.Acquire).Lease
		s.forbid(asked != defaultLease, "the client has asked for %v, want %v", asked, defaultLease)
	}},
	{name: "what the caller has chosen or fixed is refused", needs: needs(lockProtocol), only: standalone, play: func(s *scene) {
		limit := s.ownLimitedServer()
		a := s.start()
		refused := []*call{
			a.call(ask{lease: defaultLease}),
			a.begin("acquire", ask{defaultLease: true, fixed: true}),
			a.call(ask{defaultLease: true, stopBefore: limit/2 + time.Millisecond}),
		}
		for _, c := range refused {
			end := c.expectRefusal()
			expectLimitNamed(s, end, limit, "other")
			s.forbid(!namesDefaultLease.MatchString(end.Message), "the error does not name the lease of 30 s: %s", end.Message)
		}
		s.forbid(len(s.frames(proxy.Granted)) > 0, "the client was granted a lease that its caller had not agreed to")
	}},
	{name: "at least is refused only above the limit", needs: needs(lockProtocol, hasAtLeast), only: standalone, play: func(s *scene) {
		limit := s.ownLimitedServer()
		a := s.start()
		expectLimitNamed(s, a.call(ask{defaultLease: true, atLeast: limit + time.Millisecond}).expectRefusal(), limit, "other")
		s.forbid(len(s.frames(proxy.Granted)) > 0, "the client took the key first")
		a.hold(ask{defaultLease: true, atLeast: limit}).succeed()
	}},
	{name: "a holder outlasts the restart that brings a limit", needs: needs(lockProtocol), only: standalone, play: func(s *scene) {
		restart := s.ownRestartableServer()
		limit, _ := s.twoLimits()
		c := s.start().hold(ask{defaultLease: true})
		restart("--max-lease", limit.String())
		s.await("two renewals within the limit", func() bool { return len(s.renewalsFor(limit)) >= 2 || c.has("ended") })
		c.succeedUndisturbed()
		renewals := s.renewalsFor(limit)
		gap := renewals[1].At.Sub(renewals[0].At)
		s.require(gap < limit, "a renewal for %v was followed by the next after %v", limit, gap)
	}},
	{name: "a new limit that leaves no time to stop ends the lock", needs: needs(lockProtocol, canInterrupt), only: standalone, play: func(s *scene) {
		restart := s.ownRestartableServer()
		limit, _ := s.twoLimits()
		c := s.start().hold(ask{defaultLease: true, stopBefore: limit/2 + time.Millisecond})
		restart("--max-lease", limit.String())
		c.awaitUntil("the work to be stopped", func() bool { return c.has("interrupted") || c.has("ended") })
		expectLimitNamed(s, c.finish(), limit, "lost")
	}},
	{name: "the deadline of a grant follows the limit", needs: needs(lockProtocol), play: func(s *scene) {
		limit, _ := s.twoLimits()
		s.announceLimit(limit)
		c := s.start().hold(ask{defaultLease: true}) // a client that is slow to start renews before it lets the work begin
		s.setRule(proxy.Outage)
		expectInvalidOnceTaken(c)
	}},
	{name: "the limit is lowered under a holder", needs: needs(lockProtocol), play: func(s *scene) {
		low, high := s.twoLimits()
		s.announceLimit(high)
		c := s.start().hold(ask{defaultLease: true})
		s.announceLimit(low)
		last := s.cutAll()
		c.lease = high // until that is over, the lock does not depend on the new renewals
		c.outliveLease()
		s.require(c.valid() && !c.has("interrupted"), "the work was stopped, although every renewal was answered")
		for _, f := range s.framesAfter(last, proxy.Renew) {
			s.forbid(f.Lease != low, "under a limit of %v, the client has sent: %v", low, f.Frame)
		}
		s.setRule(proxy.Outage)
		expectInvalidOnceTaken(c)
	}},
	{name: "the limit is raised under a holder", needs: needs(lockProtocol, canInterrupt), play: func(s *scene) {
		low, high := s.twoLimits()
		s.announceLimit(low)
		c := s.start().hold(ask{defaultLease: true})
		s.announceLimit(high)
		c.surviveCut()
		s.setRule(proxy.Every(proxy.Renew, cut))
		confirmed := s.frames(proxy.Renewed)
		left := confirmed[len(confirmed)-1].At.Add(high).Sub(c.await("interrupted").at)
		want := time.Duration(s.client.stopsEarly * float64(high))
		s.require((left-want).Abs() < low/3, "the work was told to stop %v before the end of a lease of %v, want %v", left, high, want)
	}},
	{name: "a late answer counts for its own try, not for a longer one since", needs: needs(lockProtocol), only: standalone, play: func(s *scene) {
		_, limit := s.twoLimits()
		s.announceLimit(limit)
		c := s.start().hold(ask{defaultLease: true})
		s.announceLimit(noLimit)
		repeated, isRepeated := make(chan struct{}), false
		s.setRule(func(f proxy.Frame) proxy.Action {
			switch {
			case f.Kind == proxy.Renewed:
				return proxy.Action{Until: repeated}
			case f.Kind == proxy.Renew && isRepeated:
				return swallow
			case f.Kind == proxy.Renew && f.Lease == defaultLease:
				isRepeated = true
				close(repeated)
				return swallow
			}
			return proxy.Action{}
		})
		s.await("a renewal on a connection without a limit", func() bool { return len(s.renewalsFor(defaultLease)) > 0 })
		expectInvalidOnceTaken(c)
	}},
	{name: "an answer does not count for a longer try before it", needs: needs(lockProtocol), only: standalone, play: func(s *scene) {
		_, limit := s.twoLimits()
		s.announceLimit(limit)
		c := s.start().hold(ask{defaultLease: true})
		s.setRule(func(f proxy.Frame) proxy.Action {
			if f.Kind == proxy.Renew && f.Lease == defaultLease {
				return swallow
			}
			return proxy.Action{}
		})
		s.announceLimit(noLimit)
		last := s.cutAll()
		s.await("a renewal on a connection without a limit", func() bool { return len(s.renewalsFor(defaultLease)) > 0 })
		s.announceLimit(limit)
		c.awaitRenewal("its repeat on another connection", func(f frame) bool { return f.Conn > last })
		s.setRule(proxy.Outage)
		expectInvalidOnceTaken(c)
	}},
	{name: "a retry replaces a lost grant with a shorter one", needs: needs(lockProtocol), only: standalone, play: func(s *scene) {
		limit, _ := s.twoLimits()
		s.announceLimit(noLimit)
		s.setRule(proxy.First(proxy.Granted, swallow))
		c := s.start().call(ask{defaultLease: true})
		s.awaitFrame(proxy.Granted)
		s.announceLimit(limit)
		s.cutAll()
		c.awaitWorking()
		s.setRule(proxy.Outage)
		expectInvalidOnceTaken(c)
	}},
	{name: "a waiter's retry is granted under a lower limit", needs: needs(lockProtocol), play: func(s *scene) {
		limit, _ := s.twoLimits()
		s.announceLimit(noLimit)
		r := s.take(s.key)
		c := s.start().call(ask{defaultLease: true})
		s.awaitWaiters(s.key, 1)
		s.announceLimit(limit)
		s.cutAll()
		s.await("the retry", func() bool {
			return slices.ContainsFunc(s.frames(proxy.Acquire), func(f frame) bool { return f.Lease == limit })
		})
		s.letPass(limit / 2) // that is a long wait for this lease, but not for the default one
		r.release()
		began := c.awaitWorking().at
		renewed := s.frames(proxy.Renewed)
		s.forbid(len(renewed) == 0 || renewed[0].At.After(began), "the work has started with only half of its lease")
		s.setRule(proxy.Outage)
		expectInvalidOnceTaken(c)
	}},
}

var namesDefaultLease = regexp.MustCompile(`lease of 30 ?s\b`)

// twoLimits returns limits below the default lease. The second is three times the first.
func (s *scene) twoLimits() (low, high time.Duration) {
	low = min(s.lease, 9*time.Second)
	return low, 3 * low
}

// announceLimit makes the connections that open from now on seem to have this limit on leases.
func (s *scene) announceLimit(limit time.Duration) {
	if s.proxy == nil {
		s.startProxy(proxy.Config{}, s.targets())
	}
	s.journal.remark("new connections announce the limit %v", limit)
	s.proxy.AnnounceLimit(limit)
}

// renewalsFor returns the renewals in which the client has asked for this lease.
func (s *scene) renewalsFor(lease time.Duration) []frame {
	return find(s.journal, func(f frame) bool { return f.Kind == proxy.Renew && f.Lease == lease })
}

// succeedUndisturbed finishes a work that must not even have been told to stop.
func (c *call) succeedUndisturbed() {
	c.scene.require(!c.has("interrupted"), "the work was told to stop, although its lease could be renewed")
	c.succeed()
}
