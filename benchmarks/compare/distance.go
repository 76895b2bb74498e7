package main

import (
	"fmt"
	"slices"
	"strings"
	"time"

	"ticketing/test/kit/cluster"
	"ticketing/test/kit/faultproxy"
)

// distantRoundTrip is the least that a proxy adds. Go's timers can fire up to a millisecond late in each direction.
const distantRoundTrip = time.Millisecond

// putBehindProxies delays what the clients of s exchange with it, and what its nodes exchange with each other.
// It works for a secure cluster and for Redis.
func (s *server) putBehindProxies() {
	const mostNodes = 3
	s.command += fmt.Sprintf(", behind proxies that add %v to each round trip", distantRoundTrip)
	createNodes := s.create
	s.create = func() (created nodes, err error) {
		defer func() {
			if err != nil {
				s.closeProxies()
			}
		}()
		if s.peerProxies, err = startDelayingProxies(mostNodes); err != nil {
			return nil, err
		}
		if s.clientProxies, err = startDelayingProxies(mostNodes); err != nil {
			return nil, err
		}
		if created, err = createNodes(); err != nil {
			return nil, err
		}
		for i, addr := range created.Addrs() {
			if members, ok := created.(*cluster.Cluster); ok {
				s.clientProxies[i].SetTarget(members.AddrsTLS()[i])
				s.peerProxies[i].SetTarget(members.PeerListenAddr(i + 1))
			} else {
				s.clientProxies[i].SetTarget(addr)
				s.peerProxies[i].SetTarget(addr)
			}
		}
		return created, nil
	}
}

func (s *server) closeProxies() {
	for _, proxy := range slices.Concat(s.clientProxies, s.peerProxies) {
		proxy.Close()
	}
}

// nodeProxies has a proxy for each node, in their order. It is nil for nodes that are reached directly.
type nodeProxies []*faultproxy.Proxy

// startDelayingProxies also returns those that it has started before an error.
func startDelayingProxies(count int) (proxies nodeProxies, err error) {
	for range count {
		proxy, err := faultproxy.Start()
		if err != nil {
			return proxies, err
		}
		proxy.There.Delay(distantRoundTrip / 2)
		proxy.Back.Delay(distantRoundTrip / 2)
		proxies = append(proxies, proxy)
	}
	// Members in memory number themselves in the order of these addresses.
	slices.SortFunc(proxies, func(a, b *faultproxy.Proxy) int { return strings.Compare(a.Addr(), b.Addr()) })
	return proxies, nil
}

func (proxies nodeProxies) addrs() (addrs []string) {
	for _, proxy := range proxies {
		addrs = append(addrs, proxy.Addr())
	}
	return addrs
}

// addrList joins the nodes' addresses for a library, each as ADDRESS=PROXY if there are proxies.
func (proxies nodeProxies) addrList(addrs []string) string {
	var entries []string
	for i, addr := range addrs {
		if proxies != nil {
			addr += "=" + proxies[i].Addr()
		}
		entries = append(entries, addr)
	}
	return strings.Join(entries, ",")
}
