// Package proxy stands between a lock client and its servers. It splits their traffic into
// frames, reports each, and delays, swallows or cuts as a Rule says. It is not part of the Go API.
package proxy

import (
	"bufio"
	"context"
	"crypto/tls"
	"errors"
	"fmt"
	"io"
	"net"
	"sync"
	"sync/atomic"
	"time"

	"ticketing/proto"
)

// Front is an address for clients, and the server behind it.
type Front struct{ Listen, Server string }

// Config describes a proxy.
type Config struct {
	Fronts []Front
	// HTTP says that the clients use the HTTP API instead of wire 2.
	HTTP bool
	// MappedPorts leaves redirects as they are, so that they name addresses that the client
	// does not know. Otherwise they name the proxy's front for that server.
	MappedPorts bool
	// OldServerSecret, if it is set, makes the servers look like those of release 1.1.0. That
	// changes the challenge, so the proxy has to answer the real one with this secret.
	OldServerSecret string
	// Observe is told of each frame before the action is taken, one frame at a time.
	Observe func(Frame, Action)
}

// Proxy is safe for concurrent use.
type Proxy struct {
	config    Config
	listeners []net.Listener
	closed    context.Context
	close     context.CancelFunc
	running   sync.WaitGroup

	mu          sync.Mutex
	rule        Rule
	certificate *tls.Certificate
	granted     map[uint64]bool // the tokens that have passed
	conns       []*conn         // all so far
}

// codec splits the two directions of one connection into frames.
type codec interface {
	readRequest(*bufio.Reader) (Frame, error)
	readReply(*bufio.Reader) (Frame, error)
}

// Start listens on all fronts, and passes everything until it gets a rule.
func Start(config Config) (*Proxy, error) {
	p := &Proxy{config: config, granted: map[uint64]bool{}}
	p.closed, p.close = context.WithCancel(context.Background())
	for _, front := range config.Fronts {
		listener, err := net.Listen("tcp", front.Listen)
		if err != nil {
			p.Close()
			return nil, err
		}
		p.listeners = append(p.listeners, listener)
	}
	for front := range p.listeners {
		p.running.Go(func() { p.accept(front) })
	}
	return p, nil
}

// Addrs returns the addresses of the fronts.
func (p *Proxy) Addrs() (addrs []string) {
	for _, listener := range p.listeners {
		addrs = append(addrs, listener.Addr().String())
	}
	return addrs
}

// SetRule replaces the rule. With nil, everything passes except on silenced connections.
func (p *Proxy) SetRule(rule Rule) {
	p.mu.Lock()
	defer p.mu.Unlock()
	p.rule = rule
}

// SetCertificate makes new connections use TLS. The proxy is the other end of it, so that
// rules work on the frames inside.
func (p *Proxy) SetCertificate(certificate tls.Certificate) {
	p.mu.Lock()
	defer p.mu.Unlock()
	p.certificate = &certificate
}

// CutAll resets all connections, and returns the number of the last of them.
func (p *Proxy) CutAll() int {
	p.mu.Lock()
	defer p.mu.Unlock()
	for _, c := range p.conns {
		c.cut()
	}
	return len(p.conns)
}

// Announce names a leader, as a member would, on each connection of wire 2 to a front that is past
// its handshake. It reports whether there was any.
func (p *Proxy) Announce(front int, leader string) (delivered bool) {
	p.mu.Lock()
	conns := p.conns
	p.mu.Unlock()
	f := Frame{Kind: Redirect, Text: leader, bytes: fmt.Appendf(nil, "%c%s\n", proto.ReplyLeader, leader)}
	for _, c := range conns {
		if c.front == front && c.greeted.Load() && c.ended.Err() == nil && c.admit(f) {
			_, err := c.client.Write(f.bytes)
			delivered = delivered || err == nil
		}
	}
	return delivered
}

// CloseFront makes a front refuse new connections.
func (p *Proxy) CloseFront(front int) { _ = p.listeners[front].Close() }

// Close refuses new connections, resets the others, and waits until the proxy has stopped.
func (p *Proxy) Close() {
	for front := range p.listeners {
		p.CloseFront(front)
	}
	p.close()
	p.running.Wait()
}

