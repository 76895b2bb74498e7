package loop

import (
	"cmp"
	"maps"
	"math/rand/v2"
	"slices"
	"strconv"
	"testing"

	"ticketing/lock"
)

func newOwners() *owners { return &owners{auth: &Auth{}} }

func (o *owners) seat(name string, host int, idle idleness) *seat {
	s := &seat{account: &Account{Name: name}, host: strconv.Itoa(host)}
	s.idle.Store(idle)
	o.add(s)
	return s
}

func TestOwnersStayRankedAndKeepNothingOfClosedConnections(t *testing.T) {
	o, r := newOwners(), rand.New(rand.NewPCG(1, 2))
	var open []*seat
	check := func() {
		want, got := map[[2]string]int{}, map[[2]string]int{}
		for _, s := range open {
			want[[2]string{s.account.Name, s.host}]++
		}
		for host := range o.admitted.hosts {
			got[[2]string{host.parent.key, host.key}] = host.count
		}
		for _, g := range append([]*group{&o.admitted}, o.admitted.ranked...) {
			if !slices.IsSortedFunc(g.ranked, func(a, b *group) int { return cmp.Compare(b.count, a.count) }) || len(g.children) != len(g.ranked) {
				t.Fatalf("the children of %q are out of order", g.key)
			}
		}
		if !maps.Equal(got, want) || o.admitted.count != len(open) {
			t.Fatalf("got %v, want %v", got, want)
		}
	}
	for step := 0; step < 1000 || len(open) > 0; step++ {
		if step < 1000 && r.IntN(100) < 55 || len(open) == 0 {
			open = append(open, o.seat(strconv.Itoa(r.IntN(4)), r.IntN(12), notIdle))
		} else {
			i := r.IntN(len(open))
			o.remove(open[i])
			open = slices.Delete(open, i, i+1)
		}
		check()
	}
}

func TestTheSearchIsBoundedAndBusyHostsHideNoIdleConnection(t *testing.T) {
	const hosts = 4 * seatsSampled
	o := newOwners()
	for i := range 2 * hosts {
		o.seat("a", i/2, 1).id = 1
	}
	idle := o.seat("a", hosts, 1)
	for range 1000 { // each finds it with a chance of one in eight
		asked := 0
		v, ok := o.claim(&seat{account: &Account{Name: "b"}}, func(c lock.Conn) bool {
			asked++
			return c == 1
		})
		if asked > seatsSampled+seatsSampledPerHost {
			t.Fatalf("%d connections were looked at", asked)
		}
		if ok && v.seat == idle {
			return
		}
	}
	t.Error("the idle connection was never found")
}
