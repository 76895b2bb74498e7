package loop

import (
	"fmt"
	"sync"
	"sync/atomic"

	"ticketing/consensus"
)

// disk makes the sequencer's writes durable, in order.
type disk interface {
	// write starts on ws. The caller may reuse the slice, but not what it points to.
	write(ws []consensus.Write)
	// durable is the Seq of the last write that has become durable.
	durable() uint64
	// blocks reports whether write waits for the device. Any goroutine.
	blocks() bool
	// hasQueued reports whether a write has yet to begin. Any goroutine.
	hasQueued() bool
	// stop returns when no write is under way.
	stop()
}

func (s *Server) newDisk() disk {
	switch {
	case s.cfg.Store == nil:
		return &syncWriter{}
	case s.cfg.StoreIsMemory:
		return &syncWriter{w: newWriter(s), instant: true}
	case s.cfg.WriteOnLoop:
		return &syncWriter{w: newWriter(s)}
	}
	d := &asyncWriter{w: newWriter(s), driver: &s.driver, kick: make(chan struct{}, 1)}
	d.running.Go(d.run)
	return d
}

func lastSeq(ws []consensus.Write) uint64 { return ws[len(ws)-1].Seq }

// syncWriter waits for the store within the round, which saves two thread switches for
// each write. What arrives meanwhile becomes the next entry.
type syncWriter struct {
	w       *writer // nil if there is no store
	instant bool    // the store is in memory
	done    uint64
}

func (d *syncWriter) write(ws []consensus.Write) {
	if d.w == nil || d.w.write(ws) {
		d.done = lastSeq(ws)
	}
}

func (d *syncWriter) durable() uint64 { return d.done }
func (d *syncWriter) blocks() bool    { return d.w != nil && !d.instant }
func (d *syncWriter) hasQueued() bool { return false }
func (d *syncWriter) stop()           {}

// asyncWriter writes on a goroutine of its own. What it is given during a write becomes
// the next one.
type asyncWriter struct {
	w       *writer
	driver  *driver
	done    atomic.Uint64
	kick    chan struct{} // holds at most one signal; closed by stop
	running sync.WaitGroup

	mu     sync.Mutex
	queued []consensus.Write
}

func (d *asyncWriter) write(ws []consensus.Write) {
	d.mu.Lock()
	d.queued = append(d.queued, ws...)
	d.mu.Unlock()
	select {
	case d.kick <- struct{}{}:
	default:
	}
}

func (d *asyncWriter) durable() uint64 { return d.done.Load() }
func (d *asyncWriter) blocks() bool    { return false }

func (d *asyncWriter) hasQueued() bool {
	d.mu.Lock()
	defer d.mu.Unlock()
	return len(d.queued) > 0
}

func (d *asyncWriter) run() {
	var batch []consensus.Write
	for range d.kick {
		d.mu.Lock()
		batch, d.queued = d.queued, batch[:0]
		d.mu.Unlock()
		if len(batch) == 0 {
			continue
		}
		if !d.w.write(batch) {
			return
		}
		d.done.Store(lastSeq(batch))
		clear(batch) // let go of the payloads
		if len(d.kick) > 0 {
			d.driver.request() // more writes are queued, so leave the round to an event loop
		} else {
			d.driver.drive(nil) // saves a thread switch before a follower's acknowledgement leaves
		}
	}
}

func (d *asyncWriter) stop() {
	close(d.kick)
	d.running.Wait()
}

// writer times the store and reports its failures. One goroutine at a time.
type writer struct {
	store   Store
	metrics *loopMetrics
	fail    func(error)
	slow    *watchdog
}

func newWriter(s *Server) *writer {
	slow := newWatchdog(slowWrite, func() {
		if s.cfg.StoreLost != nil && s.cfg.StoreLost() != nil {
			return // the loss has been logged, and the disk may be fine
		}
		s.cfg.Log.Warn("slow disk: a write has taken more than 1s; clients are waiting for it")
	})
	return &writer{store: s.cfg.Store, metrics: s.metrics, fail: s.life.end, slow: slow}
}

// write reports whether ws is durable. An error stops the server, since only a restart can
// find out what the disk holds.
func (w *writer) write(ws []consensus.Write) bool {
	began := uptime()
	w.slow.begin(began)
	err := w.store.Write(ws)
	w.slow.end()
	if err != nil {
		w.fail(fmt.Errorf("write to the data directory failed; free up space or repair the disk, then restart "+
			"(acknowledged data is safe): %w", err))
		return false
	}
	w.metrics.disk.written(ws, began, uptime())
	return true
}
