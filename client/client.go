package client

import (
	"context"
	"crypto/tls"
	"net"
	"slices"
	"sync"
	"time"

	"ticketing/internal/dial"
)

// Client acquires and releases locks. Create one with Dial. It is safe for
// concurrent use.
type Client struct {
	config
	main *pool // for all requests but those for key sets
	sets *pool // for key sets; the same as main, unless WithWire3 was given

	// Close waits for three kinds of work, in this order, because each starts or needs the next.
	calls    sync.WaitGroup // of public methods; cancelled by the end of open
	cleanups sync.WaitGroup // releases and withdrawals for cancelled calls
	workers  sync.WaitGroup // dials and connections; cancelled by the end of online

	// mu keeps beginCall from adding to calls after Close has begun to wait for them.
	mu sync.Mutex
	// open ends when Close is called, and online when the cleanups no longer need connections.
	open, online       context.Context
	endOpen, endOnline context.CancelFunc
	closing            sync.Once
}

// config is fixed once the options have been applied.
type config struct {
	secret     []byte
	tls        *tls.Config // nil: plain TCP
	wire3      *wire3Option
	httpAddrs  []string
	httpSecret string
	now        func() time.Duration
	lookup     dial.Lookup
	dialer     func(ctx context.Context, addr string) (net.Conn, error)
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
		c.tls = cfg.Clone()
		if c.tls == nil {
			c.tls = &tls.Config{}
		}
	}
}

// WithDialer replaces name resolution and TCP, for example with a tunnel. dialer
// gets the addresses as they were given to Dial, and must return when its context
// is done. Its connections must support deadlines. Their methods CloseWrite and
// SetLinger, as on net.TCPConn, are used if they exist.
func WithDialer(dialer func(ctx context.Context, addr string) (net.Conn, error)) Option {
	return func(c *Client) {
		c.dialer = dialer
		c.lookup = func(_ context.Context, host string) ([]string, error) { return []string{host}, nil }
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
	c, err := New(addrs, options...)
	if err != nil {
		return nil, err
	}
	if err := c.main.reach(ctx); err != nil {
		c.Close()
		return nil, err
	}
	return c, nil
}

// New is like Dial, but does not connect until the first request. It suits programs
// that must start while the servers are down. Its only error is ErrArgument.
func New(addrs []string, options ...Option) (c *Client, err error) {
	c = &Client{config: config{now: now, lookup: net.DefaultResolver.LookupHost, dialer: dialTCP}}
	for _, option := range options {
		option(c)
	}
	c.main, err = newPool(c, addrs, negotiateWire2, &extendedFeatures)
	c.sets = c.main
	if err == nil && c.wire3 != nil {
		c.sets, err = c.wire3.newPool(c)
	}
	if err != nil {
		return nil, err
	}
	c.open, c.endOpen = context.WithCancel(context.Background())
	c.online, c.endOnline = context.WithCancel(context.Background())
	return c, nil
}

// Close closes all connections. Pending requests fail with ErrClosed and leave
// their queues. Held locks are not released; they expire with their leases. Grants
// that never reached a caller are released, which can take a few seconds if the
// servers do not answer.
func (c *Client) Close() {
	c.closing.Do(func() {
		c.mu.Lock()
		c.endOpen()
		c.mu.Unlock()
		c.calls.Wait()
		for _, cn := range append(c.main.openConns(), c.sets.openConns()...) {
			if cn.drain() {
				c.cleanups.Go(func() { <-cn.ended })
			}
		}
		c.cleanups.Wait()
		c.endOnline()
		c.workers.Wait()
	})
}

// beginCall registers a call. Close cancels the returned context, and waits for end.
func (c *Client) beginCall(ctx context.Context) (_ context.Context, end func(), err error) {
	c.mu.Lock()
	defer c.mu.Unlock()
	if c.open.Err() != nil {
		return nil, nil, ErrClosed
	}
	c.calls.Add(1)
	ctx, cancel := context.WithCancelCause(ctx)
	stop := context.AfterFunc(c.open, func() { cancel(errClosing) })
	return ctx, func() {
		stop()
		cancel(nil)
		c.calls.Done()
	}, nil
}
