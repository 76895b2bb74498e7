package checker_test

import (
	"slices"
	"testing"
	"time"

	"ticketing/jepsen"
	"ticketing/jepsen/checker"
	"ticketing/jepsen/record"
	"ticketing/jepsen/testbed"
	"ticketing/test/kit/cluster"
	"ticketing/test/kit/need"
)

// neverResumed is a cluster whose paused nodes stay stopped, unknown to the harness.
type neverResumed struct{ *testbed.Cluster }

func (neverResumed) Resume(int) error { return nil }

func TestAMajorityStoppedForGoodIsNeverOK(t *testing.T) {
	need.Nightly(t)
	g, err := testbed.New(testbed.Options{Program: cluster.Build(t, "ticketing/cmd/ticketd"), Dir: t.TempDir(), Nodes: 3})
	if err != nil {
		t.Fatal(err)
	}
	defer g.Close()
	if err := g.StartAll(); err != nil {
		t.Fatal(err)
	}
	const s = time.Second
	stop := jepsen.Fault{Kind: jepsen.KindPause, Nodes: []int{1, 2}, From: 15 * s, Until: 17 * s}
	run, err := jepsen.Run(t.Context(), neverResumed{g}, jepsen.Options{
		Plan: jepsen.Plan{Length: 35 * s, Nodes: 3, Rounds: []jepsen.Round{
			{Calm: 6 * s, End: 14 * s}, {Faults: []jepsen.Fault{stop}, Calm: 24 * s, End: 35 * s},
		}},
		Seed: need.Seed(t), Workloads: []string{"contend", "soak"}, Clients: 4, Secret: []byte(testbed.Secret), Log: t.Output(),
	})
	if run == nil {
		t.Fatal(err)
	}
	run.Events = slices.DeleteFunc(run.Events, func(e record.Event) bool { return e.Kind == record.CalmKind && e.From > int64(stop.From) })
	withoutCalm, _ := checker.Judge(run, checker.Options{Slack: 4 * s, Search: time.Minute})
	for name, verdicts := range map[string][]record.Verdict{"as recorded": run.Verdicts, "without the last calm phase": withoutCalm} {
		v := verdicts[slices.IndexFunc(verdicts, func(v record.Verdict) bool { return v.Check == checker.Serves })]
		if t.Logf("%s: %s %q", name, v.Result, v.Findings); v.Result == record.OK {
			t.Errorf("%s: the run passes", name)
		}
	}
}
