package bootstrap

import (
	"cmp"
	"slices"
	"strings"
	"testing"
	"time"

	"ticketing/consensus"
	"ticketing/internal/provision"
	"ticketing/lock"
	"ticketing/proto/peer"
	"ticketing/test/kit/need"
)

// This file gives the machines a past: recoveries, new foundings, disks that come back or are mounted
// late, and settings that differ. The operator does only what the manual asks for, and old stores never
// return as a majority of the machines, or of their own cluster.

func TestAClustersPastCannotHarmIt(t *testing.T) {
	need.Slow(t)
	first, repairs := need.Seed(t), map[string]int{}
	for i := range need.Size[uint64](30, 1000) {
		if w := runHistory(first+i, repairs); w.err != nil {
			t.Fatalf("TEST_SEED=%d: %v\n%s", first+i, w.err, strings.Join(w.trace, "\n"))
		}
	}
	t.Log("repairs:", repairs)
}

// In this history, the only voter gets an old disk just after two machines have joined it.
func TestMachinesComeTogetherAgainAfterAnOldDiskHasReplacedTheOnlyVoter(t *testing.T) {
	w := runHistory(598237356, map[string]int{})
	isRetiredJoiner := func(s *store) bool {
		own, _ := s.possibleLists()[0].Member(s.Self)
		return s.record.Retired == consensus.Superseded && !own.Voter
	}
	if w.err != nil || !slices.ContainsFunc(w.stores, isRetiredJoiner) {
		t.Errorf("the history fails, or retires no joiner: %v", w.err)
	}
}

func runHistory(seed uint64, repairs map[string]int) *world {
	w := newWorld(seed)
	w.foundAnew()
	for era := 0; era < 6 && w.err == nil; era++ {
		if era > 0 {
			pick(w, []func(){w.foundAnew, w.loseMajority, w.loseMajority, w.mountLate, func() {}})()
		}
		w.pace = pick(w, []float64{0.5, 0.8, 1})
		for range w.rng.IntN(25) {
			if w.rng.IntN(5) == 0 {
				w.bringBackDisk()
			}
			w.inject(crashesAndPartitions)
			w.passSomeTime()
		}
		w.endFaults()
		w.checkMajorityServes()
		w.takeOutOldDisks()
		w.repairUntilWhole(anyWipes, repairs)
		w.checkMajorityServes()
	}
	return w
}

// giveUpCluster stops all machines, and takes their disks out. The clock may go back meanwhile.
func (w *world) giveUpCluster() {
	for _, h := range w.hosts {
		h.wipe()
	}
	if w.rng.IntN(8) == 0 {
		w.note("the clock goes back")
		w.clockBehind += time.Hour
	}
}

// foundAnew gives the right --grant-after to one machine only, and --token-floor to one.
func (w *world) foundAnew() {
	w.giveUpCluster()
	for _, h := range w.hosts {
		h.grantAfter, h.hasTokenFloor = pick(w, []time.Duration{0, lease / 4}), false
	}
	patient, careful := pick(w, w.hosts), pick(w, w.hosts)
	patient.grantAfter, careful.hasTokenFloor = lease, true
	w.note("found anew, with the right --grant-after on %s, and any --token-floor on %s", patient.Name, careful.Name)
}

// loseMajority recovers on a member, or on an old disk that somebody has found.
func (w *world) loseMajority() {
	survivor := pick(w, w.hosts).store
	if old := pick(w, w.stores); w.rng.IntN(4) == 0 && old.record.State == consensus.MemberVoter {
		survivor = old
	}
	w.giveUpCluster()
	w.recover(survivor)
}

// recover does what "ticketd recover" does, after the other machines have been emptied.
func (w *world) recover(old *store) {
	w.note("recover on %s, from generation %d", old.host.Name, old.Generation)
	next := old.Successor(old.host.Addresses)
	next.ID, next.GrantAfter = cmp.Or(old.record.ClusterID(), old.ID).Successor(consensus.ClusterID(w.newID())), lease
	if w.rng.IntN(4) == 0 { // release 1.3.0 has made it
		next.ID = consensus.ClusterID(w.newID())
	}
	next.TokenFloor = max(old.TokenFloor, provision.FloorAfter(old.tokenCounter, w.clockSeed(0), w.clockSeed(lease)))
	if w.clockBehind > 0 && (old.tokenCounter == 0 || old.tokenCounter+1<<32 < w.client.highest) {
		next.TokenFloor = w.tokenFloor() // the manual asks for the flag if both the store and the clock are far behind
	}
	old.leftBehind = true
	w.create(old.host, next)
}

// mountLate starts a machine without its disk, which bringBackDisk may mount later.
func (w *world) mountLate() {
	h := pick(w, w.hosts)
	w.note("start %s without its disk", h.Name)
	h.wipe()
	w.start(h)
}

