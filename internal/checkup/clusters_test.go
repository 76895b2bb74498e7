package checkup

import (
	"strings"
	"testing"

	"ticketing/internal/api"
)

// memberOf returns a ready member whose list has a store for each letter. A dot is a store that is not known.
func memberOf(clusterID, stores string, changes ...func(*api.Status)) *api.Status {
	s := &api.Status{Cluster: "prod", ClusterID: clusterID, Fingerprint: "f", Node: 1, Ready: true}
	for i, store := range stores {
		s.Members = append(s.Members, api.Member{Node: i + 1, Store: strings.Trim(string(store), ".")})
	}
	for _, change := range changes {
		change(s)
	}
	return s
}

func TestTwoClustersAreFoundByTheirIdentitiesAndNotByLag(t *testing.T) {
	unready := func(s *api.Status) { s.Ready = false }
	claimed := func(s *api.Status) { s.Ready, s.ClaimedBy = false, &api.Claim{Node: 2} }
	otherFirstList := func(s *api.Status) { s.Fingerprint = "g" }
	for name, c := range map[string]struct {
		a, b *api.Status
		two  bool
	}{
		"one cluster":                        {memberOf("x", "abc"), memberOf("x", "abc"), false},
		"init was repeated":                  {memberOf("x", "abc"), memberOf("y", "d"), true},
		"neither has a leader":               {memberOf("x", "abc", unready), memberOf("y", "d", unready), true},
		"another first list, oldest release": {memberOf("", "..."), memberOf("y", "d", otherFirstList), true},
		"founded twice":                      {memberOf("", "abc"), memberOf("", "def"), true},
		"one has no ID":                      {memberOf("", "abc"), memberOf("y", "d"), true},
		"one has no ID, the other stopped":   {memberOf("", "abc"), memberOf("y", "d", claimed), true},
		"mixed releases":                     {memberOf("x", "abc"), memberOf("", "abc"), false},
		"a release without stores":           {memberOf("x", "abc"), memberOf("", "..."), false},
		"a list that lags":                   {memberOf("x", "ade"), memberOf("", "abc"), false},
		"a member that left long ago":        {memberOf("x", "def"), memberOf("x", "abc", unready), false},
		"a replacement that waits":           {memberOf("", "abc"), memberOf("", ".d.", unready), false},
		"another name":                       {memberOf("x", "abc"), memberOf("y", "d", func(s *api.Status) { s.Cluster = "test" }), false},
	} {
		for _, servers := range [][]Server{{{"a", c.a}, {"b", c.b}}, {{"b", c.b}, {"a", c.a}}} {
			found := SplitBrain(servers)
			if (found != nil) != c.two || c.two && (found[0].Check != TwoClusters || found[0].Severity != api.Critical || MayPass(found[0])) {
				t.Errorf("%s: %+v", name, found)
			}
		}
	}
}

func TestAMemberThatKnowsNothingHidesNoSplitBrain(t *testing.T) {
	blank := memberOf("", "...")
	if SplitBrain([]Server{{"a", blank}, {"b", memberOf("x", "abc")}, {"c", memberOf("y", "d")}}) == nil {
		t.Error("nothing is found")
	}
}
