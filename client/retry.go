package client

import (
	"context"
	"math"
	"math/rand/v2"
	"time"

	"ticketing/internal/caller"
	"ticketing/internal/sleep"
	"ticketing/proto"
)

// ask is do for a public method that sends just one request. Close cancels it and waits for it.
func (p *pool) ask(ctx context.Context, r request) (answer, error) {
	ctx, end, err := p.client.beginCall(ctx)
	if err != nil {
		return answer{}, err
	}
	defer end()
	return p.do(ctx, &r)
}

// do sends r until a server decides it. When a connection ends, r goes out again on
// the next one, for the rest of its wait plus retryTime.
func (p *pool) do(ctx context.Context, r *request) (got answer, err error) {
	if err := p.features.check(r); err != nil {
		return got, err
	}
	r.caller = caller.From(ctx)
	failed, err := retry(ctx, p.waitLeft(r)+retryTime, func(ctx context.Context) error {
		cn, err := p.connectionFor(ctx, r)
		if err == nil {
			got, err = p.try(ctx, cn, r)
		}
		return err
	})
	got.unknown = failed.unknown
	return got, err
}

// retry calls try until it succeeds, cannot succeed, or limit has passed. It also
// returns what went wrong on the way.
func retry(ctx context.Context, limit time.Duration, try func(context.Context) error) (failures, error) {
	limited, cancel := context.WithTimeout(ctx, limit)
	defer cancel()
	var failed failures
	for {
		err := try(limited)
		if err == nil {
			return failed, nil
		}
		failed.add(err, limited.Err())
		switch {
		case context.Cause(ctx) == errClosing:
			return failed, failed.qualify(ErrClosed)
		case ctx.Err() != nil:
			return failed, failed.because(ctx.Err())
		case final(err):
			return failed, failed.qualify(err)
		case limited.Err() != nil:
			return failed, failed.because(ErrUnavailable)
		}
	}
}

// connectionFor returns a connection to the presumed leader that can carry r.
func (p *pool) connectionFor(ctx context.Context, r *request) (*conn, error) {
	maxBackoff := backoffMax
	if r.op == proto.OpKeep {
		maxBackoff = renewalRetry(r.lease)
	}
	cn, err := p.connection(ctx, nil, maxBackoff)
	if err != nil || cn.features == p.features {
		return cn, err
	}
	if r.tries == 0 && cn.features.check(r) == nil {
		p.checkForUpgrade(cn.node)
		return cn, nil
	}
	// r needs extended requests, which this connection's handshake did not offer. It is too
	// early for ErrUnsupported: the handshake may predate an upgrade, or come from a member that
	// lags behind. So find the leader with a probe, which only it answers, and dial it anew.
	if _, err := p.try(ctx, cn, new(probe(r.keys))); err != nil {
		return nil, err
	}
	if cn, err = p.connection(ctx, cn, maxBackoff); err != nil {
		sleep.For(ctx, maxBackoff) // the pool does not back off from a server that it is connected to
		return nil, err
	}
	return cn, cn.features.check(r)
}

// try sends r once and waits for the answer.
//
// All tries of an extended acquire have the same id, so their answers look alike. But such a
// try fails only if its connection or ctx has ended. The next one therefore uses another
// connection, and a late answer to this one cannot be mistaken for the answer to that.
func (p *pool) try(ctx context.Context, cn *conn, r *request) (answer, error) {
	if r.op == proto.OpAcquire && ctx.Err() != nil {
		return answer{}, ctx.Err()
	}
	cl := p.send(ctx, cn, r)
	overdue := time.NewTimer(r.wait + answerTimeOf(r))
	defer overdue.Stop()
	for probes := freshnessTicker(cn, r); ; {
		select {
		case <-cl.done:
			return cl.answer, cl.err
		case <-probes:
			cn.abandon(cn.send(probe(r.keys)))
		case <-overdue.C:
			if grace := answerTime - answerTimeOf(r); grace > 0 {
				cn.suspectServer(cl, grace)
				return answer{}, abortedError{cause: errSilent, unknown: true}
			}
			cn.end(errSilent) // fails cl, which the next turn of the loop returns
		case <-ctx.Done():
			p.cancel(cn, cl, r)
			return answer{}, abortedError{cause: ctx.Err(), unknown: r.op != proto.OpAcquire && !r.probe}
		}
	}
}

// send queues the next try of r on cn.
func (p *pool) send(ctx context.Context, cn *conn, r *request) *call {
	r.wait = p.nextWait(ctx, r, cn.features)
	if !cn.repeatable(r) {
		return cn.send(*r)
	}
	if r.tries == math.MaxUint16 { // the number would wrap around, so begin again with a new id
		p.withdraw(r, cn)
	}
	if r.tries == 0 {
		// Whoever knows the id can withdraw the acquire or take over its grant. So it must
		// differ from that of an earlier plain try, which servers show in their listings.
		r.id = rand.Uint64()
	}
	cl := cn.send(*r)
	if cl.number > 0 { // it was queued, so the server may see it
		r.tries++
	}
	return cl
}

// answerTimeOf is how long the answer may take beyond the wait. The renewal of a
// short lease gets less, to leave time for a second try.
func answerTimeOf(r *request) time.Duration {
	if r.op == proto.OpKeep {
		return min(answerTime, max(r.lease/3, answerTimeMin))
	}
	return answerTime
}
