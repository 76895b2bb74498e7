package client

import (
	"runtime"
	"sync"
	"sync/atomic"
)

// This file is for a process with very many Clients, which all dial at once when they lose their server. If all those dials
// began together, they would share the processors and all finish late. So while more than crowdSize dials are under
// way, new ones begin one at a time, and each first yields the processor to the goroutines that are ready to run.
// A dial does not wait for earlier dials to end, so those that hang hold up no others.
//
// A dial yields only while crowdSize others have begun. A process that is busy renewing locks always has goroutines that are
// ready to run. If every dial waited for them all, the Clients that are connected would keep the others from ever connecting.

// crowd counts the dials of all Clients in this process. A dial holds turn while it yields the processor.
var crowd struct {
	dials atomic.Int64
	begun atomic.Int64 // those of dials that no longer wait for their turn
	turn  sync.Mutex
}

func isCrowded() bool { return crowd.dials.Load() > crowdSize }

// joinCrowd returns when it is the dial's turn to begin. The caller must call leave when the dial has ended.
func (a *attempt) joinCrowd() (leave func()) {
	crowd.dials.Add(1)
	if isCrowded() {
		a.queued.Store(true)
		crowd.turn.Lock()
		if crowd.begun.Load() >= crowdSize {
			runtime.Gosched()
		}
		crowd.turn.Unlock()
		a.queued.Store(false)
	}
	crowd.begun.Add(1)
	return func() {
		crowd.begun.Add(-1)
		crowd.dials.Add(-1)
	}
}
