package client_test

import (
	"context"
	"fmt"
	"slices"
	"strings"
	"sync"
	"testing"
	"time"

	"ticketing/client"
	"ticketing/server/servertest"
	"ticketing/test/kit/need"
	"ticketing/test/kit/require"
)

func TestHoldersListsASemaphoreOfSeveralPages(t *testing.T) {
	t.Parallel()
	const name, size = "a name with spaces", 150
	c := dial(t, servertest.Start(t).Addrs())
	var want []client.ListedHolder
	for place := range size {
		note := fmt.Sprint(strings.Repeat("é", 50), place)
		lock := require.Value(c.Acquire(t.Context(), name, client.WithLimit(size), client.WithNote(note), client.WithFixedLease(time.Hour)))
		want = append(want, client.ListedHolder{Token: lock.Token(), Note: note, Place: place, Done: place == 7})
		if place == 7 {
			require.NoError(t, lock.ReleaseAfter(t.Context(), time.Hour))
		}
	}
	token := require.Value(c.Acquire(t.Context(), "lock", client.WithNote("me"))).Token()
	for name, want := range map[string][]client.ListedHolder{name: want, "free": nil, "lock": {{Token: token, Note: "me", Place: -1}}} {
		if got := require.Value(c.Holders(t.Context(), name)); !slices.Equal(got.Holders, want) || got.WaitingPeriod {
			t.Errorf("%s has %+v", name, got)
		}
	}
}

func TestManyMembersThatJoinWatchAndListCostNoHolderItsLock(t *testing.T) {
	need.Nightly(t)
	size := need.SizeUnlessShort(100, 1000)
	addrs := servertest.Cluster(t, 3).Addrs()
	lock := require.Value(dial(t, addrs).Acquire(t.Context(), "k", client.WithRenewedLease(2*time.Second)))
	ctx, cancel := context.WithTimeout(t.Context(), 10*time.Minute)
	defer cancel()
	live := func(c *client.Client, note string) error {
		if _, err := c.Acquire(ctx, "group", client.Shared(), client.WithNote(note), client.WithFixedLease(time.Hour)); err != nil {
			return err
		}
		for _, err := range c.Watch(ctx, "group") {
			if err != nil {
				return err
			}
			if list, err := c.Holders(ctx, "group"); err != nil || len(list.Holders) == size {
				return err
			}
		}
		return nil
	}
	var members sync.WaitGroup
	for i := range size {
		c := dial(t, addrs, client.WithLeaderTimeout(time.Minute))
		members.Go(func() {
			if err := live(c, fmt.Sprintf("worker-%d.example:8080", i)); err != nil {
				t.Errorf("member %d: %v", i, err)
			}
		})
	}
	members.Wait()
	require.NoError(t, lock.Err())
	require.NoError(t, lock.Release(t.Context()))
}
