package admission

import (
	"strconv"
	"testing"
)

// The rules are tested with whole servers in package loop. These tests cover what needs a large or a stopped one.

func newRegistry() *Registry {
	return &Registry{Account: func([]byte) Account { return Account{} }, Loads: func() uint64 { return 0 }}
}

func identified(r *Registry, host string) *Conn {
	c := new(Conn)
	r.Identify(c, nil, host)
	return c
}

func TestASearchIsBoundedAndTheNextOnesFindWhatItMissed(t *testing.T) {
	const samples = 10
	r := newRegistry()
	var conns []*Conn
	for i := range samples*sampleMax - 2 {
		conns = append(conns, identified(r, strconv.Itoa(i/2)))
		r.Add(conns[i], false)
	}
	for _, free := range conns[5000 : 5000+samples] {
		found := false
		for range samples {
			asked := 0
			v, _ := r.Place(identified(r, "new"), 1, func(c *Conn) bool {
				asked++
				return c != free
			})
			found = found || v.Conn == free
			if asked > sampleMax {
				t.Fatalf("%d connections were looked at", asked)
			}
		}
		if !found {
			t.Fatal("the only idle connection was not found")
		}
	}
}

// A full server asks this for every arrival, also in a storm of clients that it rejects.
func TestTheGarbageOfAnArrivalDoesNotGrowWithTheServer(t *testing.T) {
	allocations := func(conns int) float64 {
		r := newRegistry()
		for range conns {
			r.Add(identified(r, "old"), false)
		}
		return testing.AllocsPerRun(10, func() { r.HasChance("", "old") })
	}
	if small, large := allocations(1), allocations(sampleMax-1); large > small {
		t.Errorf("%v allocations on a large server, and %v on a small one", large, small)
	}
}

// A real client's attempt makes several searches, and only the last of them chooses.
func TestRepeatedAttemptsFindTheOnlyIdleConnection(t *testing.T) {
	for idle := range 4 {
		r := newRegistry()
		var conns []*Conn
		for i := range 3*sampleMax + 1 {
			conns = append(conns, identified(r, "old"))
			r.Add(conns[i], false)
		}
		var v Victim
		for range 4 {
			if v.Conn == nil && r.HasChance("", "new") {
				v, _ = r.Place(identified(r, "new"), 1, func(c *Conn) bool { return c != conns[idle] })
			}
		}
		if v.Conn != conns[idle] {
			t.Errorf("connection %d was not found", idle)
		}
	}
}

func TestAVictimStaysIfSomethingHasChangedSinceItWasChosen(t *testing.T) {
	for change, apply := range map[string]func(r *Registry, victim, other, newcomer *Conn){
		"nothing":               func(*Registry, *Conn, *Conn, *Conn) {},
		"it has sent a request": func(_ *Registry, victim, _, _ *Conn) { victim.IdleAt.Store(InUse) },
		"it has closed":         func(r *Registry, victim, _, _ *Conn) { r.Remove(victim) },
		"it is its host's last": func(r *Registry, _, other, _ *Conn) { r.Remove(other) },
		"the newcomer has gone": func(r *Registry, _, _, newcomer *Conn) { r.Remove(newcomer) },
	} {
		r := newRegistry()
		victim, other, newcomer := identified(r, "old"), identified(r, "old"), identified(r, "new")
		r.Add(victim, false)
		r.Add(other, false)
		v, _ := r.Place(newcomer, 1, func(c *Conn) bool { return c != victim })
		apply(r, victim, other, newcomer)
		if evicted := r.Evict(v); evicted != (change == "nothing") {
			t.Errorf("%s: evicted: %v", change, evicted)
		}
	}
}

// The newcomer's loop hears of the slot a moment after Evict. Were the newcomer evicted in that moment, its slot would be
// both passed on and released, and the server would exceed its limit from then on.
func TestANewcomerIsNoVictimBeforeItHasTakenItsSlot(t *testing.T) {
	r := newRegistry()
	r.Add(identified(r, "old"), false)
	r.Add(identified(r, "old"), false)
	first, second := identified(r, "first"), identified(r, "second")
	second.HasLease = true // so it may evict anybody
	if v, _ := r.Place(first, 1, func(*Conn) bool { return false }); !r.Evict(v) {
		t.Fatal("the first newcomer got no slot")
	}
	allButFirst := func(c *Conn) bool { return c != first }
	if v, _ := r.Place(second, 1, allButFirst); v.Conn != nil {
		t.Fatal("the first newcomer was chosen before it had taken its slot")
	}
	r.Add(first, false)
	if v, _ := r.Place(second, 1, allButFirst); v.Conn != first {
		t.Error("the first newcomer can never be evicted")
	}
}
