package client

import (
	"context"
	"crypto/tls"
	"errors"
	"fmt"
	"net"
	"slices"
	"strings"
	"time"

	"ticketing/client/dial"
)

// reach connects to some server. It gives up early only if every address is
// misconfigured: one that is merely down may come back.
func (c *Client) reach(ctx context.Context) error {
	limit := time.Duration(patience)
	if _, ok := ctx.Deadline(); ok {
		limit = forever
	}
	_, err := c.persist(ctx, limit, func(ctx context.Context) error {
		_, err := c.connection(ctx)
		if err != nil && c.allMisconfigured() {
			return hopelessError{fmt.Errorf("%w: %w", ErrUnavailable, err)}
		}
		return err
	})
	return err
}

// hopelessError ends the retries.
type hopelessError struct{ error }

func (e hopelessError) Unwrap() error { return e.error }

func (c *Client) allMisconfigured() bool {
	c.mu.Lock()
	defer c.mu.Unlock()
	return !slices.ContainsFunc(c.addrs, func(addr string) bool { return !c.node(addr).misconfigured })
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

// openAny connects to one of the IP addresses of addr.
func (c *Client) openAny(ctx context.Context, addr string) (wire, error) {
	endpoints, err := dial.Resolve(ctx, c.lookup, addr)
	if err != nil {
		return nil, err
	}
	endpoints = c.rotate(addr, endpoints)
	nc, endpoint, err := dial.First(ctx, endpoints,
		func(ctx context.Context, endpoint string) (wire, error) { return c.open(ctx, addr, endpoint) },
		func(nc wire) { _ = nc.Close() })
	if each, failed := errors.AsType[dial.Errors](err); failed {
		return nil, decisive(endpoints, each)
	}
	c.mu.Lock()
	defer c.mu.Unlock()
	c.node(addr).endpoint = endpoint
	return nc, nil
}

// decisive keeps only the errors of one IP version if all its endpoints are
// misconfigured. Those of the other are normally the same machines: a server at
// "localhost" is not going to appear at ::1 with a better certificate.
func decisive(endpoints []string, each dial.Errors) dial.Errors {
	byVersion := map[bool]dial.Errors{}
	for i, endpoint := range endpoints {
		ipv6 := strings.HasPrefix(endpoint, "[")
		byVersion[ipv6] = append(byVersion[ipv6], each[i])
	}
	for _, errs := range byVersion {
		if misconfigured(errs) {
			return errs
		}
	}
	return each
}

// rotate starts with the endpoint used last, or after a failure with the next one.
// So a name that stands for all members of a cluster leads to the leader.
func (c *Client) rotate(addr string, endpoints []string) []string {
	c.mu.Lock()
	defer c.mu.Unlock()
	n := c.node(addr)
	first := slices.Index(endpoints, n.endpoint)
	if first < 0 || n.failures > 0 {
		first++
	}
	return slices.Concat(endpoints[first:], endpoints[:first])
}
