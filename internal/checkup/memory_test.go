package checkup

import (
	"errors"
	"regexp"
	"slices"
	"strings"
	"testing"

	"ticketing/internal/api"
)

// clusterInMemory returns the statuses of healthy members.
func clusterInMemory(size int) (views []*api.Status) {
	for node := 1; node <= size; node++ {
		s := &api.Status{Mode: "cluster", Cluster: "c", ClusterID: "1d", Node: node, Ready: true, MaxLeaseS: 60,
			Memory: &api.Memory{Quorum: size/2 + 1}, Vitals: new(api.Vitals)}
		for other := 1; other <= size; other++ {
			s.Members = append(s.Members, api.Member{Node: other, Peer: "peer:1", Kind: api.KindVoter, Up: true})
		}
		views = append(views, s)
	}
	return views
}

var adviceForDisks = regexp.MustCompile(`(?i)recover|disk|director|\bstores?\b|member (set|remove)|replace|third machine|stay held`)

func TestWhatIsSaidOfAClusterInMemory(t *testing.T) {
	type views = []*api.Status
	withoutVote := func(kind string, nodes ...int) func(views) {
		return func(v views) {
			for _, node := range nodes {
				v[0].Members[node-1].Kind = kind
			}
		}
	}
	lost := func(agoS, grantsInS float64) func(views) {
		return func(v views) {
			v[0].GrantsInS = grantsInS
			v[1].Memory.LastLoss = &api.Loss{What: "of something older", AgoS: agoS + 100}
			v[2].Memory.LastLoss = &api.Loss{What: "2 of the 3 machines had restarted", AgoS: agoS}
		}
	}
	alone := func(v views) {
		v[0].Ready, v[0].NotReady, v[0].Members[1].Up, v[0].Members[2].Up = false, "no leader", false, false
	}
	for name, c := range map[string]struct {
		size   int
		spoil  func(views)
		checks string // of all findings
		says   string // part of a finding
		banner string // part of the Problem; empty if there is none
	}{
		"nothing": {3, func(views) {}, "", "", ""},
		"one of three is down": {3, func(v views) { v[0].Members[2].Up = false },
			"peer_address no_spare_vote", "takes back its place by itself", "one more restart could cost all locks"},
		"one of three has restarted": {3, func(v views) {
			v[0].Members[2].Up = false
			v[0].Members[2].Applicant = true
		}, "peer_address no_spare_vote", "Node 3 runs, and waits to become a member", "Node 3 waits to become a member"},
		"one of three catches up": {3, withoutVote(api.KindLearner, 3), "learner no_spare_vote", "2 of the 3 members", "could cost all locks"},
		"one of five catches up":  {5, withoutVote(api.KindLearner, 3), "learner", "Node 3 does not vote yet", "even if another node fails"},
		// The three that are left would survive a loss on disk.
		"two of five wait for their votes": {5, withoutVote(api.KindSpare, 4, 5), "learner no_spare_vote", "3 of the 5", "could cost all locks"},
		"a broken link":                    {3, func(v views) { v[0].Members[1].Unreached = []int{3} }, "link no_spare_vote", "", "could cost all locks"},
		"a member is behind":               {5, func(v views) { v[0].Members[1].Condition = api.ConditionBehind }, "behind", "its CPU", "Node 2 is behind"},
		"a stale name":                     {3, func(v views) { v[0].Members[1].Fallback = "192.0.2.2:1" }, "peer_address", "its name in DNS", ""},
		"a restored snapshot": {5, func(v views) { v[0].Members[1].Up, v[0].Members[1].StaleStore = false, true },
			"stale_store", "restart the stale members", "Node 2 does not answer"},
		"a stop that waits":  {3, func(v views) { v[1].Memory.StopHeldBack = true }, "stop_held_back", "Node 2 has been told to stop", ""},
		"a forgotten member": {3, func(v views) { v[2].Memory.OtherSettingsAt = "192.0.2.9" }, "repair_blocked", "member at 192.0.2.9", ""},
		"no majority":        {3, alone, "not_ready peer_address peer_address", "votes of 1 of the 3 members, and needs 2", "all locks are lost"},
		"a countdown": {3, func(v views) { alone(v); v[0].Memory.GivesUpInS = 41.5 },
			"not_ready peer_address peer_address", "within 42s", "grants resume about 1m0s after that"},
		"no vote yet":              {3, func(v views) { v[0].Ready, v[0].NotReady, v[0].Role = false, "catching up", "learner" }, "not_ready", "", "catching up"},
		"a loss without a witness": {3, func(v views) { v[0].GrantsInS = 48 }, "waiting_period", "a majority had ended", "another 48s"},
		"a loss": {3, lost(12, 48), "waiting_period locks_lost", "node 3 gave up the last cluster 12s ago, " +
			"because 2 of the 3 machines had restarted. The cluster has repaired itself, and grants resume in 48s.", "another 48s"},
		"a recent loss":                   {3, lost(900, 0), "locks_lost", "warning locks_lost", ""},
		"an older loss":                   {3, lost(901, 0), "locks_lost", "note locks_lost", ""},
		"a loss of another day":           {3, lost(86401, 0), "", "", ""},
		"tokens ahead":                    {3, func(v views) { v[1].Memory.TokensAheadS = 90 }, "tokens_ahead", "1m30s ahead of the seed from the clock of node 2", ""},
		"a clock that catches up in time": {3, func(v views) { v[0].Memory.TokensAheadS, v[0].GrantsInS = 2, 58 }, "waiting_period", "", "58s"},
	} {
		v := clusterInMemory(c.size)
		c.spoil(v)
		found, banner := Examine(now, v...), ""
		if p := Problem(v[0]); p != nil {
			banner = p.What + ": " + p.Meaning
		}
		var checks []string
		said := banner
		for _, f := range found {
			checks, said = append(checks, f.Check), said+f.What+f.Advice
		}
		if !slices.Equal(checks, strings.Fields(c.checks)) || !strings.Contains(summary(found), c.says) {
			t.Errorf("%s: want %q with %q, got\n%s", name, c.checks, c.says, summary(found))
		}
		if !strings.Contains(banner, c.banner) || (banner == "") != (c.banner == "") {
			t.Errorf("%s: the banner is %q, want %q", name, banner, c.banner)
		}
		if word := adviceForDisks.FindString(said); word != "" {
			t.Errorf("%s: %q is for a cluster on disk: %s", name, word, said)
		}
	}
}

func TestOnlyAMemberOnDiskCanBeGivenAnotherAddress(t *testing.T) {
	for s, want := range map[*api.Status]bool{healthy()[0]: true, clusterInMemory(3)[0]: false} {
		if f := UnreachableFromHere(s, 2, "HTTP", "b:1", errors.New("no route")); strings.Contains(f.Advice, "ticket member set 2") != want {
			t.Error(f.Advice)
		}
	}
}

func TestAMemberThatHasMissedALossIsNoSplitBrain(t *testing.T) {
	for name, c := range map[string]struct {
		ready       bool
		fingerprint string
		want        int
	}{"cut off": {false, "", 0}, "serving": {true, "", 1}, "with other members": {false, "f", 1}} {
		v := clusterInMemory(3)
		v[2].ClusterID, v[2].Ready, v[2].Fingerprint = "2d", c.ready, c.fingerprint
		found := SplitBrain([]Server{{"a", v[0]}, {"c", v[2]}})
		if len(found) != c.want || adviceForDisks.MatchString(summary(found)) {
			t.Errorf("%s: %s", name, summary(found))
		}
	}
}
