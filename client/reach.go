package client

import (
	"context"
	"crypto/tls"
	"errors"
	"fmt"
	"net"
	"slices"
	"strings"

	"ticketing/internal/dial"
)

// reach connects to some server. It gives up early only if every address is
// misconfigured: one that is merely down may come back.
func (p *pool) reach(ctx context.Context) error {
	var r request
	if _, ok := ctx.Deadline(); ok {
		r.deadline = p.client.now() + forever
	}
	_, err := p.retry(ctx, &r, func() error {
		_, err := p.connectionFor(ctx, &r)
		if err != nil && p.allMisconfigured() {
			return hopelessError{fmt.Errorf("%w: %w", ErrUnavailable, err)}
		}
		return err
	})
	return err
}

// hopelessError ends the retries.
type hopelessError struct{ error }

func (e hopelessError) Unwrap() error { return e.error }

func (p *pool) allMisconfigured() bool {
	p.mu.Lock()
	defer p.mu.Unlock()
	return !slices.ContainsFunc(p.addrs, func(addr string) bool { return !p.nodes[addr].misconfigured })
}

// misconfigured reports whether a dial failed, at every IP address, for a reason
// that waiting does not remove: an untrusted certificate or an impossible port.
func misconfigured(err error) bool {
	each, ok := errors.AsType[dial.Errors](err)
	return ok && !slices.ContainsFunc(each, func(err error) bool {
		_, untrusted := errors.AsType[*tls.CertificateVerificationError](err)
		_, invalid := errors.AsType[*net.AddrError](err)
		return !untrusted && !invalid
	})
}

// openAny connects to one of the IP addresses of n.
func (p *pool) openAny(ctx context.Context, n *node, endpoints []string) (*conn, error) {
	endpoints = p.leaderFirst(ctx, n, p.rotate(n, endpoints))
	cn, _, err := dial.First(ctx, endpoints,
		func(ctx context.Context, endpoint string) (*conn, error) { return p.open(ctx, n, endpoint) },
		func(cn *conn) { _ = cn.nc.Close() })
	if each, failed := errors.AsType[dial.Errors](err); failed {
		return nil, decisive(endpoints, each)
	}
	return cn, nil
}

// decisive keeps only the errors of one IP version if all its endpoints are misconfigured,
// so that Dial gives up at once instead of waiting for those of the other version. They are
// normally the same machines: a server with a bad certificate at 127.0.0.1 is not going to
// appear at ::1 with a better one.
func decisive(endpoints []string, each dial.Errors) dial.Errors {
	byVersion := map[bool]dial.Errors{}
	for i, endpoint := range endpoints {
		ipv6 := isIPv6(endpoint)
		byVersion[ipv6] = append(byVersion[ipv6], each[i])
	}
	for _, errs := range byVersion {
		if misconfigured(errs) {
			return errs
		}
	}
	return each
}

func isIPv6(endpoint string) bool { return strings.HasPrefix(endpoint, "[") }

// rotate starts with the endpoint used last, or after a failure with the next one.
// So a name that stands for all members of a cluster leads to the leader.
func (p *pool) rotate(n *node, endpoints []string) []string {
	p.mu.Lock()
	defer p.mu.Unlock()
	first := slices.Index(endpoints, n.endpoint)
	if first < 0 || n.failures > 0 {
		first++
	}
	return slices.Concat(endpoints[first:], endpoints[:first])
}

// redirect returns the error for a redirect from cn. The leader is surely missing from a name only when
// all its machines have named it, since a leader does not name itself.
func (p *pool) redirect(cn *conn, leader string) movedError {
	if p.knows(leader) {
		return movedError{addr: leader, known: true}
	}
	p.mu.Lock()
	defer p.mu.Unlock()
	n, namedBy := cn.node, map[string]string{cn.endpoint: leader}
	moved := movedError{addr: leader}
	for _, other := range n.endpoints {
		if other != cn.endpoint {
			namedBy[other] = n.namedBy[other]
		}
		moved.mayBeListed = moved.mayBeListed || isIPv6(other) == isIPv6(cn.endpoint) && namedBy[other] != leader
	}
	n.namedBy = namedBy
	return moved
}

// leaderFirst moves to the front the endpoint of the leader that n has named, if n stands for that
// member too. So one name for all members finds the leader as fast as a list of them, and a server
// still cannot send the Client to an address that it was not given.
func (p *pool) leaderFirst(ctx context.Context, n *node, endpoints []string) []string {
	p.mu.Lock()
	named := n.named
	n.named = ""
	p.mu.Unlock()
	if named == "" || len(endpoints) == 1 {
		return endpoints
	}
	leader := p.memberEndpoints(ctx, named, lookupPatience) // without it, the endpoints are tried in turn
	i := slices.IndexFunc(endpoints, func(endpoint string) bool { return slices.Contains(leader, endpoint) })
	if i < 0 {
		return endpoints
	}
	return slices.Concat(endpoints[i:i+1], endpoints[:i], endpoints[i+1:])
}
