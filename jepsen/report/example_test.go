package report_test

import (
	"cmp"
	"fmt"
	"math"
	"math/rand/v2"
	"slices"
	"time"

	"ticketing/jepsen"
	"ticketing/jepsen/record"
	"ticketing/test/model/history"
)

const second = int64(time.Second)

// example is a run that never was: what a plan would do to nodes and clients, as
// a healthy cluster might live through it. The same arguments give the same run.
type example struct {
	*rand.Rand
	run    *record.Run
	leader int
	token  uint64
	client int
}

// goodRun is a passing run with the given number of clients, and roughly that of
// requests.
func goodRun(seed uint64, length time.Duration, clients, requests int) *record.Run {
	x := &example{Rand: rand.New(rand.NewPCG(seed, 1)), leader: 1, token: 1_700_000_000_000_000, run: &record.Run{
		Seed: seed, Command: fmt.Sprintf("ticketjepsen --seed %d --for %v --faults kill,pause,partition", seed, length),
		Version: "v0.1.0-example", Nodes: 3, Started: "2026-03-01T12:00:00Z", End: int64(length),
		Digests: []record.Digest{{Node: 1, Index: 1024, Hash: "5be0"}, {Node: 2, Index: 1024, Hash: "5be0"}},
	}}
	x.events(length)
	workloads := []string{"contend", "handoff", "register", "soak"}
	pause := float64(length) * float64(clients) / float64(requests)
	for k := range clients {
		x.work(workloads[k%len(workloads)], pause)
	}
	slices.SortStableFunc(x.run.Ops, func(a, b record.Op) int { return cmp.Compare(a.Call, b.Call) })
	x.judge()
	return x.run
}

// badRun is goodRun, but that a key was granted while it was held. The requests
// that show it are the first two of the verdict.
func badRun(seed uint64, length time.Duration, clients, requests int) *record.Run {
	r := goodRun(seed, length, clients, requests)
	var grants []int
	for i, o := range r.Ops {
		if o.Outcome == history.Granted && o.Workload == "contend" && o.Call > r.End/3 {
			grants = append(grants, i)
		}
	}
	first, then := &r.Ops[grants[0]], &r.Ops[grants[1]]
	then.Key = first.Key
	r.Verdicts[1] = record.Verdict{Check: "mutual exclusion", Result: record.Violated, Ops: grants[:2], Findings: []string{
		fmt.Sprintf("key %q: granted while it was held: %v, and then %v", first.Key, first, then),
	}}
	r.Verdicts[1].First = &record.Violation{At: then.Return, Summary: "Two holders", Keys: then.Keys(), Ops: grants[:2]}
	return r
}

func (x *example) events(length time.Duration) {
	add := func(from, until time.Duration, kind string, nodes []int, what string) {
		x.run.Events = append(x.run.Events, record.Event{From: int64(from), Until: int64(until), Kind: kind, Nodes: nodes, What: what})
	}
	for n := 1; n <= 3; n++ {
		add(0, 0, record.StartKind, []int{n}, "started")
	}
	add(300*time.Millisecond, 300*time.Millisecond, record.LeaderKind, []int{1}, "leads with ballot 1.1")
	limits := jepsen.Limits{Election: 500 * time.Millisecond, Lease: 5 * time.Second}
	plan := jepsen.Draw(x.run.Seed, length, jepsen.Kinds, 3, 16, limits)
	for _, r := range plan.Rounds {
		for _, f := range r.Faults {
			nodes := f.Nodes
			if f.AtLeader {
				nodes = []int{x.leader}
			}
			add(f.From, f.Until, string(f.Kind), nodes, f.String())
			if f.AtLeader {
				x.leader = x.leader%3 + 1
				at := f.From + 800*time.Millisecond
				add(at, at, record.LeaderKind, []int{x.leader}, "leads")
			}
		}
		add(r.Calm, r.End, record.CalmKind, nil, "calm")
	}
}

// work is what the clients do who are at work one after the other in one place.
func (x *example) work(workload string, pause float64) {
	x.client++
	for at := x.Int64N(second); at < x.run.End-second; {
		o := record.Op{Workload: workload, Node: 1 + x.IntN(3)}
		o.Client, o.Conn = x.client, x.client
		o.Key = fmt.Sprintf("%s-%d", workload, at/(10*second))
		o.Kind, o.Lease, o.Owner = history.Acquire, 5, uint64(x.client)
		if x.IntN(2) == 0 {
			o.Kind, o.Token, o.Owner, o.Lease = history.Release, x.token, 0, 0
		} else if workload == "handoff" {
			o.Wait = 3
		}
		o.Call = at
		o.Return = at + int64(1e6*math.Exp(x.NormFloat64()*0.6))
		x.answer(&o)
		if o.Outcome == history.Unknown {
			x.client++
		}
		x.run.Ops = append(x.run.Ops, o)
		at = o.Return + int64(x.ExpFloat64()*pause)
	}
}

// answer decides a request's outcome. One sent just before a leader change may stay
// unanswered.
func (x *example) answer(o *record.Op) {
	for i := range x.run.Events {
		e := &x.run.Events[i]
		if e.Kind == record.LeaderKind && e.From > second && o.Call < e.From && o.Call > e.From-second {
			o.Return = e.From + x.Int64N(second/5)
			if x.IntN(2) == 0 {
				o.Outcome = history.Unknown
				return
			}
		}
	}
	switch {
	case o.Kind == history.Release:
		o.Outcome = history.Released
	case x.IntN(8) == 0:
		o.Outcome = history.TimedOut
		o.Return += int64(o.Wait) * second
	default:
		x.token++
		o.Outcome, o.Token = history.Granted, x.token
	}
}

func (x *example) judge() {
	for _, check := range []string{"answers", "mutual exclusion", "tokens", "fairness", "linearizable", "register", "digests", "nodes", "not vacuous"} {
		x.run.Verdicts = append(x.run.Verdicts, record.Verdict{Check: check, Result: record.OK, Findings: []string{}, Ops: []int{}})
	}
	count := map[history.Outcome]int{}
	for _, o := range x.run.Ops {
		count[o.Outcome]++
	}
	x.run.Counts = []record.Count{
		{Name: "requests", Value: len(x.run.Ops), Least: 1000}, {Name: "grants", Value: count[history.Granted], Least: 100},
		{Name: "time-outs", Value: count[history.TimedOut], Least: 10}, {Name: "unknowns", Value: count[history.Unknown]},
	}
}
