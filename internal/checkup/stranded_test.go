package checkup

import (
	"strings"
	"testing"

	"ticketing/internal/api"
)

func TestStrandedClientsAreNamedWithAMemberThatTheyReach(t *testing.T) {
	type views = []*api.Status
	for name, c := range map[string]struct {
		atTwo, atThree string // the hosts that these nodes report; node 1 leads
		spoil          func(views)
		named, lead    string
	}{
		"none":                   {},
		"both followers see it":  {"a", "a", nil, "a", "2"},
		"one follower sees more": {"b", "a b", nil, "a, b", "3"},
		"many hosts":             {"a b c d e f g", "", nil, "a, b, c, d, e and 2 more", "2"},
		"a follower is behind":   {"a", "a", func(v views) { v[0].Members[1].Condition = api.ConditionBehind }, "a", "3"},
		"only a spare sees it":   {"a", "", func(v views) { v[0].Members[1].Kind = api.KindSpare }, "a", ""},
		"the leader is down":     {"a", "a", func(v views) { v[0].Members[0].Up = false }, "", ""},
		"the leader is full":     {"a", "a", func(v views) { v[0].Members[0].RefusesClients = true }, "", ""},
		"a follower is full":     {"a", "a", func(v views) { v[0].Members[2].RefusesClients = true }, "a", "2"},
		"the leader has changed": {"a", "", func(v views) { v[1].Leader = "former:5225" }, "", ""},
	} {
		v := healthy()
		v[0].Members[0].Role = "leader"
		v[1].StrandedHosts, v[2].StrandedHosts = strings.Fields(c.atTwo), strings.Fields(c.atThree)
		if c.spoil != nil {
			c.spoil(v)
		}
		found := strandedClients(v)
		if c.named == "" && found == nil {
			continue
		}
		if len(found) != 1 || found[0].What != "Clients on "+c.named+" reach a follower, but not the leader, node 1." {
			t.Errorf("%s: %s", name, summary(found))
			continue
		}
		_, rest, _ := strings.Cut(found[0].Advice, `"ticket member lead `)
		if lead, _, _ := strings.Cut(rest, `"`); lead != c.lead {
			t.Errorf("%s: %s", name, found[0].Advice)
		}
	}
}
