package checkup

import (
	"errors"
	"fmt"
	"slices"
	"strings"
	"testing"

	"ticketing/internal/api"
)

func TestRelayedHostsAreANoteAndAreNotCalledUnserved(t *testing.T) {
	for name, c := range map[string]struct {
		relayedByTwo, relayedByThree, stranded, redirected string // node 1 leads, and node 2 reports the last two
		want                                               []string
	}{
		"none":           {},
		"one follower":   {relayedByThree: "a", want: []string{"note relayed_clients [3] Clients on a have been served through a follower"}},
		"both followers": {relayedByTwo: "b", relayedByThree: "a b", want: []string{"note relayed_clients [2 3] Clients on a, b have"}},
		"many hosts":     {relayedByTwo: "a b c d e f", want: []string{"note relayed_clients [2] Clients on a, b, c, d, e and 1 more have"}},
		"short commands": {relayedByThree: "a", redirected: "a b", want: []string{
			"note relayed_clients [3] Clients on a have", "note redirects [2] Clients on b keep"}},
		"a host is only partly served": {relayedByTwo: "a", relayedByThree: "b", stranded: "a", want: []string{
			"critical stranded_clients [1] Clients on a reach", "note relayed_clients [3] Clients on b have"}},
	} {
		v := healthy()
		v[0].Members[0].Role = "leader"
		v[1].RelayedHosts, v[2].RelayedHosts = strings.Fields(c.relayedByTwo), strings.Fields(c.relayedByThree)
		v[1].StrandedHosts = strings.Fields(c.stranded)
		for host := range strings.FieldsSeq(c.redirected) {
			v[1].Redirected = append(v[1].Redirected, api.Redirected{Host: host})
		}
		found := Examine(now, v...)
		matches := func(f api.Finding, want string) bool {
			return strings.HasPrefix(fmt.Sprintf("%s %s %v %s", f.Severity, f.Check, f.Nodes, f.What), want)
		}
		if !slices.EqualFunc(found, c.want, matches) {
			t.Errorf("%s: %+v", name, found)
		}
		if p := Problem(v[1]); p != nil {
			t.Errorf("%s: the banner says %+v", name, p)
		}
	}
}

func TestAMachineThatDoesNotReachALockPortIsToldOfRelays(t *testing.T) {
	for kind, want := range map[string]string{"client": "depend on a follower's relay", "HTTP": "Callers here fail"} {
		if f := UnreachableFromHere(healthy()[0], 2, kind, "b:1", errors.New("no route")); !strings.Contains(f.Advice, want) {
			t.Errorf("for the %s port: %s", kind, f.Advice)
		}
	}
}
