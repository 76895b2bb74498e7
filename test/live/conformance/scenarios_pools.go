package main

import (
	"fmt"
	"slices"
	"strings"

	"ticketing/proto"
	"ticketing/test/live/conformance/internal/proxy"
)

// Pools, and the rules that they share with holder IDs.

// pool is the names of some devices with their keys, in the order of the keys.
type pool struct{ names, keys []string }

// newPool returns four devices. Only the first name is its own key, and as a name it sorts last.
func (s *scene) newPool(label string) (p pool) {
	for _, device := range []string{"gpuZ", "gpu 1", "gpu 2", "gpu 3"} {
		name := s.key + "/" + label + "/" + device
		p.names = append(p.names, name)
		p.keys = append(p.keys, s.keyFor(name))
	}
	return p
}

// largestPool returns as many devices as a pool may have, with the longest keys.
func (s *scene) largestPool() (p pool) {
	for i := range proto.PoolMaxKeys {
		key := fmt.Sprintf("%s/%02d", s.key, i)
		p.keys = append(p.keys, key+strings.Repeat("x", proto.KeyMaxBytes-len(key)))
	}
	p.names = p.keys
	return p
}

func (p pool) part(from, to int) pool { return pool{p.names[from:to], p.keys[from:to]} }

// expectDevices checks the keys and names that a caller was told.
func (s *scene) expectDevices(keys, names []string, want pool) {
	s.forbid(!slices.Equal(keys, want.keys), "the caller was told the keys %q, want %q", keys, want.keys)
	s.forbid(!slices.Equal(names, want.names), "the caller was told the names %q, want %q", names, want.names)
}

// awaitDevices waits until the work has started, and checks that it has these devices.
func (c *call) awaitDevices(want pool) *call {
	told := c.awaitWorking()
	c.scene.expectDevices(told.Keys, told.Names, want)
	c.key = want.keys[0]
	for _, key := range want.keys {
		c.scene.holder(key, c)
	}
	return c
}

var pools = []scenario{
	{name: "a call gets the lowest free keys, and renews and releases those", needs: needs(hasPools), play: func(s *scene) {
		a, p := s.start(), s.newPool("host")
		repair := s.take(p.keys[0]) // so no grant has the first key of its request
		first := a.call(ask{keys: p.names, take: new(2), lease: longLease}).awaitDevices(p.part(1, 3))
		s.take(p.keys[3]).release()
		s.expect(a.call(ask{keys: p.names, take: new(2), once: true}).expectRefusal(), "held")

		second := a.call(ask{keys: p.names, take: new(2)})
		s.awaitWaiters(p.keys[0], 1)
		s.letPass(s.lease / 4) // the client must now renew the grant before the work starts
		first.succeed()
		second.awaitDevices(p.part(1, 3)).outliveLease()
		second.succeed()

		repair.release()
		a.begin("acquire", ask{keys: p.names, take: new(1), lease: longLease}).awaitDevices(p.part(0, 1)).succeed()
		a.call(ask{keys: p.names, take: new(len(p.names)), lease: longLease}).awaitDevices(p).succeed()
		a.call(ask{keys: p.names, lease: longLease}).awaitDevices(p).succeed() // an ordinary set has names too

		largest := s.largestPool()
		a.call(ask{keys: largest.names, take: new(proto.SetMaxKeys), lease: longLease}).awaitDevices(largest.part(0, proto.SetMaxKeys)).succeed()
	}},
	{name: "a lost answer and a cancelled call leave no key behind", needs: needs(hasPools, canCancel), play: func(s *scene) {
		s.setRule(proxy.First(proxy.Granted, cut))
		a, p := s.start(), s.newPool("host")
		s.take(p.keys[0])
		retried := a.call(ask{keys: p.names, take: new(2), once: true, lease: longLease}).awaitDevices(p.part(1, 3))
		s.expectTokens(p.keys[3])

		waiter := a.call(ask{keys: p.names, take: new(2), lease: longLease})
		s.awaitWaiters(p.keys[0], 1)
		s.forbid(!s.isHeld(p.keys[3]), "a rival has passed the waiter")
		waiter.tell(command{Do: "cancel"})
		s.expectAmong(waiter.expectRefusal(), "cancelled")
		s.take(p.keys[3]).release()
		retried.succeed()

		s.setRule(proxy.Every(proxy.Granted, swallow))
		grants := len(s.frames(proxy.Granted))
		unaware := a.call(ask{keys: p.names, take: new(2), lease: longLease})
		unaware.awaitAlive("the grant", func() bool { return len(s.frames(proxy.Granted)) > grants })
		unaware.tell(command{Do: "cancel"})
		s.expectAmong(unaware.expectRefusal(), "cancelled")
		s.take(p.keys[1])
	}},
}

var badInputTakesNothing = []scenario{
	{name: "each bad argument is refused before a server is asked", needs: needs(hasPools, hasHolderIDs), play: func(s *scene) {
		a := s.start()
		two, tooMany := numberedKeys(s, 2), numberedKeys(s, proto.PoolMaxKeys+1)
		largerThanASet := tooMany[:proto.SetMaxKeys+1]
		refuse := func(c *call) {
			s.forbid(c.awaitWorkOrEnd(), "the work started")
			s.expect(c.await("ended"), "other")
		}
		for _, asked := range []ask{
			{keys: two, take: new(0)},
			{keys: two, take: new(-1)},
			{keys: two, take: new(3)},
			{keys: []string{s.key, s.key}, take: new(2)},
			{keys: largerThanASet, take: new(len(largerThanASet))},
			{keys: tooMany, take: new(1)},
			{keys: two, take: new(1), limit: 2},
			{keys: two, take: new(1), shared: true},
			{keys: largerThanASet},
		} {
			refuse(a.call(asked))
			refuse(a.acquireAs(jobID, asked))
		}
		for _, id := range []string{"", strings.Repeat("n", proto.NameMaxBytes+1)} {
			refuse(a.acquireAs(id, ask{}))
			refuse(a.renewAs(id, longLease, s.key))
			refuse(a.releaseAs(id, s.key))
		}
		refuse(a.acquireAs(jobID, ask{defaultLease: true}))
		refuse(a.renewAs(jobID, 0, s.key))
		refuse(a.renewAs(jobID, longLease, tooMany...))
		refuse(a.releaseAs(jobID, tooMany...))
		for _, f := range find(s.journal, frame.IsRequest) {
			s.forbid(f.Kind != proxy.Probe, "the client sent %q for arguments that it must refuse", f.Kind)
		}
	}},
}
