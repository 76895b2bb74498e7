package jepsen

import (
	"fmt"
	"slices"
	"strings"
)

// Kind is one way in which nodes, network or clients are disturbed.
type Kind string

// What each does from Fault.From on, and what ends it at Fault.Until.
const (
	KindKill       Kind = "kill"        // the process is killed, then started
	KindKillAll    Kind = "kill-all"    // all processes at once
	KindPause      Kind = "pause"       // the process is paused, then goes on
	KindPartition  Kind = "partition"   // links between nodes carry nothing: Fault.Cuts
	KindSlowLinks  Kind = "slow-links"  // links between nodes deliver late: Fault.Cuts
	KindResetLinks Kind = "reset-links" // connections between nodes are reset: Fault.Cuts
	KindPower      Kind = "power"       // the process is killed and its disk loses what was not synced, then it is started
	KindDiskFull   Kind = "disk-full"   // the disk takes no more, then it is freed and the process started if it has ended
	KindDiskFreeze Kind = "disk-freeze" // writes wait, then go on
	KindWipe       Kind = "wipe"        // the store is lost, and an empty one is put on the list of members in its place
	KindClock      Kind = "clock"       // the node's monotonic clock runs at another rate, then at 1
	KindClient     Kind = "client"      // a client's connection is reset, or carries nothing for a while
	KindWallClock  Kind = "wall-clock"  // the machine's wall clock is set off, then set right

	KindSilentHop   Kind = "silent-hop"   // open connections take bytes and pass nothing on, for good; new ones work: Fault.Cuts
	KindCorrupt     Kind = "corrupt"      // a byte of a follower's store is flipped, then the store is replaced
	KindCopy        Kind = "copy"         // copies of stores run beside their originals, then are killed
	KindRevert      Kind = "revert"       // the leader is restarted on an old snapshot of its disk, then its store is replaced
	KindClientPause Kind = "client-pause" // a client process is stopped while it holds a lock, then goes on
	KindUpgrade     Kind = "upgrade"      // node after node is restarted with the old program, then with the new one
	KindMembers     Kind = "members"      // the members are changed, and changed back: Fault.Change
	KindScript      Kind = "script"       // whatever Options.Script does

	KindKillMajority Kind = "kill-majority" // the smallest majority of the processes is killed, then started: Fault.Late
	KindStop         Kind = "stop"          // processes get SIGTERM at once, and each is started as soon as it has exited

	KindLostPackets Kind = "lost-packets" // packets between all nodes are dropped at random: Fault.LossPercent

	KindWipeAll    Kind = "wipe-all"    // all stores are lost, and the nodes found a new cluster
	KindRestoreAll Kind = "restore-all" // all stores are copied, and later replaced by those copies

	KindRevertAll       Kind = "revert-all"         // all disks go back to snapshots that were taken while the nodes ran
	KindRevertAllButOne Kind = "revert-all-but-one" // the same while one node is away, which keeps its store: Fault.Paused
)

// Kinds lists every kind of fault.
var Kinds = []Kind{KindKill, KindKillAll, KindPause, KindPartition, KindPower, KindDiskFull, KindDiskFreeze,
	KindWipe, KindCorrupt, KindCopy, KindRevert, KindClock, KindClient, KindClientPause, KindSlowLinks, KindResetLinks,
	KindSilentHop, KindUpgrade, KindMembers, KindScript, KindWallClock, KindKillMajority, KindStop, KindLostPackets,
	KindWipeAll, KindRestoreAll, KindRevertAll, KindRevertAllButOne}

// ParseKinds reads kinds from a list with commas between them. The error lists
// those that there are.
func ParseKinds(list string) ([]Kind, error) {
	var kinds []Kind
	for name := range strings.SplitSeq(list, ",") {
		k := Kind(strings.TrimSpace(name))
		switch {
		case !slices.Contains(Kinds, k):
			return nil, fmt.Errorf("unknown fault %q; choose from %s", k, KindNames())
		case slices.Contains(kinds, k):
			return nil, fmt.Errorf("the fault %q is named twice", k)
		}
		kinds = append(kinds, k)
	}
	return kinds, nil
}

// KindNames lists all kinds.
func KindNames() string {
	var names []string
	for _, k := range Kinds {
		names = append(names, string(k))
	}
	return strings.Join(names, ", ")
}

// takesNode reports whether a fault of this kind keeps a process or its disk from
// working, so that no other such fault may hit the same node meanwhile.
func (k Kind) takesNode() bool {
	switch k {
	case KindKill, KindKillAll, KindPause, KindPower, KindDiskFull, KindDiskFreeze, KindWipe, KindCorrupt, KindRevert,
		KindUpgrade, KindScript, KindKillMajority, KindStop:
		return true
	}
	return k.Forgets()
}

// onLinks reports whether a fault of this kind is done to links between nodes.
func (k Kind) onLinks() bool {
	return k == KindPartition || k == KindSlowLinks || k == KindResetLinks || k == KindSilentHop || k == KindLostPackets
}

func (k Kind) is(f Fault) bool { return f.Kind == k }

func (k Kind) onDisk() bool { return slices.Contains(needs[k], NeedDisks) }

// wipes reports whether a fault of this kind costs a node its store.
func (k Kind) wipes() bool {
	return k == KindWipe || k == KindCorrupt || k == KindRevert || k.Forgets()
}

// Forgets reports whether a fault of this kind makes a cluster on disk forget locks. Each such fault
// has to sit out a waiting period.
func (k Kind) Forgets() bool {
	return k == KindWipeAll || k == KindRestoreAll || k == KindRevertAll || k == KindRevertAllButOne
}

// needsAll reports whether a fault of this kind gives up stores, and so needs all other nodes.
func (k Kind) needsAll() bool { return k.wipes() || k == KindMembers }

// besideWipe reports whether a fault of this kind may share a round with one that needs all
// nodes. They must stay up and connected until the store is replaced. Such faults may follow
// each other. A copy would go on connecting with the store that is to be replaced.
func (k Kind) besideWipe() bool {
	return k.needsAll() || !k.onLinks() && !k.takesNode() && k != KindCopy
}
