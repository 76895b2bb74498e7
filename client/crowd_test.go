package client

import (
	"runtime"
	"sync"
	"sync/atomic"
	"testing"
)

// turnsOfOtherWork lets so many dials queue up, and returns how often another goroutine gets the only processor until all
// have begun. Each dial ends at once, or hangs until the last has begun.
func turnsOfOtherWork(dials int64, hang bool) (turns int64) {
	defer runtime.GOMAXPROCS(runtime.GOMAXPROCS(1))
	// The first crowdSize dials take no turn. They make the crowd, and end once the others have queued up.
	var leaveAll []func()
	for range crowdSize {
		leaveAll = append(leaveAll, new(attempt).joinCrowd())
	}
	crowd.turn.Lock()
	var begun atomic.Int64
	var all sync.WaitGroup
	over := make(chan struct{})
	for range dials {
		all.Go(func() {
			leave := new(attempt).joinCrowd()
			defer leave()
			begun.Add(1)
			if hang {
				<-over
			}
		})
	}
	for crowd.dials.Load() < crowdSize+dials {
		runtime.Gosched()
	}
	for _, leave := range leaveAll {
		leave()
	}
	crowd.turn.Unlock()
	for begun.Load() < dials {
		turns++
		runtime.Gosched()
	}
	close(over)
	all.Wait()
	return turns
}

// The other work stands for the renewals of the Clients that are connected, which never run out.
func TestOtherWorkDoesNotHoldUpEachDialOfACrowd(t *testing.T) {
	const dials = 1000
	if turns := turnsOfOtherWork(dials, false); turns > dials/4 {
		t.Errorf("%d dials have waited for %d turns of other work, although each ended at once", dials, turns)
	}
}

// Here it stands for the handshakes of the earlier dials.
func TestTheDialsOfACrowdYieldWhileManyHaveBegun(t *testing.T) {
	const dials = 1000
	if turns := turnsOfOtherWork(dials, true); turns < dials/2 {
		t.Errorf("other work had only %d turns while %d dials began", turns, dials)
	}
}
