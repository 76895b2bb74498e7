package provision

import (
	"testing"
	"time"

	"github.com/cockroachdb/pebble/v2/vfs"

	"ticketing/consensus"
	"ticketing/internal/memberlist"
	"ticketing/lock"
	"ticketing/test/kit/require"
)

// wantForceNeeded requires that a recovery is refused with a text, unless it is forced.
func wantForceNeeded(t *testing.T, fs vfs.FS, text string) {
	t.Helper()
	r := recovery(time.Hour)
	_, _, err := r.Run(fs, dir)
	wantError(t, err, text)
	r.Force = true
	_, _, err = r.Run(fs, dir)
	require.NoError(t, err)
}

// pairAt returns a list of the voter 1 and the survivor, node 2.
func pairAt(slot consensus.Slot, survivorVotes bool) consensus.MemberList {
	return consensus.MemberList{Cluster: consensus.ClusterID{1}, Slot: slot, Members: []consensus.Member{
		{Node: 1, Store: consensus.StoreID{1}, Voter: true, Addresses: consensus.Addresses{Client: "a:1", Peer: "a:2"}},
		{Node: 2, Store: consensus.StoreID{2}, Voter: survivorVotes, Addresses: here},
	}}
}

// Such a store would pass for one of a cluster that has no leases, and has never issued a token.
func TestASurvivorThatNeverCaughtUpNeedsForce(t *testing.T) {
	founder, err := memberlist.New("blue", 2, true, []string{"1=a:1,a:2", "2=b:1,b:2", "3=c:1,c:2"})
	require.NoError(t, err)
	joiner, err := memberlist.FromList("blue", [32]byte{1}, 2, pairAt(2, false))
	require.NoError(t, err)
	for _, m := range []*memberlist.List{founder, joiner} {
		fs := vfs.NewMem()
		require.NoError(t, m.CreateStore(fs, dir))
		wantForceNeeded(t, fs, "never caught up")
	}
	wantForceNeeded(t, write(t, vfs.NewMem(), joiner.Identity(), logOf(lock.Version)), "never caught up")

	caughtUp := logOf(lock.Version, lock.AppendAcquire(nil, 1, 1, 0, 60, []byte("k")))
	_, _, err = recovery(time.Hour).Run(write(t, vfs.NewMem(), joiner.Identity(), caughtUp), dir)
	require.NoError(t, err)
}

// --force overrides all of them at once, so none may hide behind another.
func TestARefusedRecoveryNamesEveryDoubt(t *testing.T) {
	fs, _ := survivorStore(t, consensus.MembershipRecord{Retired: consensus.Removed})
	_, _, err := recovery(time.Second).Run(fs, dir)
	wantError(t, err, "this store is removed")
	wantError(t, err, "shorter than a lease of 1m0s")
}

// That is what a second recovery finds once the new cluster has served, and it would end all its locks.
func TestASoleVoterIsNotRecoveredByMistake(t *testing.T) {
	alone := pairAt(1, true)
	alone.Members = alone.Members[1:]
	fs, _ := survivorStore(t, consensus.MembershipRecord{List: alone, Newest: alone})
	wantForceNeeded(t, fs, "the only voter")

	for name, record := range map[string]consensus.MembershipRecord{
		"a sole voter that was growing": {List: alone, Newest: pairAt(2, true)},
		"the spare of a sole voter":     {List: pairAt(2, false), Newest: pairAt(2, false)},
	} {
		fs, _ := survivorStore(t, record)
		if _, _, err := recovery(time.Hour).Run(fs, dir); err != nil {
			t.Errorf("%s: %v", name, err)
		}
	}
}
