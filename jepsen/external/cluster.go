package external

import (
	"context"
	"crypto/tls"
	"fmt"
	"net"
	"net/url"
	"time"

	"ticketing/internal/api"
	"ticketing/jepsen"
	"ticketing/test/kit/cluster"
)

// Cluster is one that somebody else runs. It is only observed and sent lock requests.
type Cluster struct {
	jepsen.Cluster // nil: only faults that require jepsen.NeedNodes call the other methods

	Secret    []byte        // the client secret
	KeyPrefix string        // below which that secret may lock, and no earlier run has
	HasQuota  bool          // that secret has one, so "busy" is a right answer
	MaxLease  time.Duration // the lowest --max-lease of the members, or 0 if they have none
	InMemory  bool

	nodes []node
	admin api.HTTPClient
	tls   *tls.Config // for locks; nil: no TLS
}

// node has the addresses of a member.
type node struct {
	http   url.URL
	client string
	wire3  string
	peer   string
}

// Status returns a node's /status.
func (c *Cluster) Status(ctx context.Context, n int) (s api.Status, err error) {
	err = c.admin.GetJSON(ctx, c.nodes[n-1].http.String()+"/status", &s)
	return s, err
}

// Leader waits until a node is the leader and ready.
func (c *Cluster) Leader(ctx context.Context) (int, error) {
	s, err := c.leaderStatus(ctx)
	return s.Node, err
}

func (c *Cluster) leaderStatus(ctx context.Context) (s api.Status, err error) {
	ctx, cancel := context.WithTimeout(ctx, attachTimeout)
	defer cancel()
	n := 0
	err = cluster.Poll(ctx, func() bool {
		ctx, cancel := context.WithTimeout(ctx, probeTimeout)
		defer cancel()
		n = n%c.Size() + 1
		s, err = c.Status(ctx, n)
		return err == nil && s.Role == "leader" && s.Ready
	})
	if err != nil {
		return api.Status{}, fmt.Errorf("no leader: %w", err)
	}
	return s, nil
}

// Size is the number of nodes.
func (c *Cluster) Size() int { return len(c.nodes) }

// Addr is the client address that a node advertises.
func (c *Cluster) Addr(n int) string { return c.nodes[n-1].client }

// PeerAddr is where the other members connect to a node.
func (c *Cluster) PeerAddr(n int) string { return c.nodes[n-1].peer }

// UsesTLS reports whether the connections for locks do.
func (c *Cluster) UsesTLS() bool { return c.tls != nil }

// Dial connects to Addr.
func (c *Cluster) Dial(ctx context.Context, n int) (net.Conn, error) { return c.dial(ctx, c.Addr(n)) }

// DialWire3 connects to a node's address for wire 3.
func (c *Cluster) DialWire3(ctx context.Context, n int) (net.Conn, error) {
	return c.dial(ctx, c.nodes[n-1].wire3)
}

func (c *Cluster) dial(ctx context.Context, addr string) (net.Conn, error) {
	if c.tls == nil {
		return new(net.Dialer).DialContext(ctx, "tcp", addr)
	}
	conn, err := (&tls.Dialer{Config: c.tls}).DialContext(ctx, "tcp", addr)
	if err != nil {
		return nil, err
	}
	secure := conn.(*tls.Conn)
	return resettableTLS{secure, secure.NetConn().(*net.TCPConn)}, nil
}

// resettableTLS is a TLS connection that the fault "client" can reset.
type resettableTLS struct {
	net.Conn
	tcp *net.TCPConn
}

// SetLinger is that of the TCP connection.
func (c resettableTLS) SetLinger(seconds int) error { return c.tcp.SetLinger(seconds) }

// Close sends no closing alert. That would announce a reset, and could block on a paused node.
func (c resettableTLS) Close() error { return c.tcp.Close() }

// Running is always true: an exit can't be told from a network fault.
func (c *Cluster) Running(int) bool { return true }

// Log is empty.
func (c *Cluster) Log(int) string { return "" }

// Sync does nothing, because the nodes' disks are elsewhere.
func (c *Cluster) Sync() error { return nil }
