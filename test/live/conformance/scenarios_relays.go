package main

import (
	"context"
	"slices"
	"strings"
	"time"

	"ticketing/test/kit/cluster"
	"ticketing/test/kit/rawclient"
	"ticketing/test/live/conformance/internal/proxy"
)

// The rule by which a follower serves a client that does not reach the leader.

const (
	anyMemberServes = "Any member serves"

	// relayAfter is how long a search lasts before it asks for a relay.
	relayAfter = 500 * time.Millisecond
	// relayedGrantMax is how long a free key may take if the client has only a follower's address.
	relayedGrantMax = 3 * time.Second
	// wayBackMax is how long a relayed client may take to notice that it reaches the leader again.
	wayBackMax = time.Minute
	// extraHop is the time by which a relayed retry arrives later than a reset that is sent along with it.
	extraHop = 200 * time.Millisecond
	// dialMax is how long a dial may take, with its handshakes.
	dialMax = 15 * time.Second
)

var servedByAnyMember = []scenario{
	{name: "a holder is cut from the leader, and goes back after the repair", needs: needs(lockProtocol), only: threeNodes, play: cutHolderFromLeader},
	{name: "one address of a follower, while the leader is moved, killed and frozen", needs: needs(lockProtocol), only: threeNodes, play: holdThroughOneFollower},
	// The time is measured apart from the trouble above, whose cluster may hold an election on a busy machine.
	{name: "one address of a follower gets a free key soon", needs: needs(lockProtocol), only: threeNodes, play: func(s *scene) {
		s.keepLeader()
		s.startProxy(proxy.Config{}, s.targets()[:1])
		c := s.start().call(ask{lease: longLease})
		took := c.awaitWorking().at.Sub(c.sent)
		s.require(took < relayedGrantMax+s.lease, "a free key took %v", took)
		c.succeed()
	}},
	{name: "a waiter keeps its position when the leader's answers are lost", needs: needs(lockProtocol, livesLong), only: threeNodes, play: loseAnswersToWaiter},
	{name: "a forwarded port gets no reset when the leader is frozen", needs: needs(lockProtocol), only: threeNodes, play: freezeLeaderBehindForwardedPort},
	{name: "a holder whose relay falls silent keeps its lock", needs: needs(lockProtocol), only: threeNodes, play: func(s *scene) {
		s.beginWithoutLeader()
		c := s.start().hold(ask{lease: 5 * s.lease})
		vanished := s.awaitFrame(proxy.Granted).Front
		s.makeUnreachable(vanished)
		c.awaitRenewal("a renewal through the other follower", func(f frame) bool { return f.Front != vanished })
		c.succeedUndisturbed()
	}},
	{name: "the leader's handshakes hang", needs: needs(lockProtocol), only: threeNodes, play: func(s *scene) {
		s.hangLeadersHandshakes()
		c := s.start().call(ask{lease: longLease})
		c.expectWorkWithin(dialMax+callerPause+relayAfter, s.awaitDialTo(leaderFront).At)
	}},
	{name: "the leader is cut off during a handshake", needs: needs(lockProtocol), only: threeNodes, play: func(s *scene) {
		s.hangLeadersHandshakes()
		c := s.start().call(ask{lease: longLease})
		s.awaitDialTo(leaderFront)
		s.makeUnreachable(leaderFront)
		c.expectWorkWithin(callerSecondDial+2*callerPause+relayAfter, time.Now())
	}},
	{name: "a reply about a relay that nobody asked for", needs: needs(lockProtocol), only: threeNodes, play: claimUnwantedRelay},
	{name: "the error says why a relay is refused", needs: needs(lockProtocol), only: threeNodes, play: func(s *scene) {
		const flag = "--release-on-disconnect"
		s.own(startNodes(s.world, cluster.Options{Nodes: 3, Args: []string{flag}}, s.world.calmElectionTimeout()))
		s.keepLeader()
		s.startProxy(proxy.Config{}, s.targets()[:1])
		end := s.start().call(ask{wait: s.lease}).expectRefusal()
		s.expect(end, "unavailable")
		s.require(strings.Contains(end.Message, flag), "the error does not have the server's reason: %s", end.Message)
	}},
	{name: "no relay to a full leader", needs: needs(lockProtocol), only: threeNodes, play: func(s *scene) {
		follower := s.targets()[0]
		s.ownFullServer()
		spareTheLeader(s, follower, s.servers.addrs[0], proxy.Action{})
	}},
	{name: "no relay to a leader that is slow to greet", needs: needs(lockProtocol), only: threeNodes, play: func(s *scene) {
		follower, leader := s.followerAndLeader()
		spareTheLeader(s, follower, leader, proxy.Action{Until: s.ctx.Done()})
	}},
	{name: "no relay from a server that offers none", needs: needs(lockProtocol), only: standalone, play: func(s *scene) {
		s.playCluster(leaderFront)
		s.giveAddresses(s.proxy.Addrs()[0])
		s.start().call(ask{})
		expectNoRequestForRelay(s)
	}},
}

