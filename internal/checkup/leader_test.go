package checkup

import (
	"strings"
	"testing"

	"ticketing/internal/api"
)

func TestWhenALeaderIsSlow(t *testing.T) {
	type (
		views   = []*api.Status
		figures = [3]float64 // in milliseconds, by member; node 1 leads
	)
	const far, starved = "The leader, node 1, is far from the other members: ", "The leader, node 1, is starved of CPU: "
	near, idle, apart := figures{0.3, 0.3, 0.2}, figures{0.6, 0.6, 0.6}, figures{20, 0.3, 0.2}
	for name, c := range map[string]struct {
		roundTrips, waits figures
		spoil             func(views)
		want, lead        string
	}{
		"healthy":             {roundTrips: near, waits: idle},
		"equally far":         {roundTrips: figures{70, 60, 60}, waits: idle},
		"equally busy":        {roundTrips: near, waits: figures{30, 8, 12}},
		"in another zone":     {roundTrips: figures{3.1, 0.2, 0.2}, waits: idle},
		"a slow follower":     {roundTrips: figures{0.3, 40, 0.3}, waits: figures{0.6, 0.6, 40}},
		"far, or starved":     {roundTrips: apart, waits: figures{0.6, 10, 10}},
		"a new member":        {roundTrips: figures{20, 0, 0.2}, waits: figures{0.6, 0, 0.6}},
		"a new leader":        {roundTrips: figures{0, 0.3, 0.2}, waits: figures{0, 0.6, 0.6}},
		"two voters":          {apart, idle, func(v views) { v[0].Members[1].Kind = api.KindSpare }, "", ""},
		"no leader":           {apart, idle, func(v views) { v[0].Members[0].Role = "" }, "", ""},
		"far":                 {apart, idle, nil, far + "a round trip to a quorum takes it 20ms, and node 3 only 200µs.", "3"},
		"starved":             {figures{2, 0.3, 0.3}, figures{25, 0.5, 0.6}, nil, starved + "it waits 25ms for a CPU whenever it wakes up, and node 2 only 500µs.", "2"},
		"just starved":        {near, figures{1.2, 0.1, 0.1}, nil, starved, "3"},
		"not quite starved":   {roundTrips: near, waits: figures{1.1, 0.1, 0.1}},
		"noise":               {roundTrips: near, waits: figures{1.25, 0.17, 0.5}}, // measured on equal members of a busy machine
		"far, and all busy":   {apart, figures{3, 3, 3}, nil, far, "3"},
		"the best is behind":  {apart, idle, func(v views) { v[0].Members[2].Condition = api.ConditionBehind }, far, "2"},
		"its disk is slow":    {apart, idle, func(v views) { v[2].Vitals.Disk.SyncS = 1 }, far, "2"},
		"it misses a member":  {apart, idle, func(v views) { v[0].Members[2].Unreached = []int{1} }, far, "2"},
		"nobody else is able": {apart, idle, func(v views) { v[1].Vitals.Disk.SyncS, v[2].Vitals.Disk.SyncS = 1, 1 }, "", ""},
	} {
		v := healthy()
		v[0].Members[0].Role = "leader"
		for i := range v[0].Members {
			v[0].Members[i].QuorumRoundTripS, v[0].Members[i].CPUWaitS = c.roundTrips[i]/1000, c.waits[i]/1000
		}
		if c.spoil != nil {
			c.spoil(v)
		}
		found := slowLeader(v)
		if c.want == "" && found == nil {
			continue
		}
		if c.want == "" || len(found) != 1 || !strings.HasPrefix(found[0].What, c.want) || !strings.Contains(found[0].Advice, `"ticket member lead `+c.lead+`"`) {
			t.Errorf("%s: %s", name, summary(found))
		}
	}
}