func (p *Proxy) accept(front int) {
	for {
		client, err := p.listeners[front].Accept()
		if err != nil {
			return
		}
		c := &conn{proxy: p, front: front}
		c.ended, c.cut = context.WithCancel(p.closed)
		p.mu.Lock()
		p.conns = append(p.conns, c)
		c.number = len(p.conns)
		p.mu.Unlock()
		p.running.Go(func() { c.serve(client) })
	}
}

// conn is a client's connection together with the one to its server.
type conn struct {
	proxy         *Proxy
	front, number int
	ended         context.Context
	cut           context.CancelFunc
	silent        atomic.Bool
	greeted       atomic.Bool // the client has answered the challenge
	client        net.Conn    // is set before greeted
}

func (c *conn) serve(client net.Conn) {
	c.resetAtEnd(client)
	if !c.admit(Frame{Kind: Connect, FromClient: true}) {
		_, _ = io.Copy(io.Discard, client)
		c.cut()
		return
	}
	server, err := new(net.Dialer).DialContext(c.ended, "tcp", c.proxy.config.Fronts[c.front].Server)
	if err != nil {
		c.cut()
		return
	}
	c.resetAtEnd(server)
	c.proxy.mu.Lock()
	if certificate := c.proxy.certificate; certificate != nil {
		client = tls.Server(client, &tls.Config{Certificates: []tls.Certificate{*certificate}})
	}
	c.proxy.mu.Unlock()
	c.client = client

	var frames codec = &wire2{proxy: c.proxy}
	if c.proxy.config.HTTP {
		frames = newHTTPCalls()
	}
	var pumps sync.WaitGroup
	pumps.Go(func() { c.pump(client, server, frames.readRequest, true) })
	pumps.Go(func() { c.pump(server, client, frames.readReply, false) })
	pumps.Wait()
	c.cut()
}

func (c *conn) resetAtEnd(socket net.Conn) {
	context.AfterFunc(c.ended, func() {
		_ = socket.(*net.TCPConn).SetLinger(0)
		_ = socket.Close()
	})
}

// pump carries the frames of one direction until its sender has closed.
func (c *conn) pump(from, to net.Conn, read func(*bufio.Reader) (Frame, error), fromClient bool) {
	for in := bufio.NewReader(from); ; {
		f, err := read(in)
		switch {
		case err == nil:
			if f.FromClient = fromClient; c.admit(f) {
				_, _ = to.Write(f.bytes) // if that end is gone, the other pump finds out
			}
			continue
		case c.silent.Load():
		case errors.Is(err, io.EOF):
			// A reset could overtake the last frame, which may say why the server has closed.
			_ = to.(interface{ CloseWrite() error }).CloseWrite()
		default:
			c.cut()
		}
		return
	}
}

// admit applies the rule to a frame, and reports whether to deliver it now.
func (c *conn) admit(f Frame) bool {
	action := c.decide(f)
	if action.Delay > 0 {
		select {
		case <-time.After(action.Delay):
		case <-c.ended.Done():
		}
	}
	if action.Until != nil {
		select {
		case <-action.Until:
		case <-c.ended.Done():
		}
	}
	switch action.Fate {
	case Silence:
		c.silent.Store(true)
	case Cut:
		c.cut()
	}
	return action.Fate == Pass && c.ended.Err() == nil
}

func (c *conn) decide(f Frame) (action Action) {
	p := c.proxy
	p.mu.Lock()
	defer p.mu.Unlock()
	f.Front, f.Conn, f.At = c.front, c.number, time.Now()
	if f.Kind == Digest {
		c.greeted.Store(true)
	} else if f.Kind == Granted {
		p.granted[f.Token] = true
	} else if (f.Kind == Release || f.Kind == NotHeld) && f.Token != 0 && !p.granted[f.Token] {
		f.Kind = Probe
	}
	switch {
	case c.silent.Load() || c.ended.Err() != nil:
		action.Fate = Silence
	case p.rule != nil:
		action = p.rule(f)
	}
	p.config.Observe(f, action)
	return action
}
