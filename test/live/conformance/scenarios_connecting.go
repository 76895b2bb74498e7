package main

import (
	"fmt"
	"math"
	"net"
	"net/http"
	"net/url"
	"os"
	"slices"
	"strings"
	"syscall"
	"time"

	"ticketing/proto"
	"ticketing/test/kit/cluster"
	"ticketing/test/kit/rawclient"
	"ticketing/test/live/conformance/internal/proxy"
)

// The rules about reaching a server.

const (
	// slowLookup is what a dead first name server costs.
	slowLookup = 5 * time.Second
	// handshakeTimeout is how long a server waits for the digest before it says auth_failed.
	handshakeTimeout = 10 * time.Second
	handshakeStall   = handshakeTimeout + time.Second
	// slowAnswer is longer than clients wait for a deposed leader, and shorter than for any other.
	slowAnswer = time.Second
)

// Where a scenario is about the way to the leader, it has NoRelays. A relay would serve a client that never finds that way.
var findsTheCluster = []scenario{
	{name: "a silent member", play: func(s *scene) {
		silenceFirstContact(s)
		s.start().hold(ask{lease: longLease}).succeed()
	}},
	{name: "followers come first in the list", only: threeNodes, play: func(s *scene) {
		s.startProxy(proxy.Config{NoRelays: true}, s.targets())
		s.start().hold(ask{once: true, lease: longLease}).succeed()
	}},
	{name: "mapped ports", only: threeNodes, play: func(s *scene) {
		s.startProxy(proxy.Config{MappedPorts: true, NoRelays: true}, s.targets())
		c := s.start().hold(ask{lease: 2 * s.lease})
		c.surviveCut() // also shows that the client has not gone to an address that it was not given
		c.succeed()
	}},
	{name: "one name for all members", only: threeNodes, play: func(s *scene) {
		s.startProxy(proxy.Config{MappedPorts: true, NoRelays: true}, s.targets())
		s.giveName()
		s.resolveTo(0, 0, 1, 2)
		c := s.start().hold(ask{lease: 2 * s.lease})
		c.surviveCut()
		c.succeed()
	}},
	{name: "the members behind the name change", only: threeNodes, play: changeMembersBehindTheName},
	{name: "one name with a silent address", only: standalone, play: func(s *scene) {
		silenceFirstContact(s)
		s.giveName()
		s.resolveTo(0, 0, 1)
		s.start().hold(ask{lease: longLease}).succeed()
	}},
	{name: "a slow lookup delays a call", only: standalone, play: func(s *scene) {
		s.useProxy()
		s.giveName()
		s.resolveTo(slowLookup, 0)
		s.start().hold(ask{}).succeed()
	}},
	{name: "a slow lookup costs no lock", only: standalone, play: func(s *scene) {
		keepLockWhile(s, func() { s.resolveTo(max(slowLookup, s.lease), 0) })
	}},
	{name: "the last addresses are kept when the name is gone", only: standalone, play: func(s *scene) {
		keepLockWhile(s, func() { s.resolveTo(0) })
	}},
	{name: "the name moves to another address", only: standalone, play: func(s *scene) {
		s.startProxy(proxy.Config{}, slices.Repeat(s.targets(), 2))
		s.giveName()
		s.resolveTo(0, 0)
		c := s.start().hold(ask{lease: 3 * s.lease})
		s.resolveTo(0, 1)
		s.proxy.CloseFront(0)
		c.surviveCut()
		c.succeed()
	}},
	{name: "the challenge is held up", needs: needs(lockProtocol), play: func(s *scene) {
		over := make(chan struct{})
		s.setRule(proxy.Every(proxy.Challenge, proxy.Action{Until: over}))
		c := s.start().call(ask{lease: longLease})
		s.awaitFrame(proxy.Challenge)
		s.letPass(handshakeStall)
		close(over)
		c.awaitWorking()
		c.succeed()
	}},
	{name: "the challenge arrives together with the server's timeout", needs: needs(lockProtocol), play: func(s *scene) {
		// After a stall, one read returns the challenge and auth_failed. That says nothing about the secret.
		s.setRule(proxy.During(handshakeTimeout, proxy.Every(proxy.Challenge, proxy.Action{Fate: proxy.Join})))
		s.start().hold(ask{lease: longLease}).succeed()
	}},
	{name: "the answer to the challenge is held up", needs: needs(lockProtocol), play: func(s *scene) {
		s.setRule(proxy.First(proxy.Digest, proxy.Action{Delay: handshakeStall}))
		s.start().hold(ask{lease: longLease}).succeed()
	}},
	{name: "a TLS handshake stalls", needs: needs(hasTLS), play: func(s *scene) {
		s.useNewCA()
		s.setRule(proxy.First(proxy.Connect, silence))
		s.start().hold(ask{lease: longLease}).succeed()
	}},
	{name: "a stalled handshake costs no lock", play: func(s *scene) {
		c := s.start().hold(ask{lease: 3 * s.lease})
		s.setRule(proxy.First(proxy.Connect, silence))
		c.surviveCut()
		c.succeed()
	}},
	{name: "a connection falls silent", play: fallSilent},
	{name: "a TLS connection falls silent", needs: needs(hasTLS), play: func(s *scene) {
		s.useNewCA()
		fallSilent(s)
	}},
	{name: "the leader is killed", only: threeNodes, play: func(s *scene) {
		s.ownCluster()
		loseLeader(s, s.servers.nodes.Kill)
	}},
	{name: "the members of a cluster in memory restart in turn", needs: needs(lockProtocol), only: threeNodes, play: restartMembersInMemory},
	{name: "the leader vanishes behind mapped ports", only: threeNodes, play: func(s *scene) {
		s.ownCluster()
		s.startProxy(proxy.Config{MappedPorts: true, NoRelays: true}, s.targets())
		loseLeader(s, s.makeLeaderVanish)
	}},
	{name: "the leader vanishes behind one name", needs: needs(lockProtocol), only: threeNodes, play: func(s *scene) {
		s.ownCluster()
		s.startProxy(proxy.Config{MappedPorts: true, NoRelays: true}, s.targets()) // as when members name each other by names of their own
		s.giveName()
		s.resolveTo(0, 0, 1, 2)
		loseLeader(s, s.makeLeaderVanish)
	}},
	{name: "a slow leader is announced by its own name", needs: needs(lockProtocol), only: standalone, play: announceSlowLeader},
	{name: "a full server asks who it is", needs: needs(lockProtocol), only: standalone, play: meetFullServer},
	{name: "a full server refuses a call although its host holds locks", needs: needs(lockProtocol), only: standalone, play: func(s *scene) {
		s.ownFullServer()
		s.expectFullServer(s.start())
	}},
	{name: "a holder gets back into a server that its own host has filled", needs: needs(lockProtocol), only: standalone,
		play: func(s *scene) { returnToFullServer(s, 1, 1, 1, 1) }},
	{name: "a holder gets back into a server that other hosts have filled", needs: needs(lockProtocol), only: standalone,
		play: func(s *scene) { returnToFullServer(s, 2, 2, 3, 3) }},
}

