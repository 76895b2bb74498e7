package main

import (
	"fmt"
	"regexp"
	"slices"
	"strings"
	"time"

	"ticketing/test/kit/cluster"
	"ticketing/test/live/conformance/internal/proxy"
)

// A client's duties if the server has --max-lease.

var limitedLeases = []scenario{
	{name: "a longer lease is refused, and never shortened", needs: needs(lockProtocol), only: standalone, play: func(s *scene) {
		limit := s.ownLimitedServer()
		a := s.start()
		for _, asked := range []ask{{lease: limit + time.Millisecond}, {lease: longLease, once: true}} {
			expectLimitNamed(s, a.call(asked).expectRefusal(), limit, "other")
		}
		s.forbid(len(s.frames(proxy.Granted)) > 0, "the client was granted a shorter lease than its caller had asked for")
		c := a.hold(ask{lease: limit})
		c.surviveCut()
		c.succeed()
	}},
	{name: "at least is refused before the work", needs: needs(lockProtocol, hasAtLeast), only: standalone, play: func(s *scene) {
		limit := s.ownLimitedServer()
		a := s.start()
		expectLimitNamed(s, a.call(ask{atLeast: limit + time.Millisecond}).expectRefusal(), limit, "other")
		s.forbid(len(s.frames(proxy.Granted)) > 0, "the client took the key first")
	}},
	{name: "the allowance for drift stays within it", needs: needs(lockProtocol, hasAtLeast), only: standalone, play: func(s *scene) {
		const limit = 24 * time.Hour
		s.ownRestartableServer()("--max-lease", limit.String())
		c := s.start().hold(ask{atLeast: limit, lease: longLease})
		c.succeed()
		held := s.holder(s.key, c)
		s.forbid(!held.Done || held.RemainingS < (limit-longLease).Seconds(), "for at least %v, the server lists %+v", limit, held)
	}},
	{name: "a longer delay is refused, which is no loss", needs: needs(lockProtocol, canReleaseLater), only: standalone, play: func(s *scene) {
		limit := s.ownLimitedServer()
		c := s.start().hold(ask{})
		c.tell(command{Do: "release_later", MS: longLease.Milliseconds()})
		c.awaitUntil("the answer", func() bool { return c.has("released") || c.has("ended") })
		s.forbid(c.has("released"), "the client reports a delay that the server does not allow")
		end := c.await("ended")
		s.forbid(slices.Contains(end.Errors, "lost"), "the client calls the lock lost: %s", end.Message)
		expectLimitNamed(s, end, limit, "")
	}},
	{name: "a longer renewal by token is refused", needs: needs(lockProtocol, livesLong), only: standalone, play: func(s *scene) {
		limit := s.ownLimitedServer()
		a := s.start()
		c := a.holdHandle(ask{lease: limit})
		expectLimitNamed(s, a.answer(renewToken(c.token, longLease, s.key)), limit, "other")
		c.succeed()
	}},
	{name: "a holder from before the limit learns why it lost", needs: needs(lockProtocol, canInterrupt), only: standalone, play: func(s *scene) {
		restart, limit := s.ownRestartableServer(), 2*s.lease
		c := s.start().hold(ask{lease: longLease})
		restart("--max-lease", limit.String())
		c.awaitUntil("the work to be stopped", func() bool { return c.has("interrupted") || c.has("ended") })
		expectLimitNamed(s, c.finish(), limit, "lost")
		s.poll("the release of the key, which the server still has", func() bool { return len(s.holders(s.key)) == 0 })
	}},
	{name: "warns if a new limit refuses the rest of at least", needs: needs(lockProtocol, hasAtLeast), only: standalone, play: func(s *scene) {
		restart := s.ownRestartableServer()
		c := s.start().hold(ask{atLeast: 2 * longLease, lease: longLease})
		restart("--max-lease", longLease.String())
		c.awaitRenewal("a renewal after the restart", func(frame) bool { return true })
		c.succeed()
		c.awaitUntil("a warning that names the limit", func() bool {
			return slices.ContainsFunc(c.adapter.events("log"), func(e event) bool { return strings.Contains(e.Message, "--max-lease") })
		})
		s.forbid(len(s.holders(s.key)) == 0, "the key is free before its lease has ended")
	}},
}

// expectLimitNamed checks that a call has failed with an error that names the limit. kind is the error, or "" for any.
func expectLimitNamed(s *scene, end event, limit time.Duration, kind string) {
	if kind != "" {
		s.expectAmong(end, kind)
	}
	value := regexp.MustCompile(fmt.Sprintf(`\b%d(000)? ?m?s\b`, limit/time.Second))
	s.require(strings.Contains(end.Message, "--max-lease") && value.MatchString(end.Message),
		"the error does not name --max-lease and its value %v: %s", limit, end.Message)
}

// ownLimitedServer gives the scene a server whose limit is above the scene's lease, and below the default one.
func (s *scene) ownLimitedServer() (limit time.Duration) {
	limit = min(2*s.lease, 29*time.Second)
	s.ownRestartableServer()("--max-lease", limit.String())
	return limit
}

// ownRestartableServer gives the scene a server with a store. A restart with --max-lease begins no waiting period.
func (s *scene) ownRestartableServer() (restart func(flags ...string)) {
	own, dir, err := newServers(s.world)
	s.must(err)
	ports, err := cluster.FreePorts(2)
	s.must(err)
	own.addrs, own.http = []string{fmt.Sprint("127.0.0.1:", ports[0])}, []string{fmt.Sprint("127.0.0.1:", ports[1])}
	launch := func(flags ...string) error {
		// The turn comes before the kill. On a busy machine, the wait for it would make the outage longer than a lease.
		defer s.world.takeTurnToStart()()
		if own.alone != nil {
			if err := own.alone.Kill(); err != nil {
				return err
			}
		}
		args := []string{"--data-dir", dir + "/data", "--auth-token-file", own.secretFile, "--listen", own.addrs[0], "--http", own.http[0]}
		started, err := cluster.Launch(cluster.Command{Program: s.world.ticketd, Args: append(args, flags...)}.Standalone())
		if err == nil {
			own.alone = started
		}
		return err
	}
	s.own(own, launch())
	s.take(s.key + "/first") // the log is no longer new
	return func(flags ...string) { s.must(launch(flags...)) }
}
