package node

import (
	"fmt"
	"strings"
	"testing"

	"ticketing/consensus"
	"ticketing/lock"
)

func withStores(c *Config) { c.Consensus.Store = consensus.StoreID{byte(c.Consensus.Node)} }

// sayHello lets the others meet from.
func (tr *trio) sayHello(from *replica) {
	h, _ := from.node.Hello()
	for _, r := range tr.replicas {
		if r == from || r.node.Membership().At != 0 || h.At != 0 { // no test goes on after a replacement
			continue
		}
		if err := r.node.HandleHello(&h, Program{}); err != nil {
			tr.t.Fatal(err)
		}
	}
}

func TestReplaceRefusesWhatLooksLikeATypo(t *testing.T) {
	fresh, mistyped := consensus.StoreID{9}, consensus.StoreID{8}
	for _, c := range []struct {
		stopped, connected, force bool
		store                     consensus.StoreID
		want                      string
	}{
		{store: fresh, want: "still answers"},
		{store: fresh, connected: true, want: "still answers"},
		{store: fresh, stopped: true, want: "has not connected"},
		{store: mistyped, stopped: true, connected: true, want: "has not connected"},
		{store: fresh, stopped: true, connected: true, want: "<nil>"},
		{store: mistyped, force: true, want: "<nil>"},
	} {
		tr := newTrio(t, withStores, func(c *Config) { c.Settings.Version = lock.ExtendedVersion })
		leader := tr.leader(nil)
		id := tr.follower(leader).id()
		if c.stopped {
			tr.cut = id
		}
		tr.wait(4 * testElection)
		if c.connected && leader.node.HandleHello(&consensus.Hello{Node: id, Store: fresh}, Program{}) == nil {
			t.Fatal("an unknown store is admitted")
		}
		_, err := leader.node.Replace(id, c.store, c.force)
		tr.wait(testHeartbeat)
		replaced := leader.node.Membership().Stores[id-1] == c.store
		if !strings.Contains(fmt.Sprint(err), c.want) || replaced != (err == nil) {
			t.Errorf("%+v: error %v, replaced: %v", c, err, replaced)
		}
	}
}
