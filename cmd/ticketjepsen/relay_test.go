package main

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
	"ticketing/test/kit/require"
	"ticketing/test/model/history"
)

// runAgainstFollowers makes a run of one round, in which each kind of fault hits one follower and then the other.
// A drawn plan might hit only the leader. It returns the record as it is read back from its files.
func runAgainstFollowers(t *testing.T, kinds []jepsen.Kind, serverArgs ...string) *record.Run {
	c, err := testbed.New(testbed.Options{Program: cluster.Build(t, "ticketing/cmd/ticketd"), Dir: t.TempDir(), Nodes: 3, Args: serverArgs})
	require.NoError(t, err)
	t.Cleanup(func() { require.NoError(t, c.Close()) })
	require.NoError(t, c.StartAll())
	leader, err := c.Leader(t.Context())
	require.NoError(t, err)

	const settle, calm = 6 * time.Second, 8 * time.Second
	// The pause outlasts the patience of most clients.
	lengths := map[jepsen.Kind]time.Duration{jepsen.KindKill: 2 * time.Second, jepsen.KindPause: 8 * time.Second}
	var faults []jepsen.Fault
	at := 2 * time.Second
	for _, kind := range kinds {
		for _, follower := range []int{leader%3 + 1, (leader+1)%3 + 1} {
			faults = append(faults, jepsen.Fault{Kind: kind, Nodes: []int{follower}, From: at, Until: at + lengths[kind]})
			at += lengths[kind] + 2*time.Second
		}
	}
	round := jepsen.Round{Faults: faults, Calm: at + settle, End: at + settle + calm}
	// So many clients on so few keys mostly wait, and so each follower has open requests at any time.
	r, err := jepsen.Run(t.Context(), c, jepsen.Options{
		Plan: jepsen.Plan{Length: round.End, Nodes: 3, Settle: settle, Rounds: []jepsen.Round{round}},
		Seed: need.Seed(t), Workloads: []string{"contend", "register"}, Clients: 60, OnlyVersion2: true,
		Secret: []byte(testbed.Secret), Log: t.Output(),
	})
	require.NoError(t, err)
	dir := t.TempDir()
	require.NoError(t, record.Write(dir, r))
	r, err = record.Read(dir)
	require.NoError(t, err)
	return r
}

func countOf(r *record.Run, name string) record.Count {
	if i := slices.IndexFunc(r.Counts, func(c record.Count) bool { return c.Name == name }); i >= 0 {
		return r.Counts[i]
	}
	return record.Count{Name: name}
}

// judgeAgain checks the exit code and a part of the output of "ticketjepsen judge" for r.
func judgeAgain(t *testing.T, r *record.Run, exit int, part string) string {
	t.Helper()
	dir := t.TempDir()
	require.NoError(t, record.Write(dir, r))
	return expect(t, exit, part, "judge", dir)
}

func TestRequestsThatAreCutWithTheirFollowerAreJudged(t *testing.T) {
	need.Nightly(t)
	r := runAgainstFollowers(t, []jepsen.Kind{jepsen.KindKill, jepsen.KindPause})
	t.Log(judgeAgain(t, r, 0, "\nok"))
	for _, name := range []string{checker.RelayedGrants, checker.RelayedCutBy + "kill", checker.RelayedCutBy + "pause"} {
		if countOf(r, name).Value == 0 {
			t.Fatalf("the run has no %s", name)
		}
	}
	if countOf(r, checker.Relayed).Least == 0 {
		t.Error("the run would have passed without a relay")
	}

	// Relayed clients are now told that they do not hold locks whose leases cannot have ended.
	grants := map[uint64]*record.Op{}
	for i := range r.Ops {
		o := &r.Ops[i]
		if o.Outcome == history.Granted {
			grants[o.Token] = o
		} else if grant := grants[o.Token]; o.RelayedTo != 0 && o.Outcome == history.Released && o.Return-grant.Call < int64(time.Second/2) {
			o.Outcome = history.NotHeld
		}
	}
	judgeAgain(t, r, 1, "linearizable: violated")
}

// The verdict says nothing here, because the checks assume that a disconnect releases nothing.
func TestNoClientRoamsIfADisconnectReleasesLocks(t *testing.T) {
	need.Nightly(t)
	r := runAgainstFollowers(t, nil, "--release-on-disconnect")
	if c := countOf(r, checker.Relayed); c.Value != 0 || c.Least != 0 {
		t.Errorf("%+v", c)
	}
}
