package testbed

import (
	"context"
	"errors"
	"fmt"
	"net"
	"slices"
	"strconv"
	"sync"
	"time"

	"ticketing/proto/peer"
	"ticketing/test/kit/cluster"
	"ticketing/test/kit/faultproxy"
)

const (
	introTimeout = 5 * time.Second // for a member to introduce itself
	dialTimeout  = 2 * time.Second
)

// proxies stand before the nodes: what one sends to another goes through them. A
// member sends on the connections that it has dialled, so a connection is a link,
// and what comes back on it is of the link the other way.
type proxies struct {
	nodes   int
	fronted []net.Listener // before each node, by number less one; then again, if a node has several
	listed  []string       // their addresses in the member list
	sources sync.Map       // node -> the *net.TCPAddr that its connections come from; see Masquerade
	back    func(front int) string
	dialler identify
	links   map[[2]int]*faultproxy.Link // by who sends and who is sent to
	ctx     context.Context             // until close
	end     context.CancelFunc
	running sync.WaitGroup
}

func newProxies(nodes, frontsPerNode int, names bool) (links, error) {
	p := &proxies{nodes: nodes, links: map[[2]int]*faultproxy.Link{}}
	p.ctx, p.end = context.WithCancel(context.Background())
	ports, err := cluster.FreePorts(nodes * frontsPerNode) // they stay reserved after a Move
	if err != nil {
		return nil, errors.Join(err, p.close())
	}
	slices.Sort(ports) // a cluster in memory numbers its members by their addresses
	host := "127.0.0.1"
	if names {
		host = "localhost"
	}
	for _, number := range ports {
		port := strconv.Itoa(number)
		ln, err := net.Listen("tcp", net.JoinHostPort("127.0.0.1", port))
		if err != nil {
			return nil, errors.Join(err, p.close())
		}
		p.fronted = append(p.fronted, ln)
		p.listed = append(p.listed, net.JoinHostPort(host, port))
	}
	for to := 1; to <= nodes; to++ {
		for from := 1; from <= nodes; from++ {
			p.links[[2]int{from, to}] = &faultproxy.Link{}
		}
	}
	return p, nil
}

func (p *proxies) proxyAddrs() []string { return p.listed }

func (p *proxies) hosts() []cluster.Host { return nil }

func (p *proxies) begin(back func(front int) string, dialler identify) {
	p.back, p.dialler = back, dialler
	for i, ln := range p.fronted {
		p.running.Go(func() { p.accept(ln, i+1) })
	}
}

// accept serves the connections to a front, until ln is closed.
func (p *proxies) accept(ln net.Listener, front int) {
	for {
		c, err := ln.Accept()
		if err != nil {
			return
		}
		p.running.Go(func() { p.serve(c.(*net.TCPConn), front) })
	}
}

func (p *proxies) Masquerade(n int, ip string) error {
	source := net.ParseIP(ip)
	if !source.IsLoopback() {
		return fmt.Errorf("%q is not an address on loopback", ip)
	}
	p.sources.Store(n, &net.TCPAddr{IP: source})
	return nil
}

func (p *proxies) Move(n int, ip string) error {
	if err := p.Masquerade(n, ip); err != nil {
		return err
	}
	_, port, _ := net.SplitHostPort(p.listed[n-1])
	ln, err := net.Listen("tcp", net.JoinHostPort(ip, port))
	if err != nil {
		return err
	}
	old := p.fronted[n-1]
	p.fronted[n-1] = ln
	p.running.Go(func() { p.accept(ln, n) })
	return old.Close()
}

// identify returns the node that has dialled c, and what it read to find that out.
type identify func(c *net.TCPConn) (from int, read []byte, err error)

func introduced(c *net.TCPConn) (from int, read []byte, err error) {
	_ = c.SetDeadline(time.Now().Add(introTimeout)) // fails only if the read does
	id, read, err := peer.ReadClaimedNode(c)
	return int(id), read, errors.Join(err, c.SetDeadline(time.Time{}))
}

// serve forwards one connection to the node behind a front.
func (p *proxies) serve(c *net.TCPConn, front int) {
	to := (front-1)%p.nodes + 1
	defer c.Close()
	defer context.AfterFunc(p.ctx, func() { _ = c.Close() })()
	from, intro, err := p.dialler(c)
	if err != nil {
		return
	}
	there, back := p.links[[2]int{from, to}], p.links[[2]int{to, from}]
	if there == nil || !there.Pass(p.ctx) {
		return
	}
	dialler := net.Dialer{Timeout: dialTimeout}
	if source, set := p.sources.Load(from); set {
		dialler.LocalAddr = source.(*net.TCPAddr)
	}
	nc, err := dialler.DialContext(p.ctx, "tcp", p.back(front)) // fails if that is empty
	if err != nil {
		if back.Pass(p.ctx) {
			faultproxy.Abort(c)
		}
		return
	}
	defer nc.Close()
	faultproxy.Relay(p.ctx, there, back, c, nc.(*net.TCPConn), intro)
}

func (p *proxies) Cut(from, to int) error {
	p.links[[2]int{from, to}].Cut(true)
	return nil
}

func (p *proxies) Heal(from, to int) error {
	p.links[[2]int{from, to}].Cut(false)
	return nil
}

func (p *proxies) Delay(from, to int, d time.Duration) error {
	p.links[[2]int{from, to}].Delay(d)
	return nil
}

func (p *proxies) Reset(from, to int) error {
	p.links[[2]int{from, to}].Reset()
	return nil
}

func (p *proxies) Silence(from, to int) error {
	p.links[[2]int{from, to}].Silence()
	return nil
}

func (p *proxies) Disturbed() (delayed, discarded, reset int64) {
	for _, l := range p.links {
		late, lost, aborted := l.Disturbed()
		delayed, discarded, reset = delayed+late, discarded+lost, reset+aborted
	}
	return delayed, discarded, reset
}

var errNoNamespaces = errors.New("this fault requires network namespaces")

func (p *proxies) LosePackets(int, ...int) error { return errNoNamespaces }

func (p *proxies) LostPackets() (int64, error) { return 0, errNoNamespaces }

func (p *proxies) close() error {
	p.end()
	var errs []error
	for _, ln := range p.fronted {
		errs = append(errs, ln.Close())
	}
	p.fronted = nil
	p.running.Wait()
	return errors.Join(errs...)
}
