package main

import (
	"fmt"
	"regexp"
	"slices"
	"strings"
	"time"

	"ticketing/test/live/conformance/internal/proxy"
)

// The rules by which a user learns the real reason for what has happened to a call.

const (
	// refusedKeysMax is how many keys a client logs in ten seconds as refused in a waiting period.
	refusedKeysMax = 20
)

var namesFullServer = regexp.MustCompile(`too_many_connections|--max-conns`)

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
	{name: "each call that a waiting period refuses is logged once", needs: needs(lockProtocol, hasDefaultLog, hasLimit, hasKeySets), only: standalone,
		play: func(s *scene) {
			const wait = 100 * time.Millisecond
			s.ownServer("--grant-after", longLease.String())
			a := s.startWithDefaultLog()
			keys := func(name string) []string { return []string{s.key + "-" + name} }
			calls := []*call{
				a.call(ask{keys: keys("block-once"), once: true}),
				a.call(ask{keys: keys("block-waits"), wait: wait}),
				a.begin("acquire", ask{keys: keys("handle-once"), once: true}),
				a.begin("acquire", ask{keys: keys("handle-waits"), wait: wait, fixed: true}),
				a.call(ask{keys: keys("semaphore"), once: true, limit: 2}),
				a.call(ask{keys: slices.Concat(keys("set-first"), keys("set-second")), once: true}),
			}
			inspected := keys("inspected")[0]
			a.answer(inspect(inspected))
			refused := []string{inspected}
			for _, c := range calls {
				s.expect(c.expectRefusal(), "held")
				refused = append(refused, c.key)
			}
			a.quit()
			for _, key := range refused {
				lines := a.said(key)
				s.forbid(len(lines) != 1, "the client has logged %d lines about %s, want 1", len(lines), key)
				s.forbid(!strings.Contains(lines[0].Message, "in a waiting period"), "the warning does not say why: %s", lines[0].Message)
			}
		}},
	{name: "a waiting period does not flood the log", needs: needs(lockProtocol, hasDefaultLog), only: standalone, play: func(s *scene) {
		s.ownServer("--grant-after", longLease.String())
		a := s.startWithDefaultLog()
		var calls []*call
		for i := range refusedKeysMax + 5 {
			calls = append(calls, a.call(ask{keys: []string{fmt.Sprint(s.key, i)}, once: true}))
		}
		for _, c := range calls {
			c.expectRefusal()
		}
		a.quit()
		logged := len(a.said("in a waiting period"))
		s.require(logged == refusedKeysMax, "the client has logged %d keys, want %d", logged, refusedKeysMax)
	}},
}

// startWithDefaultLog starts an adapter whose application has set up no log.
func (s *scene) startWithDefaultLog() *adapter {
	s.env["CONFORMANCE_DEFAULT_LOG"] = "1"
	return s.start()
}
