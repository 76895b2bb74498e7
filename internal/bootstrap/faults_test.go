package bootstrap

import (
	"cmp"
	"slices"
	"strings"
	"testing"

	"ticketing/consensus"
	"ticketing/test/kit/need"
)

// severity says which faults a run has. Each includes those before it.
type severity int

const (
	crashesAndPartitions severity = iota
	oneWipeAtATime                // only while every machine is a voter; these runs must need no repair either
	anyWipes
	editedLists
	severities
)

func TestRandomFaultsEndInServiceOrADocumentedRepair(t *testing.T) {
	need.Slow(t)
	first, repairs := need.Seed(t), map[string]int{}
	for i := range need.Size[uint64](80, 5000) {
		if w := run(first+i, repairs); w.err != nil {
			t.Fatalf("TEST_SEED=%d: %v\n%s", first+i, w.err, strings.Join(w.trace, "\n"))
		}
	}
	t.Log("repairs:", repairs)
}

// run counts the repairs that were needed in repairs.
func run(seed uint64, repairs map[string]int) *world {
	w := newWorld(seed)
	all, level := w.hosts[0].list, severity(seed%uint64(severities))
	w.client.absent = true // wiped machines need --grant-after, and edited lists can make two clusters
	w.pace = pick(w, []float64{0.5, 0.8, 1})
	for range 10 + w.rng.IntN(40) {
		w.inject(level)
		w.passSomeTime()
	}
	w.endFaults()
	w.editLists(all, w.hosts)
	w.repairUntilWhole(level, repairs)
	return w
}

func (w *world) passSomeTime() {
	for range w.rng.IntN(pick(w, []int{3, 20, 20, 150})) { // a founding takes some 20 ticks
		w.step()
	}
}

func (w *world) endFaults() {
	w.note("the faults end")
	w.pace = 1
	clear(w.cut)
}

func (w *world) repairUntilWhole(level severity, repairs map[string]int) {
	for repaired := 0; w.err == nil && !w.settles(); repaired++ {
		repair := w.repair()
		w.note("repair: %s", repair)
		if repairs[repair]++; repair == "" || level <= oneWipeAtATime || repaired == len(w.hosts) {
			w.fail("the machines do not become one cluster")
		}
	}
}

func (w *world) inject(level severity) {
	h, other := pick(w, w.hosts), pick(w, w.hosts)
	switch fault := w.rng.IntN(12); {
	case fault == 0:
		w.note("crash %s", h.Name)
		h.crash()
	case fault == 1:
		w.note("cut %s from %s", h.Name, other.Name)
		w.cut[[2]*host{h, other}], w.cut[[2]*host{other, h}] = true, w.rng.IntN(4) > 0
	case fault == 2:
		w.note("heal")
		clear(w.cut)
	case fault <= 4 && (level >= anyWipes || level == oneWipeAtATime && w.isWhole()):
		w.note("wipe %s", h.Name)
		h.wipe()
	case fault <= 6 && level == editedLists:
		hosts := w.where(func(o *host) bool { return o == h || w.rng.IntN(2) == 0 })
		var list Machines
		for _, o := range hosts {
			list = append(list, o.Machine)
		}
		w.editLists(list, pick(w, [][]*host{hosts, hosts, {h}}))
	default:
		if down := w.where(func(o *host) bool { return o.applicant == nil && o.member == nil }); down != nil {
			h = pick(w, down)
			w.note("start %s", h.Name)
			w.start(h)
		}
	}
}

func (w *world) editLists(list Machines, hosts []*host) {
	for _, h := range hosts {
		if !slices.Equal(h.list, list) {
			w.note("restart %s with the list %s", h.Name, list)
			h.list = list
			h.crash()
			w.start(h)
		}
	}
}

func (w *world) where(is func(*host) bool) (hosts []*host) {
	for _, h := range w.hosts {
		if is(h) {
			hosts = append(hosts, h)
		}
	}
	return hosts
}

// checkFounder fails if a machine on the list has had a formed store for as long as a has been asking.
func (w *world) checkFounder(a *applicant) {
	for _, m := range a.plan.Machines {
		if s := w.at(m.Peer).store; s != nil && s.formedAt != 0 && s.formedAt < a.began && !s.leftBehind {
			w.fail("%s begins a founding although %s has a formed store", a.plan.Own.Name, m.Name)
		}
	}
}

