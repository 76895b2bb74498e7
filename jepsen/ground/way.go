package ground

import (
	"context"
	"net"
	"sync"
	"sync/atomic"
	"time"

	"ticketing/test/cluster"
)

// way holds the faults of the traffic from one node to another, through proxies.
type way struct {
	cut   atomic.Bool
	delay atomic.Int64 // a time.Duration
	conns sync.Map     // the set of *relay that the sender has dialled

	delayed, discarded, reset atomic.Int64 // see Disturbed
}

// relay is one connection through a proxy.
type relay struct {
	in, out *net.TCPConn
	silent  atomic.Bool
}

// pass waits until the way is not cut. It fails once ctx is done.
func (w *way) pass(ctx context.Context) bool {
	return ctx.Err() == nil && cluster.Poll(ctx, func() bool { return !w.cut.Load() }) == nil
}

func (p *proxies) Cut(from, to int) error {
	p.ways[[2]int{from, to}].cut.Store(true)
	return nil
}

func (p *proxies) Mend(from, to int) error {
	p.ways[[2]int{from, to}].cut.Store(false)
	return nil
}

func (p *proxies) Delay(from, to int, d time.Duration) error {
	p.ways[[2]int{from, to}].delay.Store(int64(d))
	return nil
}

func (p *proxies) Reset(from, to int) error {
	w := p.ways[[2]int{from, to}]
	for r := range w.conns.Range {
		abort(r.(*relay).in)
		abort(r.(*relay).out)
		w.reset.Add(1)
	}
	return nil
}

func (p *proxies) Silence(from, to int) error {
	for r := range p.ways[[2]int{from, to}].conns.Range {
		r.(*relay).silent.Store(true)
	}
	return nil
}

func (p *proxies) Disturbed() (delayed, discarded, reset int64) {
	for _, w := range p.ways {
		delayed += w.delayed.Load()
		discarded += w.discarded.Load()
		reset += w.reset.Load()
	}
	return delayed, discarded, reset
}
