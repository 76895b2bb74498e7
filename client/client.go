package client

import (
	"context"
	"crypto/tls"
	"fmt"
	"net"
	"slices"
	"sync"
	"time"

	"ticketing/client/dial"
)

// Client acquires and releases locks. Create one with Dial. It is safe for
// concurrent use.
type Client struct {
	addrs  []string
	secret []byte
	tls    *tls.Config // nil: plain TCP
	speech speech
	wire3  *wire3Option
	sets   *Client // for sets of keys, on wire 3; nil: there is none
	// now, lookup and dialer are the real ones except in tests.
	now    func() time.Duration
	lookup dial.Lookup
	dialer func(ctx context.Context, addr string) (wire, error)

	life    context.Context // over as soon as Close is called
	endLife context.CancelFunc
	close   sync.Once
	workers sync.WaitGroup // all goroutines

	mu        sync.Mutex
	nodes     map[string]*node
	conns     map[*conn]struct{} // all that live, those that are retired too
	aim       string             // address of the server that is thought to lead
	unclaimed []grant            // for Close to give back
}

// wire is a connection of which one direction can be closed.
type wire interface {
	net.Conn
	CloseWrite() error
}

// Option configures how a Client connects.
type Option func(*Client)

// WithSecret sets the client secret. Without it, the Client can only use servers
// that require none.
func WithSecret(secret []byte) Option {
	return func(c *Client) { c.secret = slices.Clone(secret) }
}

// WithTLS makes the Client connect over TLS; its addresses must be those of TLS
// listeners. If cfg has no ServerName, each server's certificate must match the
// host in its address. A nil cfg selects the defaults of crypto/tls.
func WithTLS(cfg *tls.Config) Option {
	return func(c *Client) {
		if c.tls = cfg.Clone(); c.tls == nil {
			c.tls = &tls.Config{}
		}
	}
}

// Dial connects to a standalone server or to one member of a cluster.
//
// addrs are host:port pairs in any order. For a cluster, list all members exactly
// as they were given to ticketd init --member: a Client follows redirects only to
// addresses in this list.
//
// Dial tries the addresses in turn until ctx is done, or for a few seconds if ctx
// has no deadline, and then returns ErrUnavailable. It returns ErrArgument and
// ErrProtocol at once, and so ErrUnavailable if every address has an untrusted
// certificate or an invalid port. All IP addresses of a name are tried.
// A wrong secret is not detected until the first request.
func Dial(ctx context.Context, addrs []string, options ...Option) (*Client, error) {
	c, err := newClient(addrs, options...)
	if err != nil {
		return nil, err
	}
	if err := c.reach(ctx); err != nil {
		c.Close()
		return nil, err
	}
	return c, nil
}

func newClient(addrs []string, options ...Option) (*Client, error) {
	if len(addrs) == 0 {
		return nil, fmt.Errorf("%w: no server address", ErrArgument)
	}
	for _, addr := range addrs {
		if _, _, err := net.SplitHostPort(addr); err != nil {
			return nil, fmt.Errorf("%w: %w (expected host:port)", ErrArgument, err)
		}
	}
	c := &Client{
		addrs: slices.Clone(addrs), speech: wire2{}, now: now, lookup: net.DefaultResolver.LookupHost, dialer: dialTCP,
		nodes: map[string]*node{}, conns: map[*conn]struct{}{}, aim: addrs[0],
	}
	c.life, c.endLife = context.WithCancel(context.Background())
	for _, option := range options {
		option(c)
	}
	return c, c.finishSets()
}

// Close closes all connections. Pending requests fail with ErrClosed and leave
// their queues. Held locks are not released; they expire with their leases. Grants
// that never reached a caller are released, which can take a few seconds if the
// servers do not answer.
func (c *Client) Close() {
	if c.sets != nil {
		c.sets.Close()
	}
	c.close.Do(func() {
		c.mu.Lock()
		c.endLife()
		var conns []*conn
		for cn := range c.conns {
			conns = append(conns, cn)
		}
		c.mu.Unlock()
		for _, cn := range conns {
			cn.leave()
		}
		c.workers.Wait()
		c.handBack()
	})
}

// begin counts a call that Close has to wait for; the caller says
// workers.Done. It is false when the Client is closed.
func (c *Client) begin() bool {
	c.mu.Lock()
	defer c.mu.Unlock()
	if c.life.Err() != nil {
		return false
	}
	c.workers.Add(1)
	return true
}
