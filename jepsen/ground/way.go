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
	conns sync.Map     // the connections that the sender has dialled -> those to the receiver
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
	for in, out := range p.ways[[2]int{from, to}].conns.Range {
		abort(in.(*net.TCPConn))
		abort(out.(*net.TCPConn))
	}
	return nil
}
