// Package external connects a run to what its user brings: a cluster that is already
// running, a script that injects faults, and a program that acts as a workload.
//
// It is not part of the Go API.
package external

import (
	"context"
	"errors"
	"fmt"
	"net"
	"net/http"
	"slices"
	"strconv"
	"strings"
	"time"

	"ticketing/internal/api"
	"ticketing/jepsen"
	"ticketing/test/cluster"
)

const (
	attachTimeout = time.Minute     // for the checks of Attach, and to find a leader
	probeTimeout  = 2 * time.Second // before Leader gives up on a node, which may be paused
)

// Member holds the addresses of a running node. Wire3 may be empty.
type Member struct{ HTTP, Wire3, client string }

// ParseMembers parses N=HTTP[/WIRE3],... and returns the members in order.
func ParseMembers(list string) ([]Member, error) {
	items := strings.Split(list, ",")
	if len(items) != 3 && len(items) != 5 {
		return nil, errors.New("name all three or five members")
	}
	members := make([]Member, len(items))
	for _, item := range items {
		number, addrs, _ := strings.Cut(item, "=")
		n, _ := strconv.Atoi(number)
		web, wire3, both := strings.Cut(addrs, "/")
		switch {
		case !isAddress(web) || both && !isAddress(wire3):
			return nil, fmt.Errorf("%q is not N=HOST:PORT or N=HOST:PORT/HOST:PORT", item)
		case n < 1 || n > len(members) || members[n-1].HTTP != "":
			return nil, fmt.Errorf("%q: use each number from 1 to %d once", item, len(members))
		case both != strings.Contains(items[0], "/"):
			return nil, errors.New("give a wire 3 address for all members or for none")
		}
		members[n-1] = Member{HTTP: web, Wire3: wire3}
	}
	return members, nil
}

func isAddress(text string) bool {
	host, port, err := net.SplitHostPort(text)
	return err == nil && host != "" && port != ""
}

// Cluster is one that somebody else runs. It is only observed and sent lock requests.
type Cluster struct {
	jepsen.Cluster // nil: only faults that require jepsen.NeedNodes call the other methods
	members        []Member
	admin          api.HTTPClient
}

// Attach checks that the members form one whole cluster that accepts secret from clients.
func Attach(ctx context.Context, members []Member, secret, adminSecret []byte) (*Cluster, error) {
	ctx, cancel := context.WithTimeout(ctx, attachTimeout)
	defer cancel()
	c := &Cluster{members: slices.Clone(members), admin: api.HTTPClient{Do: direct.Do, Secret: string(adminSecret)}}
	var fingerprint string
	for n := 1; n <= c.Size(); n++ {
		s, err := c.Status(ctx, n)
		if n == 1 {
			fingerprint = s.Fingerprint
		}
		self := slices.IndexFunc(s.Members, func(m api.Member) bool { return m.Node == n })
		switch {
		case err != nil:
		case s.Node != n || self < 0 || len(s.Members) != c.Size():
			err = fmt.Errorf("it is node %d of %d", s.Node, len(s.Members))
		case s.Fingerprint != fingerprint:
			err = errors.New("it is not in the same cluster as node 1")
		default:
			c.members[n-1].client = s.Members[self].Client
			err = c.probe(ctx, n, secret, fingerprint)
		}
		if err != nil {
			return nil, fmt.Errorf("attach to node %d with the HTTP address %s: %w", n, members[n-1].HTTP, err)
		}
	}
	return c, nil
}

// Status returns a node's /status.
func (c *Cluster) Status(ctx context.Context, n int) (s api.Status, err error) {
	err = c.admin.GetJSON(ctx, "http://"+c.members[n-1].HTTP+"/status", &s)
	return s, err
}

// direct uses no proxy, and keeps no connection that a fault could leave dead.
var direct = http.Client{Timeout: attachTimeout, Transport: &http.Transport{DisableKeepAlives: true}}

// Leader waits until a node is the leader and ready.
func (c *Cluster) Leader(ctx context.Context) (n int, err error) {
	ctx, cancel := context.WithTimeout(ctx, attachTimeout)
	defer cancel()
	err = cluster.Poll(ctx, func() bool {
		ctx, cancel := context.WithTimeout(ctx, probeTimeout)
		defer cancel()
		n = n%c.Size() + 1
		s, err := c.Status(ctx, n)
		return err == nil && s.Role == "leader" && s.Ready
	})
	if err != nil {
		return 0, fmt.Errorf("no leader: %w", err)
	}
	return n, nil
}

// Size is the number of nodes.
func (c *Cluster) Size() int { return len(c.members) }

// Addr is the client address that a node advertises.
func (c *Cluster) Addr(n int) string { return c.members[n-1].client }

// Dial connects to Addr.
func (c *Cluster) Dial(ctx context.Context, n int) (net.Conn, error) {
	return new(net.Dialer).DialContext(ctx, "tcp", c.Addr(n))
}

// DialWire3 connects to a node's address for wire 3.
func (c *Cluster) DialWire3(ctx context.Context, n int) (net.Conn, error) {
	return new(net.Dialer).DialContext(ctx, "tcp", c.members[n-1].Wire3)
}

// Running is always true: an exit can't be told from a network fault.
func (c *Cluster) Running(int) bool { return true }

// Log is empty.
func (c *Cluster) Log(int) string { return "" }

// Sync does nothing, because the nodes' disks are elsewhere.
func (c *Cluster) Sync() error { return nil }
