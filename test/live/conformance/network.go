package main

import (
	"fmt"
	"net/netip"
	"slices"
	"strings"
	"time"

	"ticketing/internal/credentials/certtest"
	"ticketing/test/kit/nameserver"
	"ticketing/test/live/conformance/internal/proxy"
)

// The actions that scenarios give to the proxy's rules.
var (
	swallow = proxy.Action{Fate: proxy.Swallow}
	silence = proxy.Action{Fate: proxy.Silence}
	cut     = proxy.Action{Fate: proxy.Cut}
)

// frame is a frame that the proxy has seen, with what it did to it.
type frame struct {
	proxy.Frame
	proxy.Fate
}

// frontPort is the same on all fronts, as the addresses of one name need it to be. It is below
// the ports that the servers and the kernel choose from.
const frontPort = 7000

// frontIP returns an address on loopback that no other scene uses.
func (s *scene) frontIP(front int) netip.Addr {
	return netip.AddrFrom4([4]byte{127, byte(1 + s.number>>8), byte(s.number), byte(1 + front)})
}

// targets returns the servers' addresses with the leader's last, so that a client that goes
// through them in order has to look for it.
func (s *scene) targets() []string {
	addrs := s.useServers().addrs
	if s.client.speaksHTTP() {
		addrs = s.servers.http
	}
	afterLeader := s.leader() + 1
	return slices.Concat(addrs[afterLeader:], addrs[:afterLeader])
}

// startProxy puts a front before each of the targets, and gives the client their addresses.
func (s *scene) startProxy(config proxy.Config, targets []string) {
	for front, target := range targets {
		config.Fronts = append(config.Fronts, proxy.Front{Listen: netip.AddrPortFrom(s.frontIP(front), frontPort).String(), Server: target})
	}
	config.HTTP, config.Secret = s.client.speaksHTTP(), s.secret
	config.Observe = func(f proxy.Frame, action proxy.Action) {
		remark := string(action.Fate)
		if action.Delay > 0 || action.Until != nil {
			remark = "kept back"
		}
		if remark != "" {
			remark = " [" + remark + "]"
		}
		s.journal.add(frame{f, action.Fate}, "    %v%s", f, remark)
	}
	var err error
	s.proxy, err = proxy.Start(config)
	s.must(err)
	s.atEnd(s.proxy.Close)
	s.giveAddresses(s.proxy.Addrs()...)
}

// useProxy returns the scene's proxy, which has one front for each server unless the scenario
// has started another.
func (s *scene) useProxy() *proxy.Proxy {
	if s.proxy == nil {
		s.startProxy(proxy.Config{}, s.targets())
	}
	return s.proxy
}

func (s *scene) giveAddresses(addrs ...string) {
	s.env["TICKET_ADDR"] = strings.Join(addrs, ",")
	if s.client.speaksHTTP() {
		s.env["TICKET_HTTP"] = "http://" + strings.Join(addrs, ",http://")
	}
}

// giveName gives the client one host name instead of addresses. See resolveTo.
func (s *scene) giveName() { s.giveAddresses(fmt.Sprint(s.hostName(), ":", frontPort)) }

func (s *scene) hostName() string { return fmt.Sprintf("scene%d.locks.test", s.number) }

// resolveTo makes lookups of the scene's name take a time, and find these fronts.
func (s *scene) resolveTo(delay time.Duration, fronts ...int) {
	r := nameserver.Record{Delay: delay}
	for _, front := range fronts {
		r.Addresses = append(r.Addresses, s.frontIP(front))
	}
	s.journal.remark("lookups now take %v and find %v", delay, r.Addresses)
	s.world.names.Set(s.hostName(), r)
}

// useNewCA gives the proxy a certificate of a new CA, and the client a file with that CA.
func (s *scene) useNewCA() {
	var hosts []string
	for front := range s.useProxy().Addrs() {
		hosts = append(hosts, s.frontIP(front).String())
	}
	authority := certtest.NewAuthority()
	s.trust(string(authority.PEM))
	s.presentCertificate(authority, hosts...)
}

func (s *scene) setRule(rule proxy.Rule) { s.useProxy().SetRule(rule) }

