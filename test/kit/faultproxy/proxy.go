// Package faultproxy forwards TCP connections, and delays, silences or cuts them. It knows no
// protocol; the conformance suite has a proxy that acts on single frames.
package faultproxy

import (
	"context"
	"net"
	"sync"
	"testing"

	"ticketing/test/kit/require"
)

// Proxy leads from a port on loopback to one target, which need not exist yet. It is safe for concurrent use.
type Proxy struct {
	There, Back Link // to the target, and from it

	listener net.Listener
	running  sync.WaitGroup

	mu       sync.Mutex
	target   string // empty: nobody is there
	refusing bool
	open     context.Context // the connections accepted so far end with it
	drop     context.CancelFunc
}

// New starts a proxy that ends with the test.
func New(t testing.TB) *Proxy {
	t.Helper()
	p, err := Start()
	require.NoError(t, err)
	t.Cleanup(p.Close)
	return p
}

// Start starts a proxy for a program that is no test. The caller must call Close.
func Start() (*Proxy, error) {
	listener, err := net.Listen("tcp", "127.0.0.1:0")
	if err != nil {
		return nil, err
	}
	p := &Proxy{listener: listener}
	p.open, p.drop = context.WithCancel(context.Background())
	p.running.Go(func() {
		for in, err := listener.Accept(); err == nil; in, err = listener.Accept() {
			p.running.Go(func() { p.serve(in.(*net.TCPConn)) })
		}
	})
	return p, nil
}

// Close ends the proxy and its connections.
func (p *Proxy) Close() {
	_ = p.listener.Close()
	p.Refuse(true)
	p.running.Wait()
}

// Addr returns the address to dial.
func (p *Proxy) Addr() string { return p.listener.Addr().String() }

// SetTarget sends new connections to an address.
func (p *Proxy) SetTarget(address string) {
	p.mu.Lock()
	defer p.mu.Unlock()
	p.target = address
}

// Drop closes all connections. New ones may come.
func (p *Proxy) Drop() {
	p.mu.Lock()
	defer p.mu.Unlock()
	p.drop()
	p.open, p.drop = context.WithCancel(context.Background())
}

// Refuse closes all connections, and each new one at once, until it is called with false.
func (p *Proxy) Refuse(refusing bool) {
	p.mu.Lock()
	p.refusing = refusing
	p.mu.Unlock()
	if refusing {
		p.Drop()
	}
}

func (p *Proxy) serve(in *net.TCPConn) {
	defer in.Close()
	p.mu.Lock()
	ctx, target, refusing := p.open, p.target, p.refusing
	p.mu.Unlock()
	if refusing {
		return
	}
	out, err := new(net.Dialer).DialContext(ctx, "tcp", target)
	if err != nil {
		return
	}
	defer out.Close()
	Relay(ctx, &p.There, &p.Back, in, out.(*net.TCPConn), nil)
}
