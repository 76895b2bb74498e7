package main

import (
	"regexp"
	"slices"
	"strings"
	"time"

	"ticketing/test/live/conformance/internal/proxy"
)

// The rules by which a user learns the real reason for what has happened to a call.

var (
	namesFullServer    = regexp.MustCompile(`too_many_connections|--max-conns`)
	namesWaitingPeriod = regexp.MustCompile(`waiting period|grant none`)
)

var namingTheCause = []scenario{
	{name: "a full leader, whose followers answer last", needs: needs(lockProtocol), only: standalone, play: func(s *scene) {
		s.playFullLeader(proxy.Redirect)
		expectCause(s.start(), namesFullServer)
	}},
	{name: "a full leader that answers last", needs: needs(lockProtocol), only: standalone, play: func(s *scene) {
		s.playFullLeader(proxy.Connect)
		expectCause(s.start(), namesFullServer)
	}},
	{name: "a full leader behind one name for all members", needs: needs(lockProtocol), only: standalone, play: func(s *scene) {
		s.playFullLeader(proxy.Redirect)
		s.giveName()
		s.resolveTo(0, 0, 1, 2)
		expectCause(s.start(), namesFullServer)
	}},
	{name: "a leader that refuses the connection", needs: needs(lockProtocol), only: standalone, play: func(s *scene) {
		server := s.targets()[0]
		s.playFollowers(server, server, proxy.Redirect)
		s.proxy.CloseFront(leaderFront)
		expectCause(s.start(), refusedConnection)
	}},
	{name: "a waiting period is unavailable, and never held", needs: needs(lockProtocol, hasLimit, hasKeySets, hasHolderIDs), only: standalone, play: func(s *scene) {
		const wait = 100 * time.Millisecond
		s.ownServer("--grant-after", longLease.String())
		a := s.start()
		for _, c := range []*call{
			a.call(ask{once: true}),
			a.call(ask{wait: wait}),
			a.begin("acquire", ask{once: true}),
			a.begin("acquire", ask{wait: wait, fixed: true}),
			a.call(ask{once: true, limit: 2}),
			a.acquireAs(jobID, ask{once: true}),
			a.call(ask{once: true, keys: numberedKeys(s, 2)}),
		} {
			end := c.expectRefusal()
			s.expect(end, "unavailable")
			s.require(namesWaitingPeriod.MatchString(end.Message), "the error does not say why: %s", end.Message)
			s.forbid(strings.Contains(end.Message, "outcome unknown"), "the server has answered, but the error says: %s", end.Message)
		}
	}},
	{name: "the HTTP port is suggested if no address has greeted", needs: needs(lockProtocol), only: standalone, play: func(s *scene) {
		s.giveAddresses(s.useServers().http...)
		end := s.start().call(ask{once: true}).expectRefusal()
		s.require(strings.Contains(end.Message, "HTTP port"), "the error does not suggest the HTTP port: %s", end.Message)
	}},
	{name: "the HTTP port is not suggested after a greeting", needs: needs(lockProtocol, livesLong), only: standalone, play: func(s *scene) {
		a := s.start()
		a.hold(ask{}).succeed()
		s.setRule(proxy.Outage)
		s.cutAll()
		end := a.call(ask{once: true}).expectRefusal()
		s.forbid(strings.Contains(end.Message, "HTTP port"), "the error blames an address that has worked: %s", end.Message)
	}},
}

// leaderFront is between two followers, so that a client meets one of them first in either direction.
const leaderFront = 1

// playFollowers starts a proxy with three members. The followers greet as the server follower does, and redirect
// every request. slow is Redirect if their answers come late, and Connect if the leader's do.
func (s *scene) playFollowers(leader, follower string, slow proxy.Kind) {
	const lag = 100 * time.Millisecond
	s.startProxy(proxy.Config{}, []string{follower, leader, follower})
	named := s.proxy.Addrs()[leaderFront]
	s.setRule(func(f proxy.Frame) proxy.Action {
		switch {
		case f.Front != leaderFront && f.IsRequest():
			return proxy.Action{Fate: proxy.TurnAway, Leader: named}
		case f.Kind == slow && (slow == proxy.Redirect || f.Front == leaderFront):
			return proxy.Action{Delay: lag}
		}
		return proxy.Action{}
	})
}

