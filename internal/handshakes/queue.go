// Package handshakes lets a server get through a storm of TLS handshakes, such as a fleet of clients
// causes when it reconnects all at once.
//
// The costly part of a handshake is the answer to the ClientHello, with its key exchange and its
// signature. A server that computes all of them side by side finishes each after its client has given
// up and dialled again, so the storm never ends. A Queue therefore computes only a few at a time,
// none for a client that has left, and the newest first, whose client will wait the longest.
package handshakes

import (
	"container/list"
	"context"
	"errors"
	"log/slog"
	"sync"
	"time"

	"github.com/VictoriaMetrics/metrics"
	"golang.org/x/time/rate"
)

const (
	// checkInterval is how often a waiting handshake looks whether its client has left. Until then
	// it takes a file descriptor, and counts against the limit on connections.
	checkInterval = time.Second
	// waitMax leaves time to finish within the 5 s that an HTTP caller has, and the 10 s of a lock client.
	waitMax = 4 * checkInterval
	// logInterval is the least time between two warnings of a storm.
	logInterval = 10 * time.Second
)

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

	mu      sync.Mutex
	free    int       // slots; there are none while a handshake waits
	waiting list.List // of chan struct{}, which is closed to hand over a slot; the newest is at the back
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

func (q *Queue) length() int {
	q.mu.Lock()
	defer q.mu.Unlock()
	return q.waiting.Len()
}

// acquire returns nil once the caller has a slot, and ErrDropped otherwise. waited says that no slot was free.
func (q *Queue) acquire(ctx context.Context, hasLeft func() bool) (waited bool, err error) {
	place, turn := q.enter()
	if waited = place != nil; waited {
		err = q.await(ctx, turn, hasLeft)
	}
	if err == nil && hasLeft() { // the hello may have been in the kernel's backlog for long, too
		q.abandoned.Inc()
		err = ErrDropped
	}
	if err != nil {
		q.leave(place, turn)
	}
	return waited, err
}

// enter takes a free slot and returns nil, or else returns a place in the queue.
func (q *Queue) enter() (place *list.Element, turn chan struct{}) {
	q.mu.Lock()
	defer q.mu.Unlock()
	if q.free > 0 {
		q.free--
		return nil, nil
	}
	turn = make(chan struct{})
	return q.waiting.PushBack(turn), turn
}

func (q *Queue) await(ctx context.Context, turn <-chan struct{}, hasLeft func() bool) error {
	began, check := time.Now(), time.NewTicker(checkInterval)
	defer check.Stop()
	for {
		select {
		case <-turn:
			return nil
		case <-ctx.Done():
			q.expired.Inc()
			return ErrDropped
		case <-check.C:
		}
		q.warning.Do(func() {
			q.log.Warn("TLS handshakes arrive faster than this server can compute them", slog.Int("waiting", q.length()))
		})
		switch {
		case hasLeft():
			q.abandoned.Inc()
			return ErrDropped
		case time.Since(began) >= waitMax:
			q.expired.Inc()
			return ErrDropped
		}
	}
}

// leave gives up what enter has returned, which may have become a slot meanwhile.
func (q *Queue) leave(place *list.Element, turn <-chan struct{}) {
	q.mu.Lock()
	defer q.mu.Unlock()
	if place != nil {
		select {
		case <-turn:
		default:
			q.waiting.Remove(place)
			return
		}
	}
	q.handOver()
}

// release gives a slot back.
func (q *Queue) release() { q.leave(nil, nil) }

// handOver passes a slot to the newest handshake. The caller holds mu.
func (q *Queue) handOver() {
	if newest := q.waiting.Back(); newest != nil {
		close(q.waiting.Remove(newest).(chan struct{}))
	} else {
		q.free++
	}
}
