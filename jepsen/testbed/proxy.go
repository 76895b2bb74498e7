package testbed

import (
	"bytes"
	"context"
	"errors"
	"fmt"
	"io"
	"net"
	"strconv"
	"sync"
	"time"

	"ticketing/proto/peer"
	"ticketing/test/cluster"
)

const (
	introTimeout = 5 * time.Second // for a member to introduce itself
	dialTimeout  = 2 * time.Second
	pumpBytes    = 32 << 10 // the size of one read
	pumpPieces   = 64       // how many reads a proxy buffers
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
	links   map[[2]int]*link // by who sends and who is sent to
	ctx     context.Context  // until close
	end     context.CancelFunc
	running sync.WaitGroup
}

func newProxies(nodes, frontsPerNode int, names bool) (links, error) {
	p := &proxies{nodes: nodes, links: map[[2]int]*link{}}
	p.ctx, p.end = context.WithCancel(context.Background())
	ports, err := cluster.FreePorts(nodes * frontsPerNode) // they stay reserved after a Move
	if err != nil {
		return nil, errors.Join(err, p.close())
	}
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
			p.links[[2]int{from, to}] = &link{}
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
	if there == nil || !there.pass(p.ctx) {
		return
	}
	dialler := net.Dialer{Timeout: dialTimeout}
	if source, set := p.sources.Load(from); set {
		dialler.LocalAddr = source.(*net.TCPAddr)
	}
	nc, err := dialler.DialContext(p.ctx, "tcp", p.back(front)) // fails if that is empty
	if err != nil {
		if back.pass(p.ctx) {
			abort(c)
		}
		return
	}
	d := nc.(*net.TCPConn)
	defer d.Close()
	defer context.AfterFunc(p.ctx, func() { _ = d.Close() })()
	r := &relay{in: c, out: d}
	there.conns.Store(r, nil)
	defer there.conns.Delete(r)
	if _, err := d.Write(intro); err != nil {
		return
	}
	var both sync.WaitGroup
	both.Go(func() { there.carry(p.ctx, r, c, d) })
	both.Go(func() { back.carry(p.ctx, r, d, c) })
	both.Wait()
}

// abort ends a connection by RST.
func abort(c *net.TCPConn) {
	_ = c.SetLinger(0) // it is closed in any case
	_ = c.Close()
}

// piece is some bytes, or the end, and when that may go on.
type piece struct {
	bytes []byte
	end   error // why src says no more; nil: it does
	due   time.Time
}

// carry hands on to dst what src says, and how it ends.
func (l *link) carry(ctx context.Context, r *relay, src, dst *net.TCPConn) {
	pieces := make(chan piece, pumpPieces)
	var writing sync.WaitGroup
	writing.Go(func() {
		for piece := range pieces {
			if !l.release(ctx, piece, dst) {
				break
			}
		}
		for range pieces { // nobody is there to take them
		}
	})
	defer writing.Wait()
	defer close(pieces)
	b := make([]byte, pumpBytes)
	for l.pass(ctx) {
		n, err := src.Read(b)
		if r.silent.Load() {
			if l.discarded.Add(int64(n)); err != nil {
				return
			}
			continue
		}
		delay := time.Duration(l.delay.Load())
		if delay > 0 {
			l.delayed.Add(int64(n))
		}
		due := time.Now().Add(delay)
		if n > 0 {
			pieces <- piece{bytes: bytes.Clone(b[:n]), due: due}
		}
		if err != nil {
			pieces <- piece{end: err, due: due}
			return
		}
	}
}

// release hands a piece on when it is due and the link is open. It fails if no more
// can be handed on.
func (l *link) release(ctx context.Context, piece piece, dst *net.TCPConn) bool {
	timer := time.NewTimer(time.Until(piece.due))
	defer timer.Stop()
	select {
	case <-timer.C:
	case <-ctx.Done():
	}
	if !l.pass(ctx) {
		return false
	}
	switch {
	case piece.end == nil:
		_, err := dst.Write(piece.bytes)
		return err == nil // else dst says so itself, the other way
	case errors.Is(piece.end, io.EOF):
		_ = dst.CloseWrite() // likewise
	default:
		abort(dst)
	}
	return false
}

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
