package loop

import (
	"sync"
	"time"
)

// watchdog reports an operation that takes too long, once, and while it is still under way. It
// watches one operation at a time.
//
// Setting a Go timer can wake another thread, which is too costly for each write to the disk. So
// the timer stays set when an operation ends, and looks at whichever is under way when it fires.
type watchdog struct {
	limit  time.Duration
	report func()

	mu       sync.Mutex
	timer    *time.Timer
	isSet    bool // the timer will fire, at the latest when the present operation reaches the limit
	underWay bool
	began    time.Duration // by uptime
}

func newWatchdog(limit time.Duration, report func()) *watchdog {
	w := &watchdog{limit: limit, report: report}
	w.timer = time.AfterFunc(time.Hour, w.fire)
	w.timer.Stop()
	return w
}

// begin takes the present uptime, which its caller has just read.
func (w *watchdog) begin(now time.Duration) {
	w.mu.Lock()
	defer w.mu.Unlock()
	w.underWay, w.began = true, now
	if !w.isSet {
		w.isSet = true
		w.timer.Reset(w.limit)
	}
}

func (w *watchdog) end() {
	w.mu.Lock()
	defer w.mu.Unlock()
	w.underWay = false
}

func (w *watchdog) fire() {
	w.mu.Lock()
	left := w.began + w.limit - uptime()
	overdue := w.underWay && left <= 0
	w.isSet = w.underWay && !overdue
	if w.isSet {
		w.timer.Reset(left)
	}
	w.mu.Unlock()
	if overdue {
		w.report()
	}
}