// ownFullServer gives the scene a server whose connections are all taken by holders on the client's host.
func (s *scene) ownFullServer() {
	s.ownServer("--max-conns=4")
	for i := range 4 {
		c := s.connectFrom(1)
		_, err := c.Write(proto.AppendAcquire(nil, 0, math.MaxUint16, 1, fmt.Append(nil, "held", i)))
		s.must(err)
		_, err = c.ReadReply()
		s.must(err)
	}
}

// connectFrom connects to the server from 127.0.0.host, past the proxy. It tries again while the server is full.
func (s *scene) connectFrom(host byte) (c *rawclient.Conn) {
	s.await("a free slot", func() bool {
		nc, err := (&net.Dialer{LocalAddr: &net.TCPAddr{IP: net.IPv4(127, 0, 0, host)}}).Dial("tcp", s.servers.addrs[0])
		s.must(err)
		s.atEnd(func() { _ = nc.Close() })
		c, err = rawclient.Open(nc, rivalSecret)
		return err == nil
	})
	return c
}

// connectWaiters opens a connection from each of the hosts. They cannot be evicted until the result is released.
func (s *scene) connectWaiters(hosts ...byte) *rival {
	blocker := s.take("blocker")
	for i, host := range hosts {
		_, err := s.connectFrom(host).Write(proto.AppendAcquire(nil, math.MaxUint16, 1, uint64(i+1), []byte("blocker")))
		s.must(err)
		s.awaitWaiters("blocker", i+1)
	}
	return blocker
}

