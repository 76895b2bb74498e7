package client

import (
	"context"
	"time"

	"ticketing/proto"
)

// cancel stops waiting for cl, the latest try of r. An acquire is undone, so that
// no key is held for nobody.
func (p *pool) cancel(cn *conn, cl *call, r *request) {
	switch {
	case cn.repeatable(r):
		p.withdraw(r, cn)
	case r.op == proto.OpAcquire: // this server cannot withdraw it, so release what it grants
		p.client.cleanups.Go(func() {
			p.client.await(context.Background(), cl, cl.sentAt+forever, false) // Close ends the connection
			if cl.answer.op == proto.ReplyAcquired {
				p.inBackground(request{op: proto.OpRelease, keys: cl.request.keys, id: cl.answer.token}, nil)
			}
		})
	}
	cn.abandon(cl)
}

// withdraw takes the acquire r out of its queues, or releases its grant, if it was sent as an
// extended request. If its latest try is unanswered, cn must be that try's connection. On any
// other the withdrawal could arrive first, and the try would then hold the key for nobody.
func (p *pool) withdraw(r *request, cn *conn) {
	if r.tries > 0 {
		p.inBackground(request{op: proto.OpWithdraw, keys: r.keys, id: r.id}, cn)
		r.tries = 0
	}
}

// releaseInBackground is inBackground for a caller that Close does not wait for.
func (p *pool) releaseInBackground(r request) {
	if p.client.beginCall() == nil {
		defer p.client.calls.Done()
		p.inBackground(r, nil)
	}
}

// inBackground sends a release or withdrawal that only Close waits for. If first
// is not nil, the first try is queued there before inBackground returns. If all
// tries fail, the key stays held until its lease expires.
func (p *pool) inBackground(r request, first *conn) {
	r.background = true
	var sent *call
	if first != nil {
		sent = first.send(r)
	}
	p.client.cleanups.Go(func() {
		ctx, cancel := context.WithCancel(context.Background())
		defer cancel()
		// Close waits for this goroutine, so it gets only lingerTime more once Close is called.
		defer context.AfterFunc(p.client.open, func() { time.AfterFunc(lingerTime, cancel) })()
		if sent == nil || !first.awaitOrDoubt(ctx, sent) {
			_, _ = p.do(ctx, &r)
		}
	})
}
