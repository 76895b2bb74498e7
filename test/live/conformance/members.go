package main

import (
	"slices"
	"time"

	"ticketing/test/live/conformance/internal/proxy"
)

// The proxy can play a cluster: each front is a member, and one standalone server is behind all of
// them. That costs no process, and the driver knows at each instant who leads.

const (
	memberCount = 3
	noLeader    = -1
)

// condition is how a member looks from the client.
type condition string

const (
	up      condition = ""
	down    condition = "down"    // it resets its connections, and all new ones
	silent  condition = "silent"  // its connections, and those that begin meanwhile, never carry anything again
	stalled condition = "stalled" // everything waits until the phase is over
)

// member is the state of one member during a phase.
type member struct {
	condition condition
	latency   time.Duration // of all that it sends, which includes its part of the handshake
}

// phase is a time in which nothing about the cluster changes. A phase may have no length: a member
// that is down or silent for an instant loses its connections, and no more.
type phase struct {
	length  time.Duration
	leader  int
	members [memberCount]member
}

// playedCluster is the cluster that a scene's proxy plays.
type playedCluster struct {
	scene *scene
	now   phase
	over  chan struct{} // closed when the phase ends
}

// playCluster gives the client the addresses of members that are all well.
func (s *scene) playCluster(leader int) *playedCluster {
	s.startProxy(proxy.Config{}, slices.Repeat(s.targets(), memberCount))
	c := &playedCluster{scene: s, now: phase{leader: leader}, over: make(chan struct{})}
	c.enter(c.now)
	return c
}

// enter ends the present phase, and begins the next.
func (c *playedCluster) enter(next phase) {
	p, before, over := c.scene.proxy, c.now, make(chan struct{})
	leader := ""
	if next.leader != noLeader {
		leader = p.Addrs()[next.leader]
	}
	p.SetRule(func(f proxy.Frame) proxy.Action {
		var action proxy.Action
		switch m := next.members[f.Front]; {
		case m.condition == down:
			return cut
		case m.condition == silent:
			return silence
		case m.condition == stalled:
			action.Until = over
		case !f.FromClient:
			action.Delay = m.latency
		}
		if f.IsRequest() && f.Front != next.leader {
			action.Fate, action.Leader = proxy.TurnAway, leader
		}
		return action
	})
	close(c.over)
	c.now, c.over = next, over
	for front, m := range next.members {
		switch m.condition {
		case down:
			p.CutFront(front)
		case silent:
			p.SilenceFront(front)
		}
		if next.leader != before.leader && next.leader != noLeader {
			p.Announce(front, leader)
		}
		if next.leader != before.leader && front == before.leader {
			p.Depose(front, leader)
		}
	}
}
