package main

import (
	"fmt"
	"time"

	"ticketing/test/live/conformance/internal/proxy"
)

const (
	manyLocks = 10_000
	// threadsMax leaves room for the threads that a runtime has anyway.
	threadsMax = 200
	// idleWindow contains any poll that comes once a second, and idleCostMax is below the
	// processor time of 10,000 such polls in the fastest language.
	idleWindow  = 2 * time.Second
	idleCostMax = 6 * time.Millisecond
)

var cheapToHold = []scenario{
	{name: "10,000 locks cost nothing between renewals", needs: needs(canHoldMany), only: standalone, play: func(s *scene) {
		s.ownServer()
		s.giveAddresses(s.targets()...) // recording so many frames would only cost time
		s.patience *= 3
		a := s.start()
		keys := numberedKeys(s, manyLocks)
		c := a.begin("hold_many", ask{keys: keys, lease: longLease})
		c.awaitWorking()
		s.require(s.isHeld(keys[0]) && s.isHeld(keys[manyLocks-1]), "the client does not hold all keys")
		count := len(threads(a.pid))
		s.forbid(count > threadsMax, "the client has %d threads", count)
		// Garbage collectors and compilers go on for a while, so one quiet window is enough.
		s.patience /= 3
		s.poll(fmt.Sprintf("the client to use less than %v of processor time in %v", idleCostMax, idleWindow), func() bool {
			cost := costOfWindow(a)
			s.journal.remark("the client has used %v in %v, with %d threads", cost, idleWindow, count)
			return 0 <= cost && cost < idleCostMax // a thread that exits takes its time with it
		})
	}},
	{name: "many locks are all renewed and released", needs: needs(canHoldMany), play: func(s *scene) {
		keys := numberedKeys(s, 100)
		c := s.start().begin("hold_many", ask{keys: keys, lease: 2 * s.lease})
		c.awaitWorking()
		s.letPass(c.lease)
		s.expect(c.finish())
		s.poll("all keys to be released", func() bool {
			released := map[string]bool{}
			for _, f := range s.frames(proxy.Released) {
				released[f.Text] = true
			}
			return len(released) == len(keys)
		})
	}},
}

func numberedKeys(s *scene, count int) (keys []string) {
	for i := range count {
		keys = append(keys, fmt.Sprint(s.key, i))
	}
	return keys
}

func costOfWindow(a *adapter) time.Duration {
	before, err := processorTime(a.pid)
	a.scene.must(err)
	time.Sleep(idleWindow)
	after, err := processorTime(a.pid)
	a.scene.must(err)
	return after - before
}
