package jepsen

import (
	"context"
	"errors"
	"io"
	"strings"
	"testing"
	"testing/synctest"
	"time"

	"ticketing/internal/api"
	"ticketing/jepsen/record"
)

// flawed is a cluster that node 1 leads. Its members report good health, except for what flaw changes.
type flawed struct {
	*fake
	size int
	flaw func(s *api.Status)
}

func (c flawed) Size() int { return c.size }

func (c flawed) Status(_ context.Context, n int) (api.Status, error) {
	s := api.Status{Node: n, Role: "follower", Ready: true}
	if n == 1 {
		s.Role = "leader"
	}
	for _, member := range numbers(1, c.size) {
		s.Members = append(s.Members, api.Member{Node: member, Up: true})
	}
	c.flaw(&s)
	return s, nil
}

func separateFollowers(s *api.Status) { s.Members[1].Unreached = []int{3} }

func TestWhichClustersCanLoseAMember(t *testing.T) {
	reportNothing := func(s *api.Status) { s.Members[1].Unreported, s.Members[2].Unreported = true, true }
	for name, c := range map[string]struct {
		size int
		flaw func(*api.Status)
		want string // a part of the reason; empty: it can
	}{
		"healthy":             {3, func(*api.Status) {}, ""},
		"separated followers": {3, separateFollowers, "nodes 2 and 3 do not reach each other"},
		"the same among five": {5, separateFollowers, ""},
		"a member is down":    {3, func(s *api.Status) { s.Members[2].Up = false }, "node 3 does not answer"},
		"a hung disk":         {3, func(s *api.Status) { s.Members[2].Condition = api.ConditionDiskHung }, "hangs"},
		"a full disk":         {3, func(s *api.Status) { s.Members[2].DiskFull = true }, "no room"},
		"two voters":          {3, func(s *api.Status) { s.Members[2].Kind = api.KindLearner }, "only two voters"},
		"one voter":           {3, func(s *api.Status) { s.Members[1].Kind, s.Members[2].Kind = api.KindSpare, api.KindLearner }, "too few voters"},
		"no leader":           {3, func(s *api.Status) { s.Ready = false }, "no leader"},
		"no reports yet":      {3, reportNothing, "it is unknown"},
	} {
		got := whyNotRedundant(statusesOf(t.Context(), flawed{newFake(), c.size, c.flaw}))
		if !strings.Contains(got, c.want) || (got == "") != (c.want == "") {
			t.Errorf("%s: got %q, want %q", name, got, c.want)
		}
	}
}

// twoRoundsOf has one fault of the kind in each round.
func twoRoundsOf(kind Kind) Plan {
	return Plan{Nodes: 3, Length: seconds(20), Rounds: []Round{
		{Faults: []Fault{{From: seconds(1), Until: seconds(4), Kind: kind}}, Calm: seconds(6), End: seconds(10)},
		{Faults: []Fault{{From: seconds(11), Until: seconds(14), Kind: kind}}, Calm: seconds(16), End: seconds(20)},
	}}
}

func TestOnlyARunWithAScriptRefusesAnAttachedClusterThatCannotLoseAMember(t *testing.T) {
	errBegun := errors.New("the run has begun")
	begin := func(time.Time) (func(*record.Run) error, error) { return nil, errBegun }
	for kind, want := range map[Kind]string{KindScript: "do not reach each other", KindClient: errBegun.Error(), KindClientPause: errBegun.Error()} {
		synctest.Test(t, func(t *testing.T) {
			o := Options{Plan: twoRoundsOf(kind), Attached: true, Workloads: []string{"contend"}, Log: t.Output(), Sources: []Source{begin}}
			if _, err := Run(t.Context(), flawed{newFake(), 3, separateFollowers}, o); err == nil || !strings.Contains(err.Error(), want) {
				t.Errorf("%s: got %v, want %q", kind, err, want)
			}
		})
	}
}

func TestARunEndsIfItsFaultsLeaveTheClusterUnableToLoseAMember(t *testing.T) {
	for name, c := range map[string]struct {
		brokenBy string
		mendedAt time.Duration
		rounds   int
		fails    bool
	}{
		"in the first round": {"inject 1", time.Hour, 1, true},
		"in the last round":  {"inject 2", time.Hour, 2, true},
		"for a while":        {"inject 1", seconds(15), 2, false},
	} {
		synctest.Test(t, func(t *testing.T) {
			f := newFake()
			flaw := func(s *api.Status) {
				if f.felt(c.brokenBy) && time.Since(f.began) < c.mendedAt {
					separateFollowers(s)
				}
			}
			m := &nemesis{cluster: flawed{f, 3, flaw}, clients: fakeClients{f}, eventLog: newEventLog(f.began, io.Discard),
				reserved: newNodeReservations(), script: f.script, needsRedundancy: true}
			err := m.run(t.Context(), twoRoundsOf(KindScript))
			faults, _ := m.eventLog.count(KindScript)
			calmPhases, _ := m.eventLog.count(record.CalmKind)
			if (err != nil) != c.fails || faults != c.rounds || calmPhases != c.rounds {
				t.Errorf("%s: %d faults, %d calm phases, and the error %v", name, faults, calmPhases, err)
			}
		})
	}
}
