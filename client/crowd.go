package client

import (
	"runtime"
	"sync"
	"sync/atomic"
)

// This file is for a process with very many Clients, which all dial at once when they lose their server. If all those dials
// began together, they would share the processors and all finish late. So beyond crowdSize, one dial begins in each pass of
// Go's scheduler, behind the work of the dials that are under way. A turn ends with that pass, so dials that hang hold up no others.

// crowd has the dials of all Clients in this process.
var crowd struct {
	dials atomic.Int64
	turn  sync.Mutex
}

func isCrowded() bool { return crowd.dials.Load() > crowdSize }

// joinCrowd returns when it is the dial's turn to begin. The caller must call leave when the dial has ended.
func (a *attempt) joinCrowd() (leave func()) {
	crowd.dials.Add(1)
	if isCrowded() {
		a.queued.Store(true)
		crowd.turn.Lock()
		runtime.Gosched()
		crowd.turn.Unlock()
		a.queued.Store(false)
	}
	return func() { crowd.dials.Add(-1) }
}
