package client_test

import (
	"errors"
	"strings"
	"testing"
	"time"

	"ticketing/client"
)

// test/ecosystem/fencing/recipes tests the fence against PostgreSQL.
func TestTheFenceRefusesBadArguments(t *testing.T) {
	c := dial(t, servers())
	limited, err := c.AcquireSet(t.Context(), []string{t.Name() + "/a", t.Name() + "/b"}, client.WithLimit(2))
	if err != nil {
		t.Fatal(err)
	}
	defer limited.Release(t.Context())
	for i, held := range []client.Held{nil, (*client.Lock)(nil), (*client.Set)(nil), &client.Lock{}, &client.Set{}, client.Receipt{}, limited} {
		if err := client.Fenced(t.Context(), nil, held, nil); !errors.Is(err, client.ErrArgument) {
			t.Errorf("lock %d: got %v", i, err)
		}
		if _, err := client.Covering(held, "a"); !errors.Is(err, client.ErrArgument) {
			t.Errorf("covering with lock %d: got %v", i, err)
		}
	}
	lock := acquire(t, c, t.Name())
	defer lock.Release(t.Context())
	if err := client.Fence(t.Context(), nil, lock); !errors.Is(err, client.ErrArgument) {
		t.Errorf("without a transaction, got %v", err)
	}
	if _, err := client.Covering(lock, ""); !errors.Is(err, client.ErrArgument) {
		t.Errorf("covering an empty name, got %v", err)
	}
}

func TestOnlyAnExclusiveLockCoversOtherNames(t *testing.T) {
	c := dial(t, servers())
	for kind, option := range map[string]client.AcquireOption{
		"exclusive": client.WithLimit(1), "semaphore": client.WithLimit(2), "shared": client.Shared(),
	} {
		lock, err := c.Acquire(t.Context(), t.Name()+"/lock/"+kind, option)
		if err != nil {
			t.Fatal(err)
		}
		defer lock.Release(t.Context())
		keys := []string{t.Name() + "/receipt/" + kind}
		receipt, err := c.AcquireAs(t.Context(), "job", keys, time.Minute, option)
		if err != nil {
			t.Fatal(err)
		}
		for _, held := range []client.Held{lock, receipt} {
			if _, err := client.Covering(held, "a"); errors.Is(err, client.ErrArgument) == (kind == "exclusive") {
				t.Errorf("%s %T: got %v", kind, held, err)
			}
		}
	}
}

func TestTheErrorForALargeSetNamesTheRecipe(t *testing.T) {
	_, err := dial(t, servers()).AcquireSet(t.Context(), strings.Split("abcdefghijklmnopq", ""))
	if !errors.Is(err, client.ErrArgument) || !strings.Contains(err.Error(), "docs/FENCING.md#lock-more-than-16-keys") {
		t.Errorf("got %v", err)
	}
}
