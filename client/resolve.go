package client

import (
	"context"
	"fmt"
	"time"

	"ticketing/internal/dial"
)

// lookup is a search for the IP addresses of a node. It belongs to no dial: one that takes
// longer than a dial may wait still serves the next.
type lookup struct {
	done chan struct{} // closed when err and the node's endpoints are set
	err  error
}

// resolve returns the endpoints (ip:port) of addr. If the name server is slow or fails, they are
// those of the last lookup that worked, so that its trouble costs no lock.
func (p *pool) resolve(ctx context.Context, addr string) ([]string, error) {
	p.mu.Lock()
	n := p.nodes[addr]
	// The first redirect should not have to wait for a second slow lookup.
	p.resolving.Do(func() {
		for _, other := range p.nodes {
			p.startLookup(other)
		}
	})
	l, patience := p.startLookup(n), dialTimeout
	if n.endpoints != nil {
		patience = lookupPatience
	}
	p.mu.Unlock()
	err := fmt.Errorf("the name lookup for %s has not finished", n.addr)
	select {
	case <-l.done:
		err = l.err
	case <-time.After(patience):
	case <-ctx.Done():
	}
	p.mu.Lock()
	defer p.mu.Unlock()
	if n.endpoints == nil {
		return nil, err
	}
	return n.endpoints, nil
}

// memberEndpoints returns the endpoints of an address that a server has named. There are none if
// the lookup fails or takes longer than patience: clients need not be able to look up such names.
func (p *pool) memberEndpoints(ctx context.Context, addr string, patience time.Duration) []string {
	ctx, cancel := context.WithTimeout(ctx, patience)
	defer cancel()
	endpoints, _ := dial.Resolve(ctx, p.client.lookup, addr)
	return endpoints
}

// startLookup returns the running lookup, or starts one. The caller holds mu.
func (p *pool) startLookup(n *node) *lookup {
	if n.lookup != nil {
		return n.lookup
	}
	c, l := p.client, &lookup{done: make(chan struct{})}
	n.lookup = l
	c.workers.Go(func() {
		ctx, cancel := context.WithTimeout(c.online, lookupTimeout)
		defer cancel()
		endpoints, err := dial.Resolve(ctx, c.lookup, n.addr)
		if ctx.Err() != nil { // the context is not a caller's, and should not look like it
			err = fmt.Errorf("the name lookup for %s took more than %v", n.addr, lookupTimeout)
		}
		p.mu.Lock()
		defer p.mu.Unlock()
		if n.lookup, l.err = nil, err; err == nil {
			n.endpoints = endpoints
			signal(p.serversChanged)
		} else if n.endpoints != nil && c.online.Err() == nil {
			c.log.trouble("name lookup failed; using the last addresses", n.addr, err)
		}
		close(l.done)
	})
	return l
}