// returnToFullServer lets waiters from the hosts take all slots while a holder has no connection.
func returnToFullServer(s *scene, hosts ...byte) {
	s.ownServer(fmt.Sprint("--max-conns=", len(hosts)))
	c := s.start().hold(ask{lease: 2 * s.lease})
	s.resetEverything()
	s.connectWaiters(hosts...)
	s.setRule(nil)
	c.outliveLease()
	c.succeed()
}

// meetFullServer fills a server from another host, first with waiters, which keep their connections, and then with idle clients.
func meetFullServer(s *scene) {
	s.ownServer("--max-conns=3")
	blocker := s.connectWaiters(2, 2, 2)
	a := s.start()
	s.expectFullServer(a)
	blocker.release()
	s.awaitWaiters("blocker", 0)
	a.hold(ask{lease: longLease}).succeed()
}

func (s *scene) expectFullServer(a *adapter) {
	end := a.call(ask{wait: time.Second}).expectRefusal()
	s.expectAmong(end, "unavailable")
	s.require(strings.Contains(strings.ReplaceAll(end.Message, "_", " "), "too many connections"), "the error does not say why: %s", end.Message)
	s.forbid(len(s.frames(proxy.Acquire)) > 0, "the client sent a request before the server had let it in")
}

// makeLeaderVanish stops the leader, which is this node, and closes none of its connections.
func (s *scene) makeLeaderVanish(node int) error {
	// Only a spare brings the announcement of the next leader, and a slow first search puts that off by seconds.
	s.await("a spare connection for the holder and the waiter", func() bool {
		opened := find(s.journal, func(f frame) bool { return f.Kind == proxy.Digest && f.Front < len(s.servers.addrs)-1 })
		spares := slices.DeleteFunc(opened, func(f frame) bool { return s.sawOn(f.Conn, proxy.Closed) })
		return len(spares) >= 2 || s.client.speaksHTTP() // such a client has none
	})
	s.setRule(func(f proxy.Frame) proxy.Action {
		if f.Front == len(s.servers.addrs)-1 { // see targets
			return silence
		}
		return proxy.Action{}
	})
	return s.servers.nodes.Pause(node)
}

// silenceFirstContact gives each server two addresses, and silences for good the one that the
// client tries first, in whatever order it tries them.
func silenceFirstContact(s *scene) {
	// The redirects could name the silent address, so they name none that the client knows.
	s.startProxy(proxy.Config{MappedPorts: true}, slices.Repeat(s.targets(), 2))
	silent := -1
	s.setRule(func(f proxy.Frame) proxy.Action {
		if silent < 0 {
			silent = f.Front
		}
		if f.Front == silent {
			return silence
		}
		return proxy.Action{}
	})
}

// keepLockWhile checks that a holder reconnects in time, although lookups have stopped working.
func keepLockWhile(s *scene, breakLookups func()) {
	s.useProxy()
	s.giveName()
	s.resolveTo(0, 0)
	c := s.start().hold(ask{})
	r := s.queueRival(s.key)
	breakLookups()
	c.surviveCut()
	c.outliveLease()
	c.handOver(r)
}

func fallSilent(s *scene) {
	c := s.start().hold(ask{lease: s.client.leaseFor(3 * s.lease)})
	r := s.queueRival(s.key)
	s.setRule(proxy.First(proxy.Renew, silence))
	c.outliveLease()
	c.handOver(r)
}

// loseLeader checks that a holder keeps its lock, and that a waiter in another process gets it next.
func loseLeader(s *scene, lose func(node int) error) {
	first, second := s.start(), s.start()
	holder := first.hold(ask{lease: 4 * s.lease})
	waiter := second.call(ask{lease: longLease})
	s.awaitWaiters(s.key, 1)
	s.journal.remark("the leader is lost")
	s.must(lose(s.leader() + 1))
	lost := time.Now()
	holder.awaitRenewal("a renewal by the new leader", func(f frame) bool { return f.At.After(lost) && f.Front < len(s.servers.addrs)-1 })
	s.require(holder.valid(), "the client says that the lock is not valid")
	s.forbid(waiter.has("working"), "two holders: the second work started before the first had finished")
	s.expect(holder.finish())
	took := waiter.awaitWorking().at.Sub(lost)
	s.require(took < 5*s.lease, "the waiter took %v to find the new leader", took)
	waiter.succeed()
}

