//go:build compat

package compat

import (
	"context"
	"encoding/json"
	"errors"
	"testing"
	"time"

	"ticketing/client"
	"ticketing/internal/caller"
	"ticketing/test/kit/require"
)

// It is TestFromRules4UnderLoad for the releases that have pools.
func TestFromRules5UnderLoad(t *testing.T) {
	fromEach(t, newestInCI(withRules5), func(t *testing.T, d *deployment, released version) {
		l := startLoad(d)
		handOver := holdAndWaitWithTicket(d, released)
		for _, v := range []version{today, released, today} {
			d.startAll(v.server(t))
			l.check()
			if jobKeepsItsPosition(l) { // a stamp that reached the log would stop the release
				t.Errorf("before the switch, a job has kept its position with %s", v)
			}
		}
		wantSwitchPending(d, released)
		upgrade(d)
		awaitRules(d, today.Rules)
		l.check()
		require.Eventually(t, "a job to keep its position", func() bool { return jobKeepsItsPosition(l) })

		wantReleaseLeavesStoresAlone(d, released)
		if d.cluster != nil {
			wantReleaseCannotJoin(d, released)
		}
		l.check()
		handOver()
	})
}

// jobKeepsItsPosition lets a job ask again after a later one has begun to wait, and reports whether it comes first.
func jobKeepsItsPosition(l *load) bool {
	t := l.t
	addrs := l.addrs()
	c := require.Value(client.Dial(patiently(t), addrs)) // a new connection learns of the newest rules
	defer c.Close()
	held := l.hold(l.newKey)
	keys := []string{held.Key()}
	ctx, stop := context.WithCancel(t.Context())
	defer stop()

	var earlier, later caller.Arrival
	require.Eventually(t, "the first try to be refused", func() bool {
		_, err := c.TryAcquireSet(caller.InTurn(ctx, &caller.Turn{Arrival: &earlier}), keys, client.WithTake(1))
		_, isHeld := errors.AsType[*client.HeldError](err)
		return isHeld
	})
	var waiters []struct{ Note string }
	for i, job := range []struct {
		note    string
		arrival *caller.Arrival
	}{{"later", &later}, {"earlier", &earlier}} {
		go c.AcquireSet(caller.InTurn(ctx, &caller.Turn{Arrival: job.arrival}), keys, client.WithTake(1), client.WithWait(time.Hour), client.WithNote(job.note))
		require.Eventually(t, "the "+job.note+" job to wait", func() bool {
			require.NoError(t, json.Unmarshal(get(t, l.leader().HTTP, "/locks/waiters?key="+keys[0]), &waiters))
			return len(waiters) > i
		})
	}
	return waiters[0].Note == "earlier"
}
