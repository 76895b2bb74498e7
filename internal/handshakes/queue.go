// Package handshakes lets a server get through a storm of TLS handshakes, such as a fleet of clients
// causes when it reconnects all at once.
//
// The costly part of a handshake is the answer to the ClientHello, with its key exchange and its
// signature. A server that computes all of them side by side finishes each after its client has given
// up and dialled again, so the storm never ends. A Queue therefore computes only a few at a time, and
// none for a client that has left.
//
// The oldest goes first, so that a steady load starves nobody. But while clients are giving up, the
// oldest is about to do so too, and then the newest goes first.
//
// A health check must not wait for a storm in either order, or a load balancer would cut off a leader
// that is only busy. So there are several lanes, which take turns.
package handshakes

import (
	"container/list"
	"context"
	"errors"
	"log/slog"
	"sync"
	"sync/atomic"
	"time"

	"github.com/VictoriaMetrics/metrics"
	"golang.org/x/time/rate"
)

const (
	// checkInterval is how often a waiting handshake looks whether its client has left. Until then
	// it takes a file descriptor, and counts against the limit on connections.
	checkInterval = time.Second
	// newestFirstTime is how long the newest goes first in a lane after a client there has given up.
	newestFirstTime = checkInterval
	// logInterval is the least time between two warnings of a storm.
	logInterval = 10 * time.Second
)

// lane is a kind of caller whose handshakes wait together.
type lane int

const (
	lockClients lane = iota
	httpCallers
	proxyChecks // HTTP connections that a trusted proxy makes for itself, such as its health checks
	lanes
)

// waitMax leaves time to finish within the 10 s that a lock client has. Many HTTP callers and health checks give up sooner.
var waitMax = [lanes]time.Duration{lockClients: 8 * time.Second, httpCallers: 4 * time.Second, proxyChecks: 4 * time.Second}

// ErrDropped is the error of a handshake that was not computed, because its client had left or it had
// waited too long.
var ErrDropped = errors.New("the TLS handshake was dropped from the queue")

// Slots returns how many handshakes may compute at a time on that many processors. It leaves a quarter
// of them, and at least one, to the heartbeats and to the clients that are connected.
func Slots(processors int) int { return max(1, processors-max(1, processors/4)) }

// Queue decides which handshakes compute. All ports for clients share one. The port for members has
// none, so that members never wait behind clients. Any goroutine may use it.
type Queue struct {
	log                *slog.Logger
	warning            rate.Sometimes
	answered           *metrics.Counter
	abandoned, expired *metrics.Counter
	overloaded         atomic.Pointer[time.Time] // when a handshake last had waited for checkInterval

	mu      sync.Mutex
	free    int              // slots; there are none while a handshake waits
	waiting [lanes]list.List // of chan struct{}, which is closed to hand over a slot; the newest is at the back
	gaveUp  [lanes]time.Time // when a client was last found to have left
	served  lane             // the one that was handed a slot last
}

// place is where a handshake waits. It is empty if the handshake got a slot at once.
type place struct {
	lane    lane
	element *list.Element
	turn    chan struct{}
}

// NewQueue adds the queue's metrics to set.
func NewQueue(slots int, set *metrics.Set, log *slog.Logger) *Queue {
	q := &Queue{
		log: log, warning: rate.Sometimes{Interval: logInterval}, free: slots,
		answered:  set.NewCounter(`ticketd_tls_hellos_total{outcome="answered"}`),
		abandoned: set.NewCounter(`ticketd_tls_hellos_total{outcome="abandoned"}`),
		expired:   set.NewCounter(`ticketd_tls_hellos_total{outcome="expired"}`),
	}
	set.NewGauge("ticketd_tls_handshakes_waiting", func() float64 { return float64(q.length()) })
	return q
}

func (q *Queue) length() (n int) {
	q.mu.Lock()
	defer q.mu.Unlock()
	for l := range lanes {
		n += q.waiting[l].Len()
	}
	return n
}

// inStorm reports whether the log has a recent warning of a storm.
func (q *Queue) inStorm() bool {
	last := q.overloaded.Load()
	return last != nil && time.Since(*last) < logInterval
}

// acquire returns nil once the caller has a slot, and ErrDropped otherwise. waited says that no slot was free.
func (q *Queue) acquire(ctx context.Context, l lane, hasLeft func() bool) (waited bool, err error) {
	p := q.enter(l)
	if waited = p.turn != nil; waited {
		err = q.await(ctx, p, hasLeft)
	}
	if err == nil && hasLeft() { // the hello may have been in the kernel's backlog for long, too
		err = q.abandon(l)
	}
	if err != nil {
		q.leave(p)
	}
	return waited, err
}

// enter takes a free slot, or else a place in the queue.
func (q *Queue) enter(l lane) place {
	q.mu.Lock()
	defer q.mu.Unlock()
	if q.free > 0 {
		q.free--
		return place{}
	}
	turn := make(chan struct{})
	return place{l, q.waiting[l].PushBack(turn), turn}
}

func (q *Queue) await(ctx context.Context, p place, hasLeft func() bool) error {
	began, check := time.Now(), time.NewTicker(checkInterval)
	defer check.Stop()
	for {
		select {
		case <-p.turn:
			return nil
		case <-ctx.Done():
			q.expired.Inc()
			return ErrDropped
		case <-check.C:
		}
		q.overloaded.Store(new(time.Now()))
		q.warning.Do(func() {
			q.log.Warn("TLS handshakes arrive faster than this server can compute them", slog.Int("waiting", q.length()))
		})
		switch {
		case hasLeft():
			return q.abandon(p.lane)
		case time.Since(began) >= waitMax[p.lane]:
			q.expired.Inc()
			return ErrDropped
		}
	}
}

// abandon records that a client has left, and returns ErrDropped.
func (q *Queue) abandon(l lane) error {
	q.abandoned.Inc()
	q.mu.Lock()
	defer q.mu.Unlock()
	q.gaveUp[l] = time.Now()
	return ErrDropped
}

// leave gives up what enter has returned, which may have become a slot meanwhile.
func (q *Queue) leave(p place) {
	q.mu.Lock()
	defer q.mu.Unlock()
	if p.turn != nil {
		select {
		case <-p.turn:
		default:
			q.waiting[p.lane].Remove(p.element)
			return
		}
	}
	q.handOver()
}

// release gives a slot back.
func (q *Queue) release() { q.leave(place{}) }

// handOver passes a slot to a handshake of the next lane that has any. The caller holds mu.
func (q *Queue) handOver() {
	for range lanes {
		q.served = (q.served + 1) % lanes
		waiting := &q.waiting[q.served]
		next := waiting.Front()
		if time.Since(q.gaveUp[q.served]) < newestFirstTime {
			next = waiting.Back()
		}
		if next != nil {
			close(waiting.Remove(next).(chan struct{}))
			return
		}
	}
	q.free++
}