// keepLeader connects a bystander to the leader, which would make way for a follower if no client reached it.
func (s *scene) keepLeader() {
	_, leader := s.followerAndLeader()
	bystander, err := rawclient.Dial(leader, rivalSecret)
	s.must(err)
	s.atEnd(func() { _ = bystander.Close() })
}

// followerAndLeader returns the addresses of two members.
func (s *scene) followerAndLeader() (follower, leader string) {
	targets := s.targets()
	return targets[0], targets[len(targets)-1]
}

// beginWithoutRelay gives the client a follower, and the leader at leaderFront. Until the rule is replaced, the follower
// resets all connections, so the first calls go directly to the leader however slow the machine is.
func (s *scene) beginWithoutRelay() {
	s.keepLeader()
	follower, leader := s.followerAndLeader()
	s.startProxy(proxy.Config{}, []string{follower, leader})
	s.setRule(func(f proxy.Frame) proxy.Action {
		if f.Front != leaderFront {
			return cut
		}
		return proxy.Action{}
	})
}

// beginWithoutLeader gives the client both followers, at the fronts 0 and 1, and an address of the leader that refuses it.
func (s *scene) beginWithoutLeader() {
	s.keepLeader()
	s.useProxy().CloseFront(memberCount - 1) // see targets
}

// hangLeadersHandshakes gives the client a follower, and at leaderFront a leader that accepts connections and never greets.
// So does one whose port drops large packets.
func (s *scene) hangLeadersHandshakes() {
	s.keepLeader()
	follower, leader := s.followerAndLeader()
	s.startProxy(proxy.Config{}, []string{follower, leader})
	s.setRule(func(f proxy.Frame) proxy.Action {
		if f.Front == leaderFront {
			return silence
		}
		return proxy.Action{}
	})
}

// cutHolderFromLeader rarely needs wayBackMax. With two addresses, the leader is the only spare of a relayed client,
// which dials that within seconds.
func cutHolderFromLeader(s *scene) {
	s.beginWithoutRelay()
	c := s.start().hold(ask{lease: 10 * s.lease})
	s.setRule(nil)

	s.makeUnreachable(leaderFront)
	var relay int
	c.awaitRenewal("a renewal through the follower", func(f frame) bool {
		relay = f.Conn
		return f.Front != leaderFront
	})

	s.journal.remark("the network is repaired")
	s.must(s.proxy.AcceptDials(leaderFront))
	repaired := time.Now()
	s.patience += wayBackMax
	c.awaitRenewal("a renewal on a direct connection", func(f frame) bool { return f.Front == leaderFront && f.At.After(repaired) })
	c.awaitAlive("the client to close its relay", func() bool { return s.sawOn(relay, proxy.Closed) })
	c.succeedUndisturbed()
}

// holdThroughOneFollower never harms the client's own member. That may win an election, so the driver makes the
// victim the leader each time.
func holdThroughOneFollower(s *scene) {
	s.ownCluster()
	nodes, targets := s.servers.nodes, s.targets()
	victim := 1 + slices.Index(s.servers.addrs, targets[1]) // the other follower
	s.startProxy(proxy.Config{}, targets[:1])
	c := s.start().hold(ask{lease: 5 * s.lease})

	lead := func(node int) error {
		ctx, cancel := context.WithTimeout(s.ctx, s.patience)
		defer cancel()
		return nodes.Lead(ctx, node)
	}
	survive := func(what string, step func(node int) error) {
		s.journal.remark("member %d %s", victim, what)
		s.must(step(victim))
		done := time.Now()
		c.awaitRenewal("a renewal after a member "+what, func(f frame) bool { return f.At.After(done) })
	}
	survive("takes over", lead)
	survive("is killed", nodes.Kill)
	s.must(nodes.Start(victim))
	survive("takes over", lead)
	survive("is frozen", nodes.Pause)
	c.succeedUndisturbed()
}

