package main

import (
	"context"
	"testing"
	"testing/synctest"
	"time"

	"ticketing/client"
)

// outageLock is a lock whose server is away between two moments.
type outageLock struct {
	lease             time.Duration
	expires, from, to time.Time
	recovered         chan time.Duration // what remained at the first renewal after the outage
}

func (l *outageLock) Remaining() time.Duration { return time.Until(l.expires) }

func (l *outageLock) Keep(context.Context) error {
	switch now := time.Now(); {
	case now.After(l.to):
		l.recovered <- l.Remaining()
		return client.ErrLost
	case now.After(l.from):
		return client.ErrUnavailable
	}
	l.expires = time.Now().Add(l.lease)
	return nil
}

func TestAServerMayBeAwayForFourTenthsOfALease(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		for _, lease := range []time.Duration{time.Second, 30 * time.Second, 2 * time.Minute} {
			notice := (&runFlags{lockFlags: lockFlags{Lease: leaseTime(lease)}}).stopBefore()
			for offset := time.Duration(0); offset < 2*lease; offset += lease / 100 {
				from := time.Now().Add(offset)
				l := &outageLock{lease, time.Now().Add(lease), from, from.Add(lease * 4 / 10), make(chan time.Duration)}
				keepRenewing(t.Context(), l, lease)
				if left := <-l.recovered; left <= notice {
					t.Fatalf("lease %v, outage after %v: renewed with only %v left", lease, offset, left)
				}
			}
		}
	})
}
