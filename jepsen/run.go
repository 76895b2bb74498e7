// Package jepsen puts a cluster of real processes under real faults, has clients
// work on it meanwhile, and judges what they were answered. What will be done to
// the nodes, and when, is drawn before a run begins: see Draw.
package jepsen

import (
	"context"
	"errors"
	"fmt"
	"slices"
	"strings"
	"time"

	"ticketing/jepsen/record"
	"ticketing/jepsen/verdict"
	"ticketing/jepsen/work"
	"ticketing/test/cluster"
)

// Run lets clients work on a cluster, of which all nodes run, while the plan is
// carried out, and judges what they were answered. It starts what a fault has
// ended. An error says what the harness could not do; there is a record all the
// same, but for an error before the first request.
func Run(ctx context.Context, c Cluster, o Options) (*record.Run, error) {
	leader, err := c.Leader(ctx)
	if err != nil {
		return nil, err
	}
	status, err := c.Status(ctx, leader)
	if err != nil {
		return nil, err
	}
	start := time.Now()
	d, h := newDiary(start, o.Log), newHolds()
	watching, done := context.WithCancel(ctx)
	defer done()
	w := &watch{cluster: c, diary: d, holds: h, ballots: map[string]bool{}}
	w.begin(watching)
	crew := work.Start(c, work.Options{
		Seed: o.Seed, Start: start, Names: o.Workloads, Clients: o.Clients, Secret: o.Secret, Fingerprint: status.Fingerprint,
	})
	m := &nemesis{cluster: c, clients: crew, diary: d, holds: h}
	err = m.carryOut(ctx, o.Plan)
	stopping, cancel := context.WithTimeout(ctx, stopPatience)
	defer cancel()
	result := crew.Stop(stopping)
	w.compare(ctx)
	done()
	w.asking.Wait()

	run := &record.Run{
		Seed: o.Seed, Nodes: c.Size(), Started: start.Format(time.RFC3339), End: d.now(),
		Ops: result.Ops, Facts: result.Facts, Strays: result.Strays,
	}
	d.fill(run)
	run.Verdicts, run.Counts = verdict.Judge(run, verdict.Options{
		Drift: clockDrift, Search: searchTimeout, Slack: calmSlack, Least: least(o),
	})
	return run, err
}

// compare waits until there is an entry after which the states of all nodes can be
// compared.
func (w *watch) compare(ctx context.Context) {
	ctx, cancel := context.WithTimeout(ctx, comparePatience)
	defer cancel()
	_ = cluster.Poll(ctx, func() bool { return w.diary.common(w.cluster.Size()) != 0 }) // the verdict reports a lack
}

// least is what must have happened in a run for its verdict to mean anything.
func least(o Options) map[string]int {
	seconds := int(o.Plan.Length / time.Second)
	least := map[string]int{
		verdict.Requests:     seconds * leastRequestsPerSecond,
		verdict.Grants:       seconds * leastGrantsPerSecond,
		verdict.CalmPhases:   (len(o.Plan.Rounds) + 1) / 2,
		verdict.HandOffs:     seconds / leastEverySeconds,
		verdict.Expiries:     seconds / leastEverySeconds,
		verdict.TimeOuts:     seconds / leastEverySeconds,
		verdict.Wire3Answers: seconds * leastGrantsPerSecond,
	}
	if slices.Contains(o.Workloads, "sets") {
		least[verdict.SetGrants] = seconds / leastEverySeconds
	}
	for _, kind := range o.Plan.sure() {
		least[verdict.FaultCount+string(kind)] = 1
		switch kind {
		case KindKill, KindKillAll, KindPause, KindPower, KindPartition:
			least[verdict.LeaderChanges] = 2
			least[verdict.Unknowns] = 1
		}
	}
	return least
}

func lastLine(log string) string {
	log = strings.TrimSpace(log)
	return log[strings.LastIndexByte(log, '\n')+1:]
}

// Missing says in one error what a plan needs and this process lacks.
func Missing(kinds []Kind, missing func(what string) string) error {
	var errs []error
	for _, k := range kinds {
		if what := needs[k]; what != "" && missing(what) != "" {
			errs = append(errs, fmt.Errorf("the fault %s requires %s", k, missing(what)))
		}
	}
	return errors.Join(errs...)
}

// needs are the kinds of faults that not every process can do.
var needs = map[Kind]string{
	KindPower: "disks", KindDiskFull: "disks", KindDiskFreeze: "disks", KindWallClock: "wall-clock",
	KindSlowLinks: "proxies", KindResetLinks: "proxies",
}