// loseAnswersToWaiter lets all that the client sends reach the leader, and that includes the reset of its connection.
func loseAnswersToWaiter(s *scene) {
	s.beginWithoutRelay()
	s.outwaitGracePeriod()
	a := s.start()
	q := s.queueBetweenRivals(a)
	later := a.hold(ask{keys: []string{s.key + "-later"}, lease: longLease})

	s.journal.remark("the leader's answers are lost")
	s.must(s.proxy.DropDials(leaderFront))
	s.setRule(func(f proxy.Frame) proxy.Action {
		switch {
		case f.Front == leaderFront && !f.FromClient:
			return swallow
		case f.Front != leaderFront && f.Kind == proxy.Acquire:
			return proxy.Action{Delay: extraHop}
		}
		return proxy.Action{}
	})
	later.tell(command{Do: "finish"}) // a late answer shows the loss sooner than a missing keep-alive
	q.expectFirstAfterRetry()
}

// freezeLeaderBehindForwardedPort checks the follower. A reset makes kubectl port-forward exit, which would end all locks behind it.
func freezeLeaderBehindForwardedPort(s *scene) {
	s.ownCluster()
	s.keepLeader()
	s.startProxy(proxy.Config{}, s.targets()[:1])
	c := s.start().hold(ask{lease: longLease})
	relay := s.awaitFrame(proxy.Relayed).Conn
	s.journal.remark("the leader is frozen")
	s.must(s.servers.nodes.Pause(s.leader() + 1))
	c.awaitRenewal("a renewal on a new connection", func(f frame) bool { return f.Conn > relay })
	s.forbid(s.sawOn(relay, proxy.Reset), "the follower has ended its relay with a reset")
	c.succeedUndisturbed()
}

// claimUnwantedRelay checks that a client ends a connection on which the server answers what it was not asked. As after
// any protocol error, the call may fail or go on with another connection.
func claimUnwantedRelay(s *scene) {
	follower, leader := s.followerAndLeader()
	s.startProxy(proxy.Config{}, []string{leader})
	before := s.take(s.key)
	c := s.start().call(ask{lease: longLease})
	s.awaitWaiters(s.key, 1)
	conn := s.awaitFrame(proxy.Acquire).Conn
	s.proxy.ClaimRelay(conn, follower)
	s.await("the client to end the connection", func() bool { return s.sawOn(conn, proxy.Closed) })
	before.release()
	if c.awaitWorkOrEnd() {
		c.succeed()
	} else {
		s.expect(c.await("ended"), "other")
	}
}

// spareTheLeader checks that a client asks for no relay to a leader that it has reached, and to whose greeting the
// action applies. The follower is one of a real cluster, so that it offers relays.
//
// A client may ask until it has noticed that it reaches the leader. So the follower greets it only after its second dial there.
func spareTheLeader(s *scene, follower, leader string, greeting proxy.Action) {
	s.startProxy(proxy.Config{}, []string{follower, leader})
	named, reached, dials := s.proxy.Addrs()[leaderFront], make(chan struct{}), 0
	s.setRule(func(f proxy.Frame) proxy.Action {
		switch toLeader := f.Front == leaderFront; {
		case toLeader && f.Kind == proxy.Connect:
			if dials++; dials == 2 {
				close(reached)
			}
		case toLeader && f.Kind == proxy.Challenge:
			return greeting
		case !toLeader && f.Kind == proxy.Connect:
			return proxy.Action{Until: reached}
		case !toLeader && f.IsRequest():
			return proxy.Action{Fate: proxy.TurnAway, Leader: named}
		}
		return proxy.Action{}
	})
	s.start().call(ask{})
	expectNoRequestForRelay(s)
}

// expectNoRequestForRelay watches a search for several rounds after a follower has named the leader.
func expectNoRequestForRelay(s *scene) {
	s.awaitFrame(proxy.Redirect)
	s.letPass(relayAfter + s.lease)
	s.forbid(slices.ContainsFunc(s.frames(proxy.Probe), func(f frame) bool { return f.AsksForRelay }), "the client has asked for a relay")
}