// cutAll breaks the client's connections, and returns the number of the last of them.
func (s *scene) cutAll() int {
	s.journal.remark("all connections are cut")
	return s.proxy.CutAll()
}

// silenceAll makes the client's connections fall silent for good, and returns the number of the last of them.
func (s *scene) silenceAll() int {
	s.journal.remark("all connections fall silent")
	for front := range s.proxy.Addrs() {
		s.proxy.SilenceFront(front)
	}
	return len(s.frames(proxy.Connect))
}

// makeUnreachable silences the connections to a front, and lets further dials to it hang.
func (s *scene) makeUnreachable(front int) {
	s.journal.remark("the client is cut from address %d", front)
	s.must(s.proxy.DropDials(front))
	s.proxy.SilenceFront(front)
}

// direction says which frames of a connection are meant.
type direction string

const (
	requests direction = "requests"
	answers  direction = "answers"
)

// loseOneDirection swallows one direction of the connections that the client has now. The rule, which may be nil,
// applies to all other frames. A reset still gets through.
func (s *scene) loseOneDirection(lost direction, rest proxy.Rule) {
	s.journal.remark("the %s on all connections are lost", lost)
	last := len(s.frames(proxy.Connect))
	s.setRule(func(f proxy.Frame) proxy.Action {
		switch {
		case f.Conn <= last && f.FromClient == (lost == requests):
			return swallow
		case rest != nil:
			return rest(f)
		}
		return proxy.Action{}
	})
}

// resetEverything breaks the client's connections and all that follow, until the rule is replaced.
func (s *scene) resetEverything() int {
	s.setRule(proxy.Every(proxy.Connect, cut))
	return s.cutAll()
}

// frames returns the frames of a kind that the proxy has seen.
func (s *scene) frames(kind proxy.Kind) []frame {
	return find(s.journal, func(f frame) bool { return f.Kind == kind })
}

// framesAfter returns the frames of a kind on the connections that are newer than last.
func (s *scene) framesAfter(last int, kind proxy.Kind) []frame {
	return find(s.journal, func(f frame) bool { return f.Kind == kind && f.Conn > last })
}

// sawOn reports whether the proxy has seen a frame of a kind on a connection.
func (s *scene) sawOn(conn int, kind proxy.Kind) bool {
	return slices.ContainsFunc(s.frames(kind), func(f frame) bool { return f.Conn == conn })
}

// hasSpareAt reports whether the client has an open connection to a front that is past its handshake, and has not
// asked for a relay. A client may ask two followers at once, and closes the relay that it does not need.
func (s *scene) hasSpareAt(front int) bool {
	return slices.ContainsFunc(s.frames(proxy.Digest), func(f frame) bool {
		asked := slices.ContainsFunc(s.frames(proxy.Probe), func(p frame) bool { return p.Conn == f.Conn && p.AsksForRelay })
		return f.Front == front && !asked && !s.sawOn(f.Conn, proxy.Closed)
	})
}

// framesFor returns the frames of these kinds whose first key is key.
func (s *scene) framesFor(key string, kinds ...proxy.Kind) []frame {
	return find(s.journal, func(f frame) bool { return f.Text == key && slices.Contains(kinds, f.Kind) })
}

// awaitFrameFor waits for the first of framesFor.
func (s *scene) awaitFrameFor(key string, kinds ...proxy.Kind) frame {
	s.await(fmt.Sprintf("a frame %q for %s", kinds, key), func() bool { return len(s.framesFor(key, kinds...)) > 0 })
	return s.framesFor(key, kinds...)[0]
}

// awaitFrame waits for the first frame of a kind.
func (s *scene) awaitFrame(kind proxy.Kind) frame {
	s.await(fmt.Sprintf("a frame %q", kind), func() bool { return len(s.frames(kind)) > 0 })
	return s.frames(kind)[0]
}

// awaitDialTo waits for the first connection to a front.
func (s *scene) awaitDialTo(front int) frame {
	dials := func() []frame {
		return find(s.journal, func(f frame) bool { return f.Kind == proxy.Connect && f.Front == front })
	}
	s.await(fmt.Sprint("a dial to address ", front), func() bool { return len(dials()) > 0 })
	return dials()[0]
}
