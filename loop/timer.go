package loop

import (
	"sync/atomic"
	"time"

	"ticketing/consensus"
)

// wakeTimer calls a function when the earliest time that it was set to has come.
type wakeTimer struct {
	timer *time.Timer
	rang  atomic.Bool
	at    consensus.MonotonicTime // when it rings; 0: it is not set
}

func newWakeTimer(post func()) *wakeTimer {
	w := &wakeTimer{}
	w.timer = time.AfterFunc(time.Hour, func() {
		w.rang.Store(true)
		post()
	})
	w.timer.Stop()
	return w
}

// ack forgets a setting that has rung. It must be called at the start of each round or turn,
// or set would take the old time for one that is still to come, and never set the timer again.
func (w *wakeTimer) ack() {
	if w.rang.Load() && w.rang.Swap(false) {
		w.at = 0
	}
}

// set makes the timer ring no later than at. A time of 0 asks for nothing. An earlier setting
// stays, since a needless round now and then costs less than resetting the timer in every
// round.
func (w *wakeTimer) set(at, now consensus.MonotonicTime) {
	if at == 0 || w.at != 0 && w.at <= at {
		return
	}
	at = min(at, after(now, sleepMax))
	w.at = at
	w.timer.Reset(time.Duration(at - min(at, now)))
}

func (w *wakeTimer) stop() { w.timer.Stop() }
