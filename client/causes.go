package client

import (
	"crypto/tls"
	"errors"
	"fmt"
	"strings"
	"sync/atomic"
)

// This file completes the error of a request that no server has decided. By itself, that error has only the last
// failure. In a cluster this is often a follower's redirect, although the leader's failure is what the user must remove.

// explainTo adds to err all that the caller of r needs to find its cause.
func (p *pool) explainTo(r *request, err error) error {
	err = p.withCauses(err)
	failedToConnect := errors.Is(err, ErrUnavailable) || errors.Is(err, ErrProtocol)
	choseAddresses := r.caller == nil // the caller of the HTTP gateway did not
	if failedToConnect && choseAddresses && p.client.greetings.suggestHTTPPort() {
		return fmt.Errorf("%w (no address has ever greeted this client: is this the server's HTTP port, and not its port for locks?)", err)
	}
	return err
}

// withCauses adds to an ErrUnavailable each server's failure that it does not name yet. It cannot pick out the
// leader's, because the client may know that member by another address than the followers do.
func (p *pool) withCauses(err error) error {
	if !errors.Is(err, ErrUnavailable) {
		return err
	}
	p.mu.Lock()
	defer p.mu.Unlock()
	for _, s := range p.servers {
		if s.endpoints == nil {
			err = withCause(err, s.addr, s.lookupErr)
		}
		for _, e := range s.endpoints {
			err = withCause(err, e.address, e.ownFailure())
		}
	}
	return err
}

// ownFailure returns nil if e has not failed, or has only said that it does not lead. The caller holds the pool's mu.
func (e *endpoint) ownFailure() error {
	moved, redirected := e.trouble.(movedError)
	switch {
	case e.trouble != nil && e.trouble != ErrNoLeader && (!redirected || moved.relayRefusal != ""):
		return e.trouble
	case len(e.dials) > 0:
		return fmt.Errorf("could not connect to %s", e.server.addr) // as pool.unfinished begins, so it is not said twice
	}
	return nil
}

// withCause adds to err the text of the failure at addr, which may be nil. That failure has not ended the request,
// so the error must not match it. A caller would otherwise take the timeout of a dial for its own deadline.
func withCause(err error, addr string, failure error) error {
	if failure == nil || strings.Contains(err.Error(), failure.Error()) {
		return err
	}
	if strings.Contains(failure.Error(), addr) {
		return fmt.Errorf("%w (%v)", err, failure)
	}
	return fmt.Errorf("%w (%s: %v)", err, addr, failure)
}

// greetings finds out whether the Client may have been given a server's HTTP port. A port for locks speaks first,
// while an HTTP port accepts the connection and waits for a request.
type greetings struct {
	wasAccepted atomic.Bool // some address has accepted a connection
	wasGreeted  atomic.Bool // some address has spoken like a lock server
	// A failure of TLS has shown why no greeting came. That also goes for the other handshakes, which may still be
	// under way when a call fails.
	isExplained atomic.Bool
}

func (g *greetings) accepted() { g.wasAccepted.Store(true) }

func (g *greetings) greeted() { g.wasGreeted.Store(true) }

// tlsFailed notes whether err shows why no greeting came: the certificate is not trusted, or the port speaks neither
// TLS nor HTTP.
func (g *greetings) tlsFailed(err error) {
	_, untrusted := errors.AsType[*tls.CertificateVerificationError](err)
	plain, isPlain := errors.AsType[tls.RecordHeaderError](err)
	if untrusted || isPlain && string(plain.RecordHeader[:]) != "HTTP/" {
		g.isExplained.Store(true)
	}
}

func (g *greetings) suggestHTTPPort() bool {
	return g.wasAccepted.Load() && !g.wasGreeted.Load() && !g.isExplained.Load()
}