func restartMembersInMemory(s *scene) {
	lease := 3 * s.lease
	s.own(startNodes(s.world, cluster.Options{Nodes: 3, MaxLeaseInMemory: lease}, s.lease/4))
	s.patience += lease // for the waiting period
	nodes := s.servers.nodes
	holder := s.start().hold(ask{lease: lease})
	waiter := s.start().call(ask{lease: lease})
	for _, node := range nodes.Numbers() {
		s.journal.remark("member %d restarts", node)
		s.must(nodes.Stop(node))
		s.must(nodes.Start(node))
		s.must(s.servers.awaitNewestRules())
	}
	restarted := time.Now()
	holder.awaitRenewal("a renewal after the restarts", func(f frame) bool { return f.At.After(restarted) })
	s.forbid(waiter.has("working"), "two holders: the second work started before the first had finished")
	s.expect(holder.finish())
	waiter.awaitWorking()
	s.forbid(waiter.token <= holder.token, "the token %d follows %d", waiter.token, holder.token)
	waiter.succeed()
}

var followsRotation = []scenario{
	{name: "a new secret", only: standalone, play: func(s *scene) {
		const next = "the-secret-after-the-rotation"
		s.ownServer()
		c := s.start().hold(ask{lease: 3 * s.lease})
		s.writeSecret(next + "\n")
		s.rotateServerSecret(next)
		c.surviveCut()
		c.succeed()
	}},
	{name: "a new secret while connections are open", needs: needs(lockProtocol), only: standalone, play: func(s *scene) {
		const next = "the-secret-after-the-rotation"
		s.ownServer()
		holder := s.start().hold(ask{lease: 2 * s.lease})
		taken := s.take(s.key + "-taken")
		waiter := s.start().call(ask{keys: []string{taken.key}, lease: longLease})
		s.awaitWaiters(taken.key, 1)

		s.writeSecret(next + "\n")
		s.rotateServerSecret(next)
		taken.release()
		waiter.awaitWorking()
		waiter.succeed()
		holder.outliveLease()
		holder.succeed()
	}},
	{name: "a new CA", needs: needs(hasTLS), play: func(s *scene) {
		s.useNewCA()
		c := s.start().hold(ask{lease: 3 * s.lease})
		s.useNewCA()
		c.surviveCut()
		c.succeed()
	}},
	{name: "the secret file is empty or missing", play: func(s *scene) { spoilFile(s, "TICKET_AUTH_TOKEN_FILE") }},
	{name: "the CA file is empty or missing", needs: needs(hasTLS), play: func(s *scene) {
		s.useNewCA()
		spoilFile(s, "TICKET_TLS_CA")
	}},
	{name: "a later call uses the last good secret", needs: needs(livesLong), only: standalone, play: func(s *scene) {
		const next = "the-secret-after-the-rotation"
		s.ownServer()
		a := s.start()
		a.hold(ask{lease: longLease}).succeed()
		s.writeSecret(next + "\n")
		s.rotateServerSecret(next)
		s.cutAll()
		a.hold(ask{lease: longLease}).succeed()
		s.writeSecret("")
		s.cutAll()
		a.hold(ask{lease: longLease}).succeed()
	}},
}

func spoilFile(s *scene, variable string) {
	c := s.start().hold(ask{lease: 3 * s.lease})
	s.must(os.Truncate(s.env[variable], 0))
	c.surviveCut()
	s.must(os.Remove(s.env[variable]))
	c.surviveCut()
	c.succeed()
}

// rotateServerSecret makes the scene's own server accept this secret instead of the client's.
func (s *scene) rotateServerSecret(secret string) {
	s.journal.remark("the server gets a new secret")
	s.must(s.servers.accept(secret))
	s.must(s.servers.alone.Signal(syscall.SIGHUP))
	withNewSecret := rivalClient
	withNewSecret.Secret = secret
	target := s.leaderURL("/acquire", url.Values{"key": {s.key + "-probe"}})
	s.poll("the server to load its new secret", func() bool {
		_, err := withNewSecret.Ask(s.ctx, http.MethodPost, target)
		return err == nil
	})
}