// checkRecord follows each sync. A founder may get its vote only after every machine on its list has
// recorded the same stores. A machine has one store at a time, so none of them was in another cluster.
func (w *world) checkRecord(s *store) {
	before := s.record.State
	s.record, _ = consensus.DecodeMembership(s.disk.Membership)
	if s.record.State != consensus.MemberUnformed || s.record.Stores[0] != (consensus.StoreID{}) {
		s.formedAt = cmp.Or(s.formedAt, w.now)
	}
	if s.record.Retired != consensus.NotRetired && !s.leftBehind && !w.isOutvotedByOldDisks(s) {
		w.fail("%s is %v although it has kept its store", s.host.Name, s.record.Retired)
	}
	if before != consensus.MemberUnformed || s.record.State != consensus.MemberVoter {
		return
	}
	w.note("%s votes", s.host.Name)
	for _, m := range s.Members {
		if !slices.ContainsFunc(w.stores, func(o *store) bool { return o.host.IsAt(m.Peer) && o.record.Stores == s.record.Stores }) {
			w.fail("%s has formed a cluster without the founder %s", s.host.Name, m.Peer)
		}
	}
}

func (h *host) leads() bool { return h.member != nil && h.member.Serving() }

func (h *host) isForming() bool { return h.member != nil && h.member.Forming() }

// isIn reports whether the machine's store is on the list of leader.
func (h *host) isIn(leader *host) bool {
	return h.store != nil && hasStore(leader.member.List(), h.store.Self, h.store.Store)
}

// isWhole reports whether all machines are voters under one leader.
func (w *world) isWhole() bool {
	leaders := w.where((*host).leads)
	return len(leaders) == 1 && leaders[0].member.List().Voters() == len(w.hosts) && w.where(func(h *host) bool {
		return h.member == nil || !h.isIn(leaders[0]) || h.store.record.State != consensus.MemberVoter || h.member.out.Leader == 0
	}) == nil
}

func (w *world) startAll() {
	for _, h := range w.hosts {
		w.start(h)
	}
}

// settles starts all machines, and gives them time to become whole.
func (w *world) settles() bool {
	w.startAll()
	for end := w.now + 30*second; w.now < end; w.step() {
		if w.isWhole() {
			return true
		}
	}
	w.noteStates()
	return false
}

func (w *world) noteStates() {
	for _, h := range w.hosts {
		if h.applicant != nil {
			w.note("%s waits: %s", h.Name, h.applicant.reason)
		} else if h.member != nil {
			w.note("%s is node %d, %v, with the leader %d and the list of slot %d",
				h.Name, h.store.Self, h.store.record.State, h.member.out.Leader, h.member.List().Slot)
		}
	}
}

func (w *world) anySays(text string) bool {
	return w.where(func(h *host) bool { return h.applicant != nil && strings.Contains(h.applicant.reason, text) }) != nil
}

// repair does what the messages and the manual tell an operator to do. It returns "" if none of that applies.
func (w *world) repair() string {
	leaders, forming := w.where((*host).leads), w.where((*host).isForming)
	survivors := w.where(func(h *host) bool { return h.member != nil && !h.isForming() })
	claimed := w.where(func(h *host) bool { return h.member != nil && h.member.Status().Claim != nil })
	var name string
	var wiped []*host
	switch {
	case leaders != nil:
		if w.anySays(RepairMajority) || w.anySays(RepairFounding) {
			w.fail("a machine advises to give up a cluster that serves")
		}
		name = "empty the stores that are not of the serving cluster"
		wiped = w.where(func(h *host) bool { return h.store != nil && !h.isIn(leaders[0]) })
		if wiped == nil {
			return ""
		}
	case claimed != nil: // learners may have joined it
		name = "restart the sole voter that another cluster has dialled"
		claimed[0].crash()
	case w.anySays(RepairFounding) || w.anySays(RepairFounder) || len(forming) == len(w.hosts):
		if survivors != nil {
			w.fail("a machine advises to found again although %s is a member", survivors[0].Name)
		}
		name, wiped = "found again", forming
	case survivors != nil && w.hasLostMajority(survivors[0]):
		name, wiped = "recover", w.where(func(h *host) bool { return h != survivors[0] })
		w.recover(survivors[0].store)
	}
	for _, h := range wiped {
		h.wipe()
	}
	return name
}

// hasLostMajority reports whether half the voters' stores are gone, of the list in force at h or of a later one.
func (w *world) hasLostMajority(h *host) bool {
	lists := []consensus.MemberList{h.member.List()}
	for _, o := range w.where(func(o *host) bool { return o.isIn(h) }) {
		for _, e := range o.store.disk.Log {
			if list, ok := e.List(); ok && list.Slot > lists[0].Slot {
				lists = append(lists, list)
			}
		}
	}
	return slices.ContainsFunc(lists, func(list consensus.MemberList) bool {
		left := w.where(func(o *host) bool {
			m, _ := o.in(list)
			return m.Voter && o.store != nil && o.store.Store == m.Store
		})
		return 2*len(left) <= list.Voters()
	})
}
