package client

import (
	"context"
	"fmt"
	"slices"
	"time"
)

// This file keeps separate servers from passing for a cluster. Each of them would grant the same keys. Only a standalone
// server's greeting names a store, so the clients of a cluster pay nothing here.

// survey greets the other endpoints, once for each standalone server. The pool's mu guards it.
type survey struct {
	store   uint64
	endsAt  time.Duration // an endpoint that is silent must not hold up acquires for longer
	dialled []*endpoint
}

// separateServersError names a standalone server and another server.
type separateServersError struct{ standalone, other string }

func (e separateServersError) Error() string {
	return fmt.Sprintf("%s is a standalone server, and %s is another server, so both could grant the same key; "+
		"list only one of them, or make them one cluster (ticketd serve --cluster)", e.standalone, e.other)
}

func (separateServersError) Unwrap() error { return ErrUnavailable }

// meet records the greeting of e. The caller holds mu.
func (p *pool) meet(e *endpoint, store uint64) {
	if e.isMet && e.store != store {
		// Its server has been replaced. Another address of that server must not count as a second one.
		for _, other := range p.endpoints() {
			other.isMet = other.isMet && other.store != e.store
		}
	}
	e.isMet, e.store = true, store
	p.onlyStore.Store(0)
}

// checkAlone returns an error if the acquire r must not go to cn, because the Client's addresses lead to another server too.
func (p *pool) checkAlone(ctx context.Context, cn *conn, r *request) error {
	if store := cn.codec.store; store == 0 || store == p.onlyStore.Load() {
		return nil
	}
	r.readAt = 0
	for {
		p.mu.Lock()
		wait, err := p.advanceSurvey(cn)
		news := p.search.news
		p.mu.Unlock()
		if wait <= 0 {
			return err
		}
		select {
		case <-ctx.Done():
			return ctx.Err()
		case <-time.After(wait):
		case <-news.ready:
		}
	}
}

// advanceSurvey returns the verdict of checkAlone, or for how long to wait for news. The caller holds mu.
func (p *pool) advanceSurvey(cn *conn) (wait time.Duration, err error) {
	s, now := &p.survey, p.client.now()
	if s.store != cn.codec.store {
		*s = survey{store: cn.codec.store, endsAt: now + dialHeadStart}
		p.lookUp(now, forever) // only if SetAddresses has added one
	}
	isOpen := slices.ContainsFunc(p.servers, func(each *server) bool { return each.lookingUp && each.endpoints == nil })
	for _, e := range p.endpoints() {
		switch {
		case e.server == cn.endpoint.server && !e.isAnotherMachine(cn.endpoint):
		case e.isMet && e.store != s.store:
			return 0, hopelessError{separateServersError{cn.endpoint.address, e.address}}
		case !e.isMet:
			if len(e.dials) == 0 && !slices.Contains(s.dialled, e) {
				s.dialled = append(s.dialled, e)
				p.startDial(e)
			}
			isOpen = isOpen || len(e.dials) > 0
		}
	}
	if isOpen && now < s.endsAt {
		return s.endsAt - now, nil
	}
	p.onlyStore.Store(s.store)
	return 0, nil
}
