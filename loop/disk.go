package loop

import (
	"fmt"
	"sync"
	"sync/atomic"
	"time"

	"ticketing/consensus"
)

// disk makes the replica's writes durable, in order.
type disk interface {
	// write takes ws over, and returns true if they are durable already. The
	// slice is the caller's again; what it points to does not change.
	write(ws []consensus.Write) bool
	// durable is the last seq that became durable since it was handed over.
	durable() uint64
	// stop returns when no write is on its way any more.
	stop()
}

// noDisk is for what need not survive the process.
type noDisk struct{}

func (noDisk) write([]consensus.Write) bool { return true }
func (noDisk) durable() uint64              { return 0 }
func (noDisk) stop()                        {}

// diskOnLoop waits for the store on the loop itself: what arrives meanwhile
// waits in its socket and becomes the next entry. It saves two hand-overs
// between threads for each write: measured on two cores against diskThread, a
// pair at one connection takes 614 instead of 688 µs (median), and all loads
// take 10 to 20 % less processor time.
type diskOnLoop struct{ w *writer }

func (d diskOnLoop) write(ws []consensus.Write) bool { return d.w.write(ws) }
func (diskOnLoop) durable() uint64                   { return 0 }
func (diskOnLoop) stop()                             {}

// diskThread writes on a goroutine of its own. What is handed over while a
// write runs becomes one batch after it.
type diskThread struct {
	w    *writer
	post func()
	done atomic.Uint64
	kick chan struct{} // holds at most one; closed by stop
	end  sync.WaitGroup

	mu     sync.Mutex
	queued []consensus.Write
}

func newDiskThread(w *writer, post func()) *diskThread {
	d := &diskThread{w: w, post: post, kick: make(chan struct{}, 1)}
	d.end.Go(d.run)
	return d
}

func (d *diskThread) write(ws []consensus.Write) bool {
	d.mu.Lock()
	d.queued = append(d.queued, ws...)
	d.mu.Unlock()
	select {
	case d.kick <- struct{}{}:
	default: // it will look again anyhow
	}
	return false
}

func (d *diskThread) durable() uint64 { return d.done.Load() }

func (d *diskThread) run() {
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
		d.done.Store(batch[len(batch)-1].Seq)
		d.post()
		clear(batch) // let go of the payloads
	}
}

func (d *diskThread) stop() {
	close(d.kick)
	d.end.Wait()
}

// writer is the store with an eye on it. One goroutine at a time.
type writer struct {
	store   Store
	metrics *loopMetrics
	fail    func(error)
	slow    *time.Timer
}

func newWriter(s *Server) *writer {
	w := &writer{store: s.cfg.Store, metrics: s.metrics, fail: s.end}
	w.slow = time.AfterFunc(time.Hour, func() {
		s.cfg.Log.Warn("slow disk: a write has taken more than 1s; clients are waiting for it")
	})
	w.slow.Stop()
	return w
}

// write returns true if ws is durable. An error ends the server: what the disk
// holds now is unknown, and only a new start can find out.
func (w *writer) write(ws []consensus.Write) bool {
	start := time.Now()
	w.slow.Reset(slowWrite)
	err := w.store.Write(ws)
	w.slow.Stop()
	w.metrics.writeSeconds.UpdateDuration(start)
	if err != nil {
		w.fail(fmt.Errorf("write to the data directory failed; free up space or repair the disk, then restart "+
			"(acknowledged data is safe): %w", err))
		return false
	}
	return true
}
