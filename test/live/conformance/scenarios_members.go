package main

import (
	"context"
	"fmt"
	"net"
	"net/netip"
	"slices"

	"ticketing/test/kit/cluster"
	"ticketing/test/kit/nameserver"
	"ticketing/test/live/conformance/internal/proxy"
)

// changeMembersBehindTheName gives the client one name for a cluster of one, and then replaces
// everything that the name has stood for. There is no proxy, so redirects name the real members.
func changeMembersBehindTheName(s *scene) {
	s.own(startNodes(s.world, cluster.Options{Nodes: 1, SamePorts: true}, s.lease/4))
	ctx, cancel := context.WithTimeout(s.ctx, 3*s.patience)
	defer cancel()
	nodes := s.servers.nodes
	machines := []*cluster.Machine{nodes.Machine(1)}
	address := machines[0].Client
	if s.client.speaksHTTP() {
		address = machines[0].HTTP
	}
	_, port, _ := net.SplitHostPort(address)
	s.giveAddresses(net.JoinHostPort(s.hostName(), port))
	s.resolveToMachines(machines)
	lease := 2 * s.lease
	holder, waiter := s.start().hold(ask{lease: lease}), s.start().call(ask{lease: longLease})
	s.awaitWaiters(s.key, 1)

	for range 2 {
		m, err := nodes.NewMachine(cluster.Site{})
		s.must(err)
		machines, s.servers.http = append(machines, m), append(s.servers.http, m.HTTP)
		s.resolveToMachines(machines)
		_, err = nodes.Join(ctx, m, 0)
		s.must(err)
	}
	s.must(nodes.AwaitVoters(ctx, 3))
	s.journal.remark("the first member redirects to one that the client has never seen")
	s.must(nodes.Lead(ctx, 3))
	s.journal.remark("the first member is removed and exits, but stays in the name")
	s.must(nodes.RemoveMembers(ctx, 1))
	_, err := nodes.AwaitExit(ctx, 1)
	s.must(err)

	s.letPass(lease)
	s.require(holder.valid(), "the client says that the lock is not valid")
	s.forbid(waiter.has("working"), "two holders: the second work started before the first had finished")
	s.expect(holder.finish())
	waiter.awaitWorking()
	waiter.succeed()
}

// announceSlowLeader checks that a waiter keeps its position when another member announces the
// leader that the client already has, as a member does after a restart. Two fronts of one server
// play the members.
func announceSlowLeader(s *scene) {
	s.startProxy(proxy.Config{}, slices.Repeat(s.targets(), 2))
	s.giveName()
	s.resolveTo(0, 0, 1)
	holder := s.take(s.key)
	waiter := s.start().call(ask{lease: longLease})
	s.awaitWaiters(s.key, 1)

	acquires := s.frames(proxy.Acquire)
	leader, ownName := acquires[len(acquires)-1].Front, "leader."+s.hostName()
	s.world.names.Set(ownName, nameserver.Record{Addresses: []netip.Addr{s.frontIP(leader)}})
	s.setRule(func(f proxy.Frame) proxy.Action {
		if f.Kind == proxy.Probe && !f.FromClient {
			return proxy.Action{Delay: slowAnswer}
		}
		return proxy.Action{}
	})
	s.poll("a connection to the other member", func() bool {
		return s.proxy.Announce(1-leader, fmt.Sprint(ownName, ":", frontPort))
	})
	s.letPass(slowAnswer)

	holder.release()
	waiter.awaitWorking()
	s.require(len(s.frames(proxy.Acquire)) == len(acquires), "the waiter has given up its position, and has queued again")
	waiter.succeed()
}

func (s *scene) resolveToMachines(machines []*cluster.Machine) {
	var r nameserver.Record
	for _, m := range machines {
		r.Addresses = append(r.Addresses, netip.MustParseAddr(m.Host.IP()))
	}
	s.journal.remark("lookups now find %v", r.Addresses)
	s.world.names.Set(s.hostName(), r)
}
