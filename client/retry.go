package client

import (
	"context"
	"time"

	"ticketing/proto"
)

// decided is what came of a request.
type decided struct {
	answer
	open bool // an earlier try may have taken effect
}

// exchange sends a request until a server decides it. What ends a connection is
// no decision: the same request goes out again on the next one, an acquire with
// what is left of its wait, until its patience is over. The server drops the
// earlier try when it sees that its connection has ended.
func (c *Client) exchange(ctx context.Context, r request, wait time.Duration) (decided, error) {
	began := c.now()
	var got decided
	failed, err := c.persist(ctx, wait+patience, func(limited context.Context) (err error) {
		if wait > 0 {
			longest := c.speech.maxWait()
			r.Wait = waitLeft(ctx, wait-(c.now()-began), longest)
		}
		got.answer, err = c.try(limited, r)
		return err
	})
	got.open = failed.open
	return got, err
}

// persist calls try until it succeeds, can't succeed, or the time is over, and
// returns what went wrong on the way.
func (c *Client) persist(ctx context.Context, limit time.Duration, try func(context.Context) error) (failures, error) {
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
		case ctx.Err() != nil:
			return failed, failed.because(ctx.Err())
		case final(err):
			return failed, openly(err, failed.open)
		case limited.Err() != nil:
			return failed, failed.because(ErrUnavailable)
		}
	}
}

// try sends a request once.
func (c *Client) try(ctx context.Context, r request) (answer, error) {
	cn, err := c.connection(ctx)
	if err != nil {
		return answer{}, err
	}
	if r.Op == proto.OpAcquire && ctx.Err() != nil {
		return answer{}, ctx.Err() // it would only have to be given back
	}
	cl := cn.send(r)
	silent := time.NewTimer(seconds(r.Wait) + patienceFor(&r))
	defer silent.Stop()
	prove, stop := provesOf(&r)
	defer stop()
	for {
		select {
		case <-cl.done:
			return cl.answer, cl.err
		case <-prove:
			cn.prove(&r)
		case <-silent.C:
			if left := answerTime - patienceFor(&r); left > 0 {
				cn.doubt(cl, left)
				return answer{}, abortedError{cause: errSilent, open: true}
			}
			cn.end(errSilent)
			<-cl.done
			return cl.answer, cl.err
		case <-ctx.Done():
			cn.abandon(cl)
			// A grant would be given back.
			return answer{}, abortedError{cause: ctx.Err(), open: r.Op != proto.OpAcquire}
		}
	}
}

// patienceFor is how long the answer may take beyond the wait. A keep of a
// short lease can't bide as long as others, or nothing is left for a second
// try.
func patienceFor(r *request) time.Duration {
	if r.Op == proto.OpKeep {
		return min(answerTime, seconds(r.Lease)/3)
	}
	return answerTime
}

// waitLeft rounds up, so that a server never gives up before the caller would.
// It never makes a wait into a single try. What the server should not do is to
// go on for much longer than ctx.
func waitLeft(ctx context.Context, left time.Duration, longest uint16) uint16 {
	if deadline, ok := ctx.Deadline(); ok {
		left = min(left, time.Until(deadline))
	}
	left = min(left, seconds(longest))
	return uint16(max(1, (left+time.Second-1)/time.Second))
}

func seconds(n uint16) time.Duration { return time.Duration(n) * time.Second }
