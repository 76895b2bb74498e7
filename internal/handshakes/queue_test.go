package handshakes

import (
	"context"
	"errors"
	"log/slog"
	"slices"
	"strings"
	"sync"
	"sync/atomic"
	"testing"
	"testing/synctest"
	"time"

	"github.com/VictoriaMetrics/metrics"

	"ticketing/test/kit/need"
)

func newQueue(slots int) (*Queue, *strings.Builder) {
	log := new(strings.Builder)
	return NewQueue(slots, metrics.NewSet(), slog.New(slog.NewTextHandler(log, nil))), log
}

func stays() bool { return false }

// expectIdle checks that no slot and no place has leaked.
func expectIdle(t *testing.T, q *Queue, slots int) {
	t.Helper()
	waiting := q.length()
	q.mu.Lock()
	defer q.mu.Unlock()
	if q.free != slots || waiting != 0 {
		t.Errorf("%d of %d slots are free, and %d handshakes wait", q.free, slots, waiting)
	}
}

func TestAProcessorIsLeftWhereThereAreTwo(t *testing.T) {
	for processors, want := range map[int]int{1: 1, 2: 1, 3: 2, 4: 3, 8: 6, 64: 48} {
		if got := Slots(processors); got != want {
			t.Errorf("%d processors: %d slots, want %d", processors, got, want)
		}
	}
}

func TestTheOldestGoesFirstUntilOneHasLeftAndThenTheNewest(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		q, log := newQueue(1)
		if waited, err := q.acquire(t.Context(), lockClients, stays); waited || err != nil {
			t.Fatal(waited, err)
		}
		var order []int
		for i := range 5 {
			go func() {
				if _, err := q.acquire(t.Context(), lockClients, func() bool { return i%2 == 1 }); err == nil {
					order = append(order, i)
					q.release()
				}
			}()
			synctest.Wait()
		}
		q.release()
		synctest.Wait()
		if !slices.Equal(order, []int{0, 4, 2}) || q.abandoned.Get() != 2 || log.Len() != 0 {
			t.Errorf("order %v, %d abandoned, log %q", order, q.abandoned.Get(), log)
		}
		expectIdle(t, q, 1)
	})
}

// Each caller connects again as soon as it is served, so there is always a newer handshake than the oldest.
func TestCallersThatWaitAreAllServedUnderASteadyLoad(t *testing.T) {
	const callers, cost = 100, 20 * time.Millisecond
	synctest.Test(t, func(t *testing.T) {
		q, _ := newQueue(1)
		var calling sync.WaitGroup
		// One that gives up changes the order only for a moment.
		calling.Go(func() { q.acquire(t.Context(), httpCallers, func() bool { return true }) })
		synctest.Wait()
		for range callers {
			calling.Go(func() {
				for range 10 {
					if _, err := q.acquire(t.Context(), httpCallers, stays); err != nil {
						t.Error(err)
						return
					}
					time.Sleep(cost)
					q.release()
				}
			})
		}
		calling.Wait()
		expectIdle(t, q, 1)
	})
}

func TestAStormInOneLaneDoesNotBuryTheOthers(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		q, _ := newQueue(1)
		q.enter(lockClients)
		var order []lane
		for _, l := range []lane{proxyChecks, httpCallers, httpCallers, lockClients, lockClients, lockClients, lockClients} {
			go func() {
				if _, err := q.acquire(t.Context(), l, stays); err == nil {
					order = append(order, l)
					q.release()
				}
			}()
			synctest.Wait()
		}
		q.release()
		synctest.Wait()
		if want := []lane{httpCallers, proxyChecks, lockClients, httpCallers, lockClients, lockClients, lockClients}; !slices.Equal(order, want) {
			t.Errorf("the lanes were served in the order %v, want %v", order, want)
		}
		expectIdle(t, q, 1)
	})
}

func TestAWaitEndsWithoutASlot(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		q, log := newQueue(0)
		brief, cancel := context.WithTimeout(t.Context(), checkInterval/2)
		defer cancel()
		for _, c := range []struct {
			ctx   context.Context
			left  bool
			after time.Duration
		}{{brief, false, checkInterval / 2}, {t.Context(), true, checkInterval}, {t.Context(), false, waitMax[lockClients]}} {
			began := time.Now()
			if _, err := q.acquire(c.ctx, lockClients, func() bool { return c.left }); !errors.Is(err, ErrDropped) || time.Since(began) != c.after {
				t.Errorf("%v after %v, want %v", err, time.Since(began), c.after)
			}
		}
		if q.abandoned.Get() != 1 || q.expired.Get() != 2 || strings.Count(log.String(), "arrive faster") != 1 {
			t.Errorf("%d abandoned, %d expired, log %q", q.abandoned.Get(), q.expired.Get(), log)
		}
		expectIdle(t, q, 0)

		neverWaited := q.Wrap(nil)
		during := neverWaited.WasCrowded()
		if time.Sleep(logInterval); !during || neverWaited.WasCrowded() {
			t.Errorf("crowded in the storm: %t, and long after it: %t", during, neverWaited.WasCrowded())
		}
	})
}

// The clients give up after 2 s and dial again at once.
func TestAStormEndsAtTheBestRateHoweverLargeItIs(t *testing.T) {
	need.Slow(t)
	const slots, cost, patience = 2, 10 * time.Millisecond, 2 * time.Second
	for _, clients := range []int{10, 500, 3000} {
		synctest.Test(t, func(t *testing.T) {
			q, _ := newQueue(slots)
			var computing, computed atomic.Int64
			handshake := func(gaveUp context.Context, done chan<- struct{}) {
				if _, err := q.acquire(t.Context(), lockClients, func() bool { return gaveUp.Err() != nil }); err != nil {
					return
				}
				if computed.Add(1); computing.Add(1) > slots {
					t.Error("too many compute at once")
				}
				time.Sleep(cost)
				computing.Add(-1)
				q.release()
				close(done)
			}
			connected := make(chan struct{})
			dial := func() bool {
				gaveUp, cancel := context.WithTimeout(t.Context(), patience)
				defer cancel()
				done := make(chan struct{})
				go handshake(gaveUp, done)
				select {
				case <-done:
					return true
				case <-gaveUp.Done():
					return false
				}
			}
			began := time.Now()
			for range clients {
				go func() {
					for !dial() {
					}
					connected <- struct{}{}
				}()
			}
			for range clients {
				<-connected
			}
			best := time.Duration(clients) * cost / slots
			if took := time.Since(began); took > best+best/20 {
				t.Errorf("%d clients took %v and %d handshakes, at best %v", clients, took, computed.Load(), best)
			}
			time.Sleep(waitMax[lockClients])
			expectIdle(t, q, slots)
		})
	}
}
