//go:build compat

package compat

import (
	"encoding/json"
	"fmt"
	"math"
	"time"

	"ticketing/client"
	"ticketing/test/kit/require"
)

var rules3Stores = recordedStores{release110, "store-rules3", fillRules3Table, observeRules3Table}

// requestNumbers are those of the Q frames that hold the key PART/repeated.
var requestNumbers = map[string]uint64{"snapshot": 1001, "log": 1002}

func fillRules3Table(d *deployment, c *client.Client, part string) {
	require.Eventually(d.t, "rules 3", func() bool { return d.leader().status().Rules.Active >= rules3 })
	t, leader := d.t, d.leader()
	acquire := func(key string, options ...client.AcquireOption) *client.Lock {
		options = append([]client.AcquireOption{client.WithLease(10 * time.Hour), client.WithNote("note of " + key)}, options...)
		lock, err := c.Acquire(patiently(t), part+key, options...)
		require.NoError(t, err)
		return lock
	}
	acquire("/held")
	acquire("/clé", client.WithLease(40*24*time.Hour))
	// The semaphore is left with a gap between its places.
	acquire("/semaphore", client.WithLimit(3))
	gap := acquire("/semaphore", client.WithLimit(3))
	acquire("/semaphore", client.WithLimit(3))
	acquire("/shared", client.Shared())
	acquire("/shared", client.Shared())

	// The history gets a record for each reason. The wait makes the locks above old enough for one.
	acquire("/expired", client.WithLease(1500*time.Millisecond))
	acquire("/expired")
	require.NoError(t, gap.Release(t.Context()))
	acquire("/forced")
	output(t, "", release110.ticket(t, leader.Server, "force-release", part+"/forced"))

	const hour = 3600_000
	number, c2 := requestNumbers[part], connect2(t, leader.Addr, "")
	c2.exchange(request2{lease: hour, number: number, limit: 1, try: 5, keys: []string{part + "/repeated"}}.frame(), 1)
	c2.exchange(request2{lease: hour, number: number + 10, limit: 1, keys: []string{part + "/set-a", part + "/set-b"}, note: "a set"}.frame(), 1)
	c2.exchange(request2{lease: hour, number: number + 20, limit: 2, keys: []string{part + "/pool-a", part + "/pool-b"}}.frame(), 1)
	c2.exchange(renewMillis2(acquire("/renewed").Token(), 20*hour, part+"/renewed"), 1)

	before := leader.status().Waiters
	c2.send(request2{wait: hour, lease: hour, number: number + 30, limit: 1, keys: []string{part + "/reserved", part + "/shared"}, note: "a waiter"}.frame())
	c2.send(acquire2(3600, 3600, 1, part+"/held"))
	require.Eventually(t, "the waiters", func() bool { return leader.status().Waiters == before+3 })
}

func observeRules3Table(d *deployment, f *facts) {
	t, tokens := d.t, map[string]uint64{}
	for _, n := range d.nodes {
		node, locks, history := fmt.Sprintf("node %d: ", n.number), locksOf(n), historyOf(n)
		f.add(node+"fingerprint", n.status().Fingerprint)
		f.add(node+"rules", n.status().Rules.Active)
		f.add(node+"places", len(locks))
		for _, l := range locks {
			tokens[l.Key] = l.Token
			f.add(fmt.Sprintf("%s%s, token %d", node, l.Key, l.Token),
				fmt.Sprintf("owner %s, keys %d, holders %d, limit %d, place %s, note %q, address %s, hours left %.0f",
					l.Owner, l.Keys, l.Holders, l.Limit, l.Place, l.Note, l.Address, math.Round(l.Remaining/3600)))
		}
		f.add(node+"records of history", len(history))
		for _, e := range history {
			f.add(fmt.Sprintf("%send of %s, token %d", node, e.Key, e.Token),
				fmt.Sprintf("%s at %s after %.3f s, note %q", e.Reason, e.EndedAt.UTC().Format(time.RFC3339), e.Held, e.Note))
		}
	}
	c := connect2(t, d.leader().Addr, "")
	for _, part := range storeParts {
		acquire := func(number uint64, limit, try int, key string) string {
			return request2{lease: 60_000, number: number, limit: limit, try: try, keys: []string{part + key}}.frame()
		}
		number := requestNumbers[part]
		f.addTranscript(c, []step{
			{part + ": the free place of the semaphore", acquire(number+100, 3, 0, "/semaphore"), 1},
			{part + ": the full semaphore", acquire(number+110, 3, 0, "/semaphore"), 1},
			{part + ": a writer among readers", acquire(number+120, 1, 0, "/shared"), 1},
			{part + ": a stale try", acquire(number, 1, 5, "/repeated"), 1},
			{part + ": the next try", acquire(number, 1, 6, "/repeated"), 1},
			{part + ": release the set", release2(tokens[part+"/set-a"], part+"/set-a"), 1},
			{part + ": its second key", acquire(number+130, 1, 0, "/set-b"), 1},
		})
	}
}

// listedEnd is a record of /locks/history.
type listedEnd struct {
	Key, Reason, Note string
	Token             uint64    `json:",string"`
	EndedAt           time.Time `json:"ended_at"`
	Held              float64   `json:"held_s"`
}

func historyOf(n *node) (ends []listedEnd) {
	require.NoError(n.t, json.Unmarshal(get(n.t, n.HTTP, "/locks/history?limit=10000"), &ends))
	return ends
}
