package loop

import (
	"context"
	"sync"
	"sync/atomic"

	"github.com/panjf2000/gnet/v2"
)

// turnScheduler brings turns onto a gnet loop. gnet runs what Execute gives it after a
// batch of socket events, so a turn covers all sockets that were ready together.
type turnScheduler struct {
	state  atomic.Int32 // turnNone, turnPosted, turnRunning or turnWanted
	run    gnet.Runnable
	inARow int // turns since the sockets were last polled; only the loop uses it

	// loop is nil before the loop starts and once it is told to stop. Execute writes to a
	// descriptor that gnet closes on stopping, so mu keeps the two apart.
	mu   sync.RWMutex
	loop gnet.EventLoop
}

const (
	turnNone    int32 = iota // no turn is running or queued
	turnPosted               // a turn is queued and has not begun, so it will see any new work
	turnRunning              // a turn is running, and may already have looked for work
	turnWanted               // post was called during the running turn, so another must follow
)

// post asks for a turn that begins after the call. Any goroutine.
func (s *turnScheduler) post() {
	for {
		switch state := s.state.Load(); {
		case state == turnPosted || state == turnWanted:
			return
		case state == turnRunning && s.state.CompareAndSwap(turnRunning, turnWanted):
			return
		case state == turnNone && s.state.CompareAndSwap(turnNone, turnPosted):
			s.execute(s.run)
			return
		}
	}
}

func (s *turnScheduler) execute(task gnet.Runnable) {
	s.mu.RLock()
	defer s.mu.RUnlock()
	if s.loop != nil {
		_ = s.loop.Execute(context.Background(), task) // fails only if the loop has ended
	}
}

// call runs f on the loop, and a turn after it. Any goroutine.
func (s *turnScheduler) call(f func()) {
	s.execute(gnet.RunnableFunc(func(context.Context) error {
		f()
		s.post()
		return nil
	}))
}

func (s *turnScheduler) setLoop(loop gnet.EventLoop) {
	s.mu.Lock()
	defer s.mu.Unlock()
	s.loop = loop
}

func (s *turnScheduler) idle() bool     { return s.state.Load() == turnNone }
func (s *turnScheduler) socketsPolled() { s.inARow = 0 }

// begin and end are called around each turn.
func (s *turnScheduler) begin() { s.state.Store(turnRunning) }

// With pollFirst, the loop reads its sockets before the next turn. An overloaded leader asks for that,
// because a renewal cannot pass the queued commands while it waits in a socket.
func (s *turnScheduler) end(pollFirst bool) {
	if s.state.Swap(turnNone) != turnWanted {
		return
	}
	s.inARow++
	if s.inARow < turnsInARow && !pollFirst {
		s.post()
		return
	}
	// gnet runs what is posted during a turn before it polls again, so endless work, such
	// as a snapshot, would starve the sockets. The detour lets it poll.
	s.inARow = 0
	go s.post()
}
