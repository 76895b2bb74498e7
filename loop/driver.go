package loop

import (
	"sync/atomic"
	"time"

	"ticketing/consensus"
	"ticketing/node"
	"ticketing/node/exchange"
)

// driver runs the sequencer by flat combining: on the goroutine of whoever has work for
// it and finds it free.
type driver struct {
	s *Server
	// busy is the lock, for which nobody waits. wanted says that there is work which the
	// current round may have missed.
	busy, wanted atomic.Bool
	nextLoop     atomic.Uint32
	calls        callQueue
	boxes        []*mailbox // by edge

	// The rest belongs to whoever has set busy.

	nextBox   int
	up        exchange.Submission
	out       node.Output
	disk      disk
	unwritten []consensus.Write
	persisted uint64
	timer     *wakeTimer
	drain     drain
}

// drive makes sure of a round that begins after the call, and runs it if the sequencer
// is free. self, if not nil, is not woken: the caller looks into it afterwards.
func (d *driver) drive(self *mailbox) {
	d.wanted.Store(true)
	for range roundsInARow {
		if !d.busy.CompareAndSwap(false, true) {
			return // its holder looks at wanted after letting go
		}
		d.wanted.Store(false)
		if !d.s.life.over.Load() {
			d.s.metrics.sequencer.beginRound()
			d.round(self)
			d.s.metrics.sequencer.endRound()
		}
		d.busy.Store(false)
		if !d.wanted.Load() {
			return
		}
		if d.disk.blocks() {
			break // the caller's answers must not wait for another sync
		}
	}
	d.request()
}

// request has an event loop drive a round soon. Any goroutine.
func (d *driver) request() {
	d.wanted.Store(true)
	d.s.loops[d.nextLoop.Add(1)%uint32(len(d.s.loops))].turns.post()
}

// halt waits for the current round, and prevents any other.
func (d *driver) halt() {
	for !d.busy.CompareAndSwap(false, true) {
		time.Sleep(time.Millisecond)
	}
	d.timer.stop()
}

// round passes what has come in through the sequencer, and its work on to the disk, the
// other members and the frontends.
func (d *driver) round(self *mailbox) {
	d.timer.ack()
	flushed := d.frontendsFlushed() // first: their last commands belong to this round
	calls, slices := d.calls.take() // likewise: a call sees what was submitted before it
	d.collect()
	for _, f := range calls {
		f()
	}
	if slices > 0 && d.calls.runSlices(slices, d.s.cfg.Clock) {
		d.wanted.Store(true)
	}
	now := d.s.cfg.Clock() // after the round's last event: see node.EndRound
	d.notePersisted()
	if !d.flush(now, self) {
		return
	}
	if d.write() {
		if d.disk.blocks() {
			now = d.s.cfg.Clock()
		}
		if !d.flush(now, self) {
			return
		}
	}
	if len(d.unwritten) > 0 {
		d.wanted.Store(true)
	}
	d.wakeAt(d.out.Wake, now)
	d.wakeAt(d.advanceDrain(now, flushed), now)
	if t := d.s.transport; t != nil {
		d.wakeAt(t.CloseRejected(now), now)
	}
}

// collect submits what the mailboxes hold, beginning with another one each time.
func (d *driver) collect() {
	size, requests := 0, uint64(0)
	d.nextBox = (d.nextBox + 1) % len(d.boxes)
	for i := range d.boxes {
		if size >= roundBytesMax {
			d.wanted.Store(true)
			break
		}
		if box := d.boxes[(d.nextBox+i)%len(d.boxes)]; box.takeSubmission(&d.up) {
			size += len(d.up.Commands)
			requests += d.up.Counts.Requests
			d.s.cfg.Sequencer.Submit(box.edge, &d.up)
		}
	}
	d.s.metrics.sequencer.collected(requests)
}

// flush reports whether the sequencer can go on.
func (d *driver) flush(now consensus.MonotonicTime, self *mailbox) bool {
	d.s.cfg.Sequencer.EndRound(now, &d.out)
	if d.out.Err != nil {
		d.s.life.end(d.out.Err)
		return false
	}
	if t := d.s.transport; t != nil {
		t.Send(&d.out) // first, since the way to their disks is the longest
	}
	d.s.metrics.sequencer.flushed(&d.out, time.Duration(now))
	d.unwritten = append(d.unwritten, d.out.Writes...)
	for i := range d.out.Deliveries {
		if down, box := &d.out.Deliveries[i], d.boxes[i]; !down.Empty() {
			if box.putDelivery(down); box != self {
				box.wake()
			}
		}
	}
	return true
}

// write passes the sequencer's writes to the disk, and reports whether any are durable already.
func (d *driver) write() bool {
	if len(d.unwritten) == 0 {
		return false
	}
	d.disk.write(d.unwritten)
	clear(d.unwritten)
	d.unwritten = d.unwritten[:0]
	return d.notePersisted()
}

func (d *driver) notePersisted() bool {
	seq := d.disk.durable()
	if seq <= d.persisted {
		return false
	}
	d.persisted = seq
	d.s.cfg.Sequencer.Persisted(seq)
	return true
}

// wakeAt makes sure of a round at a time; 0 is never.
func (d *driver) wakeAt(at, now consensus.MonotonicTime) {
	if at != 0 && at <= now {
		d.wanted.Store(true)
		return
	}
	d.timer.set(at, now)
}