// playFullLeader is playFollowers with a leader that is at its limit on connections.
func (s *scene) playFullLeader(slow proxy.Kind) {
	follower := s.targets()[0]
	s.ownFullServer()
	s.playFollowers(s.servers.addrs[0], follower, slow)
}

// expectCause makes a call that no leader serves.
func expectCause(a *adapter, cause *regexp.Regexp) {
	s := a.scene
	end := a.call(ask{wait: time.Second}).expectRefusal()
	s.expectAmong(end, "unavailable")
	s.require(cause.MatchString(end.Message), "the error does not name the leader's failure: %s", end.Message)
	s.forbid(strings.Contains(end.Message, "HTTP port"), "the error blames an address that has greeted: %s", end.Message)
}

var changingNothingInSilence = []scenario{
	{name: "a shortened default lease is logged once", needs: needs(lockProtocol, hasDefaultLog), only: standalone, play: func(s *scene) {
		const limit = 20 * time.Second
		s.announceLimit(limit)
		a := s.startWithDefaultLog()
		a.hold(ask{lease: limit}).succeed()
		s.forbid(len(a.said("--max-lease")) > 0, "the client has warned of a lease that its caller chose")
		c := a.hold(ask{defaultLease: true})
		a.awaitUntil("a warning that names --max-lease", func() bool { return len(a.said("--max-lease")) > 0 })
		c.succeed()
		a.holdHandle(ask{defaultLease: true}).succeed()
		a.quit()
		warnings := a.said("--max-lease")
		s.forbid(len(warnings) > 1, "the client has warned %d times", len(warnings))
		namesBoth := regexp.MustCompile(`\b30 ?s\b.*\b20 ?s\b|\b20 ?s\b.*\b30 ?s\b`)
		s.forbid(!namesBoth.MatchString(warnings[0].Message), "the warning does not name both leases: %s", warnings[0].Message)
	}},
	{name: "a default lease that a renewal shortens is logged", needs: needs(lockProtocol, hasDefaultLog), only: standalone, play: func(s *scene) {
		s.announceLimit(defaultLease)
		a := s.startWithDefaultLog()
		c := a.hold(ask{defaultLease: true})
		c.surviveCut()
		s.forbid(len(a.said("--max-lease")) > 0, "the client has warned of a limit that shortens nothing")
		s.announceLimit(defaultLease / 2)
		c.surviveCut()
		a.awaitUntil("a warning that names --max-lease", func() bool { return len(a.said("--max-lease")) > 0 })
		c.succeed()
	}},
}

var separateServers = []scenario{
	{name: "separate servers are refused", needs: needs(lockProtocol), only: standalone, play: func(s *scene) {
		first := s.targets()[0]
		s.ownServer()
		second := s.targets()[0]
		for _, addrs := range [][]string{{first, second}, {second, first}} {
			s.giveAddresses(addrs...)
			a := s.start()
			var c *call
			// On a busy machine, the other server can take longer to greet than a client's first call waits for it.
			s.poll("a refusal", func() bool {
				if c = a.call(ask{}); c.awaitWorkOrEnd() {
					s.expect(c.finish())
				}
				return !c.has("working")
			})
			end := c.expectRefusal()
			s.expect(end, "unavailable")
			for _, part := range []string{first, second, "standalone server", "--cluster"} {
				s.require(strings.Contains(end.Message, part), "the error does not name %q: %s", part, end.Message)
			}
		}
	}},
	{name: "one server under two addresses is not refused, beside a dead one", needs: needs(lockProtocol), only: standalone, play: func(s *scene) {
		s.startProxy(proxy.Config{MappedPorts: true, ShowsStandalone: true}, slices.Repeat(s.targets(), 3))
		s.proxy.CloseFront(1)
		a := s.start()
		a.hold(ask{}).succeed()
		s.await("the client to greet both addresses", func() bool {
			greeted := func(front int) bool {
				return slices.ContainsFunc(s.frames(proxy.Digest), func(f frame) bool { return f.Front == front })
			}
			return greeted(0) && greeted(2)
		})
		a.hold(ask{}).succeed()
	}},
}

// startWithDefaultLog starts an adapter whose application has set up no log.
func (s *scene) startWithDefaultLog() *adapter {
	s.env["CONFORMANCE_DEFAULT_LOG"] = "1"
	return s.start()
}
