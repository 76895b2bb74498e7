package admin

import (
	"strings"
	"testing"

	"ticketing/internal/api"
	"ticketing/internal/checkup"
)

func TestAssessSaysWhatIsWrongAndWhetherALossIsSurvived(t *testing.T) {
	for _, c := range []struct {
		members  string   // see clusterStatus
		cut      [][2]int // the first does not reach the second
		summary  string
		survives bool
	}{
		{"uuu", nil, "", true},
		{"uuu", [][2]int{{3, 2}}, "nodes 2 and 3 do not reach each other", false},
		{"uud", [][2]int{{1, 3}, {2, 3}}, "node 3 does not answer", false},
		{"uhu", nil, "the disk of node 2 hangs", false},
		{"ubx", nil, "node 3 has lost its store, and node 2 is behind", false},
		{"uls", nil, "node 3 is stopping, and node 2 does not vote yet", false},
		{"uur", nil, "", true},
		{"uur", [][2]int{{2, 3}}, "nodes 2 and 3 do not reach each other", false},
		{"urr", nil, "it is unknown whether nodes 2 and 3 reach each other", false},
		{"uuuuh", nil, "the disk of node 5 hangs", true},
		{"uuuhh", nil, "the disks of nodes 4 and 5 hang", false},
		{"uuuuu", [][2]int{{2, 3}}, "nodes 2 and 3 do not reach each other", true},
		{"uuuud", [][2]int{{2, 3}, {2, 4}}, "node 5 does not answer, and nodes 2 and 3 do not reach each other, and nodes 2 and 4 do not reach each other", false},
		{"uurrr", nil, "", true},
		{"uuuS", nil, "", true},
		{"uuuDL", [][2]int{{1, 5}}, "", true},
		{"uudS", nil, "node 3 does not answer", false},
		{"u", nil, "", false},
		{"uLL", nil, "", false},
		{"uLu", nil, "there are only two voters, so both are needed", false},
		{"uuuu", nil, "", true},
		{"uuudS", nil, "node 4 does not answer", false},
		{"urrrr", nil, "it is unknown whether nodes 2, 3, 4 and 5 reach each other", false},
	} {
		s := clusterStatus(c.members)
		for _, link := range c.cut {
			m := &s.Members[link[0]-1]
			m.Unreached = append(m.Unreached, link[1])
		}
		if a := api.Assess(&s); a.Summary() != c.summary || a.SurvivesLoss != c.survives {
			t.Errorf("%s with %v cut: %q, survives: %v", c.members, c.cut, a.Summary(), a.SurvivesLoss)
		}
		if p := checkup.Problem(&s); (p == nil) != (c.summary == "") || p != nil && !strings.EqualFold(p.What, c.summary) {
			t.Errorf("%s with %v cut: the problem is %+v", c.members, c.cut, p)
		}
	}
}

func TestProblemsWhileTheMembersChange(t *testing.T) {
	changing, recovered := clusterStatus("uuuSS"), clusterStatus("u")
	changing.Change, recovered.GrantsInS = &api.Change{What: "node 4 gets a vote"}, 89.2
	if api.Assess(&changing).SurvivesLoss {
		t.Error("a cluster is said to survive a loss in the middle of a change")
	}
	for want, s := range map[string]api.Status{
		"under way (node 4 gets a vote)": changing,
		"another 1m30s":                  recovered,
		"No answer from 2 of the 3 voters: nobody gets a lock until one is back": clusterStatus("sddSS"),
		"No answer from 1 of the 2 voters":                                       clusterStatus("sd"),
		"This node is not ready":                                                 clusterStatus("suuDD"),
	} {
		if p := checkup.Problem(&s); p == nil || !strings.Contains(p.What+": "+p.Meaning, want) {
			t.Errorf("the problem is %+v, want %q", p, want)
		}
	}
}

func TestAFullTableHidesNoFaultOfAMember(t *testing.T) {
	for members, want := range map[string]string{"uuu": "--max-keys is reached", "uud": "Node 3 does not answer", "urr": "It is unknown"} {
		s := clusterStatus(members)
		s.Role, s.Keys, s.Settings = "leader", 1, map[string]string{api.LimitKeys: "1"}
		if p := checkup.Problem(&s); p == nil || !strings.HasPrefix(p.What, want) {
			t.Errorf("%s: the problem is %+v, want %q", members, p, want)
		}
	}
}
