//go:build compat

package compat

import (
	"bytes"
	"context"
	"errors"
	"fmt"
	"net/http"
	"strings"
	"testing"
	"time"

	"ticketing/client"
	"ticketing/proto"
	"ticketing/test/kit/cluster"
	"ticketing/test/kit/rawclient"
	"ticketing/test/kit/require"
)

// serveNewestRules returns once the server offers all that its version has.
func (v version) serveNewestRules(t *testing.T) *cluster.Server {
	if v.Rules == rules2 {
		return v.serveInMemory(t)
	}
	return v.serveRules3(t)
}

func TestGoClientWithoutRules4(t *testing.T) {
	forEach(t, beforeRules4, func(t *testing.T, released version) {
		ctx, s := patiently(t), released.serveNewestRules(t)
		c, err := client.Dial(ctx, []string{s.Addr})
		require.NoError(t, err)
		defer c.Close()
		idle := func(context.Context, *client.Lock) error { return nil }
		if err := c.Do(ctx, "job", idle, client.WithAtLeast(time.Hour)); !errors.Is(err, client.ErrUnsupported) {
			t.Errorf("at least: %v", err)
		}
		require.NoError(t, c.Do(ctx, "job", func(ctx context.Context, lock *client.Lock) error {
			if lock.Token() != nthToken(1) {
				t.Errorf("token %d: the refused call has taken the lock", lock.Token())
			}
			if err := c.Do(ctx, "job", idle, client.TryOnce()); !errors.Is(err, client.ErrTimeout) {
				t.Errorf("a second try: %v", err)
			}
			if err := c.ReleaseAfter(ctx, "job", lock.Token(), time.Hour); !errors.Is(err, client.ErrUnsupported) {
				t.Errorf("release later: %v", err)
			}
			return lock.Keep(ctx)
		}))
		require.NoError(t, c.Do(ctx, "job", idle, client.TryOnce()))
	})
}

func TestRunWithoutRules4WaitsInsteadOfReleasingLater(t *testing.T) {
	const atLeast = 700 * time.Millisecond
	forEach(t, beforeRules4, func(t *testing.T, released version) {
		s := released.serveNewestRules(t)
		cmd, began := today.ticket(t, s, "run", "job", "--at-least", atLeast.String(), "--no-linger", "--", "true"), time.Now()
		if r := run(t, cmd); r.end != succeeded || time.Since(began) < atLeast {
			t.Errorf("%s after %v: %s", r.end, time.Since(began), r.stderr)
		}
		if locks := locksOf(&node{Server: s, t: t}); len(locks) > 0 {
			t.Errorf("%+v is left", locks)
		}
	})
}

// Released clients know nothing of a holder that is done, and must simply find its key held.
func TestReleasedCommandsSeeADoneHolderAsHeld(t *testing.T) {
	forEachRelease(t, func(t *testing.T, released version) {
		s := today.serveNewestRules(t)
		connect2(t, s.Addr, "").exchange(acquire2(0, 1, 1, "job")+"D"+u64(nthToken(1))+u32(3600_000)+"job\n", 2)
		for line, want := range map[string]string{"run job --wait 0s -- true": "exit status 75", "locks": succeeded} {
			if r := run(t, released.ticket(t, s, strings.Fields(line)...)); r.end != want {
				t.Errorf("ticket %s: %s, want %s: %s", line, r.end, want, r.stderr)
			}
		}
	})
}

// A node passes HTTP calls on to a leader of any version, and must send it nothing new.
func TestHTTPCallsInAMixedCluster(t *testing.T) {
	t.Parallel()
	d := newCluster(t, release110)
	d.startNew(release110)
	old, upgraded := d.nodes[0], d.nodes[1]
	upgraded.start(today.server(t))
	for i, c := range []struct {
		leader, called *node
		parameters     string
	}{
		{old, upgraded, "&call_id=9f3c1e7a5b2d48c6a0e4f8d17b6c3a52&abandoned="},
		{upgraded, old, ""},
	} {
		d.elect(c.leader)
		require.Eventually(t, "a grant", func() bool {
			r := request(t, c.called.HTTP, fmt.Sprint("POST /acquire?shared=true&key=", i, c.parameters))
			return r.code == http.StatusOK
		})
		if r := request(t, upgraded.HTTP, releaseLaterRoute); !bytes.Contains(r.body, []byte("upgrade_required")) {
			t.Errorf("release later: %d %s", r.code, r.body)
		}
	}
}

// Inspect needs no new rules, so the members that confirm the leader's entry may be older.
func TestInspectAmongMembersOfRelease120(t *testing.T) {
	t.Parallel()
	d := newJoinedCluster(t, today, release120, release120)
	_, err := d.client().Acquire(patiently(t), "k", client.WithLease(3*time.Minute))
	require.NoError(t, err)
	require.Eventually(t, "an inspect to find the holder", func() bool {
		changeMembers(d, "lead", "1")
		c, err := rawclient.Dial(d.nodes[0].Addr, "")
		require.NoError(t, err)
		defer c.Close()
		r, err := c.Ask(proto.AppendInspect(nil, 7, []byte("k")))
		return err == nil && r.Inspected() && r.Holders == 1
	})
	d.settle() // an inspect in the log would have stopped the others
}
