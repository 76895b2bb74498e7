package bootstrap

import (
	"strings"
	"testing"
)

func TestNeighboursAreTheUnlistedHosts(t *testing.T) {
	p := planOf(t, "a:1,a:2 b:1,b:2 c:1,c:2")
	got := p.Neighbours([]string{"A:5225", "b:1", "d:5225", "e:1", "[2001:db8::1]:5225"})
	if want := "d:5226 e:2 [2001:db8::1]:5226"; strings.Join(got, " ") != want {
		t.Errorf("it asks %v, want %s", got, want)
	}
}

func TestOnlyAFellowFounderAmongTheNeighboursAllowsAFounding(t *testing.T) {
	p := planOf(t, "a,b,c")
	for name, c := range map[string]struct {
		neighbour Report
		waits     bool
	}{
		"a founder that is ahead":       {Report{Hash: p.Hash(), Forming: true}, false},
		"a cluster that has moved away": {Report{Hash: p.Hash()}, true},
		"another cluster":               {Report{}, true},
		"a founder of another cluster":  {Report{Forming: true}, true},
	} {
		if reason := p.CheckNeighbours([]Report{c.neighbour}); (reason != "") != c.waits {
			t.Errorf("%s: %q", name, reason)
		}
	}
}
