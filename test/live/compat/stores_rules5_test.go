//go:build compat

package compat

import (
	"fmt"

	"ticketing/client"
	"ticketing/test/kit/require"
)

var rules5Stores = recordedStores{release160, "store-rules5", fillRules5Table, observeRules5Table}

func devices(part string) []string {
	return []string{part + "/gpu-0", part + "/gpu-1", part + "/gpu-2"}
}

// fillRules5Table adds a pool with two holders and a waiter, and a job that has entered its lock again and renewed it.
func fillRules5Table(d *deployment, c *client.Client, part string) {
	fillRules4Table(d, c, part)
	leader, number := d.leader(), requestNumbers[part]
	c2 := connect2(d.t, leader.Addr, "")
	for _, frame := range []string{
		acquireForJob2(number+200, 0, 2, "training", devices(part)...),
		acquireForJob2(number+210, 0, 1, "", devices(part)...),
		acquireForJob2(number+220, 0, 1, "deploy", part+"/staging"),
		acquireForJob2(number+230, 0, 1, "deploy", part+"/staging"),
		renewByHolder2(number+240, "deploy", part+"/staging"),
		findByHolder2(number+250, "deploy", part+"/staging"),
	} {
		c2.exchange(frame, 1)
	}
	before := leader.status().Waiters
	c2.send(acquireForJob2(number+260, hourMillis, 1, "waiting", devices(part)...))
	require.Eventually(d.t, "the waiter for the pool", func() bool { return leader.status().Waiters > before })
}

func observeRules5Table(d *deployment, f *facts) {
	for _, n := range d.nodes {
		for _, l := range locksOf(n) {
			if l.HasHolderID {
				f.add(fmt.Sprintf("node %d: %s", n.number, l.Key), "has a holder ID")
			}
		}
	}
	observeRules4Table(d, f)
	c := connectForJobs(d.t, d.leader().Addr)
	for _, part := range storeParts {
		number := requestNumbers[part]
		f.addTranscript(c, []step{
			{part + ": find the keys of a job", findByHolder2(number+300, "training", devices(part)...), 1},
			{part + ": find a pinned grant", findByHolder2(number+310, "deploy", part+"/staging"), 1},
			{part + ": another number of keys", acquireForJob2(number+320, 0, 1, "training", devices(part)...), 1},
			{part + ": enter again", acquireForJob2(number+330, 0, 2, "training", devices(part)...), 1},
		})
	}
}