// bringBackDisk gives a machine a disk that it had before.
func (w *world) bringBackDisk() {
	if len(w.stores) == 0 {
		return
	}
	s := w.stores[len(w.stores)-1-w.rng.IntN(min(len(w.stores), 3*len(w.hosts)))]
	h := s.host
	returned := []*store{s}
	for _, o := range w.where(func(o *host) bool { return o != h && o.hasOldDisk }) {
		returned = append(returned, o.store)
	}
	if s == h.store || 2*len(returned) > len(w.hosts) || containMajority(returned) {
		return
	}
	w.note("%s gets back its disk of node %d in generation %d", h.Name, s.Self, s.Generation)
	h.wipe()
	h.store, h.hasOldDisk = s, true
	w.start(h)
}

// containMajority reports whether the stores are a majority of any list that one of them may go by.
func containMajority(stores []*store) bool {
	for _, s := range stores {
		for _, list := range s.possibleLists() {
			voters := slices.DeleteFunc(slices.Clone(stores), func(o *store) bool {
				m, _ := list.Member(o.Self)
				return !m.Voter || m.Store != o.Store && m.Store != consensus.StoreID{}
			})
			if 2*len(voters) > list.Voters() {
				return true
			}
		}
	}
	return false
}

// isOutvotedByOldDisks reports whether s is superseded because most voters in its list run old disks of later generations,
// which it must take for a recovery. One disk is enough for that while the others are still joining a sole voter.
func (w *world) isOutvotedByOldDisks(s *store) bool {
	list := s.possibleLists()[0]
	later := w.where(func(h *host) bool {
		m, _ := h.in(list)
		return m.Voter && h.hasOldDisk && h.store.Generation > s.Generation
	})
	return s.record.Retired == consensus.Superseded && 2*len(later) > list.Voters()
}

// possibleLists returns the list in force on the disk, and the later ones in its log.
func (s *store) possibleLists() []consensus.MemberList {
	inForce, _ := s.LatestOf(s.disk.Membership)
	lists := []consensus.MemberList{inForce}
	for _, e := range s.disk.Log {
		if list, ok := e.List(); ok && list.Slot > inForce.Slot {
			lists = append(lists, list)
		}
	}
	return lists
}

// takeOutOldDisks also empties the stores that those have retired, as their last message asks.
func (w *world) takeOutOldDisks() {
	for _, h := range w.where(func(h *host) bool {
		return h.hasOldDisk || h.store != nil && h.store.record.Retired != consensus.NotRetired
	}) {
		w.note("empty %s", h.Name)
		h.wipe()
	}
}

// checkMajorityServes fails unless the client gets its lock, if the machines that have kept their disks are a majority
// of the voters. A sole voter is left out, because it stops granting when another cluster dials it.
func (w *world) checkMajorityServes() {
	w.startAll()
	healthy := w.where(func(h *host) bool {
		return h.member != nil && !h.hasOldDisk && h.store.record.State == consensus.MemberVoter
	})
	if healthy == nil || 2*len(healthy) <= len(w.hosts) || slices.ContainsFunc(healthy, w.hasLostMajority) {
		return
	}
	before := w.client.highest
	for end := w.now + 30*second; w.client.highest == before && w.err == nil; w.step() {
		if w.now > end {
			w.noteStates()
			w.fail("a healthy majority grants nothing")
		}
	}
}

// clockSeed is where the wall clock says that tokens start, that long from now.
func (w *world) clockSeed(after time.Duration) uint64 {
	const tokensPerMicrosecond = 8
	return 1<<50 + uint64((time.Duration(w.now)+after-w.clockBehind).Microseconds()*tokensPerMicrosecond)
}

// tokenFloor is the flag that the manual asks for if the clock may have gone back.
func (w *world) tokenFloor() uint64 {
	if w.clockBehind == 0 {
		return 0
	}
	return w.client.highest
}

// settings are what package server makes of a machine's flags, its store and the clock.
func (w *world) settings(h *host) lock.Settings {
	s := lock.Settings{Version: lock.Version, MaxKeys: 1, MaxWaiters: 1, MaxWaitersPerKey: 1}
	list, _ := h.store.LatestOf(h.store.disk.Membership)
	own, _ := list.Member(h.store.Self)
	s.RaiseTokens = own.Voter && list.Voters() == 1
	if s.RaiseTokens || h.store.disk.Last() == 0 {
		s.TokenSeed = w.clockSeed(0)
	}
	all := w.flags(h).Max(h.store.adopted).Max(peer.Safeguards{WaitingPeriod: h.store.GrantAfter, TokenFloor: h.store.TokenFloor})
	s.GrantAfter, s.TokenSeed = lock.Time(all.WaitingPeriod), max(s.TokenSeed, all.TokenFloor)
	return s
}

func (w *world) flags(h *host) peer.Safeguards {
	if h.hasTokenFloor {
		return peer.Safeguards{WaitingPeriod: h.grantAfter, TokenFloor: w.tokenFloor()}
	}
	return peer.Safeguards{WaitingPeriod: h.grantAfter}
}
