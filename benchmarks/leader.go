package benchmarks

import (
	"cmp"
	"context"
	"crypto/tls"
	"errors"
	"fmt"
	"io"
	"math/rand/v2"
	"net"
	"strings"
	"syscall"

	"ticketing/client"
	"ticketing/internal/dial"
	"ticketing/test/kit/cluster"
)

// leaderChecker is a driver for servers that can form a cluster.
type leaderChecker interface {
	// checkLeader returns nil if a new connection is to the leader.
	checkLeader(nc net.Conn, c *conn) error
}

// leaderChecker returns nil if the only address is to get the load, whatever it is.
func (c *Config) leaderChecker() leaderChecker {
	if c.Target == "redis" && len(c.Addrs) == 1 {
		return nil
	}
	checker, _ := c.driver().(leaderChecker)
	return checker
}

// movedError is a redirect to the leader at this address. The requests that it leaves unanswered have had no effect.
type movedError string

func (e movedError) Error() string { return "the leader changed to " + string(e) }

// Leader waits until the cluster at addrs has a leader, and returns its address.
func Leader(target string, addrs []string) (string, error) {
	leader, err := (&Config{Target: target, Addrs: addrs}).findLeader(context.Background())
	return leader.String(), err
}

func (c *Config) findLeader(ctx context.Context) (leader Endpoint, err error) {
	checker := c.leaderChecker()
	if checker == nil {
		return Endpoint{addr: c.Addrs[0]}, nil
	}
	ctx, cancel := context.WithTimeout(ctx, leaderTimeout)
	defer cancel()
	var addr string
	var leadersFailure error // the next follower's redirect must not replace it
	next := 0
	ended := cluster.Poll(ctx, func() bool {
		moved, redirected := errors.AsType[movedError](err)
		if redirected {
			addr = string(moved)
		} else {
			addr, next = c.Addrs[next%len(c.Addrs)], next+1
		}
		leader, err = c.leaderAt(addr, checker)
		isLeader := redirected || errors.Is(err, errFewReplicas)
		if isLeader && err != nil && !errors.As(err, new(movedError)) {
			leadersFailure = fmt.Errorf("could not use the leader: %s: %w", addr, err)
		}
		return err == nil || credentialsHint(err) != ""
	})
	switch {
	case ended != nil && leadersFailure != nil:
		return Endpoint{}, leadersFailure
	case ended != nil:
		return Endpoint{}, fmt.Errorf("found no leader: %s: %w; %s", addr, err, cmp.Or(c.tlsHint(err), "check --addr and --tls"))
	case err != nil:
		return Endpoint{}, fmt.Errorf("%s: %w; %s", addr, err, credentialsHint(err))
	}
	return leader, nil
}

// leaderAt asks every IP address of addr, which may be one name for all members.
func (c *Config) leaderAt(addr string, checker leaderChecker) (Endpoint, error) {
	ctx, cancel := context.WithTimeout(context.Background(), openTimeout)
	defer cancel()
	ips, err := dial.Resolve(ctx, net.DefaultResolver.LookupHost, addr)
	if err != nil {
		return Endpoint{}, err
	}
	leader, _, err := dial.First(context.Background(), ips, func(ctx context.Context, ip string) (Endpoint, error) {
		return Endpoint{addr, ip}, c.probe(ctx, Endpoint{addr, ip}, checker.checkLeader)
	}, nil)
	return leader, err
}

// credentialsHint says what to do about an error that no retry will cure, or is empty.
func credentialsHint(err error) string {
	switch {
	case errors.Is(err, client.ErrAuth):
		return "give the server's secret in --secrets-dir or with --auth-token-file, or none if it has none"
	case errors.As(err, new(*tls.CertificateVerificationError)):
		return "give the CA certificate that signed it in --secrets-dir or with --tls-ca"
	case errors.As(err, new(tls.RecordHeaderError)):
		return "--tls needs the server's TLS port in --addr"
	case errors.Is(err, errRedisPassword):
		return "give the password of Redis with --auth-token-file"
	case err != nil && strings.Contains(err.Error(), "tls: certificate required"): // crypto/tls does not export its alerts
		return "give a certificate that the server trusts with --tls-cert and --tls-key"
	}
	return ""
}

// tlsHint is empty unless err is how a server that expects TLS ends a handshake without it.
func (c *Config) tlsHint(err error) string {
	hungUp := errors.Is(err, io.EOF) || errors.Is(err, syscall.EPIPE) || errors.Is(err, syscall.ECONNRESET)
	if c.TLS == nil && hungUp {
		return "the server hung up, so it may expect TLS: give --tls and --tls-ca"
	}
	return ""
}

// probe calls ask with a new blocking connection that has one slot with a unique key.
func (c *Config) probe(ctx context.Context, at Endpoint, ask func(net.Conn, *conn) error) error {
	nc, err := c.dial(ctx, at)
	if err != nil {
		return err
	}
	defer nc.Close()
	defer context.AfterFunc(ctx, func() { nc.Close() })()
	return ask(nc.stream, c.loneConn())
}

// loneConn is not connected yet, and shares nothing with the workers of a run.
func (c *Config) loneConn() *conn {
	w := &worker{cfg: *c, driver: c.driver()}
	w.cfg.Reconnect = false // so that news of another leader is an error
	w.random = rand.NewPCG(rand.Uint64(), 0)
	cn := newConn(w, 1)
	cn.pairs[0].name(rand.Uint64() | uniqueKeys)
	return cn
}
