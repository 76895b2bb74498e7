package sim

import (
	"cmp"
	"fmt"
	"slices"
	"strings"

	"ticketing/jepsen/record"
	"ticketing/test/model/history"
)

// timeline converts a traced run into what jepsen/report draws.
func (sim *Simulation) timeline(f *Failure) *record.Run {
	s := &sim.checks.stats
	run := &record.Run{
		Seed: sim.seed, Nodes: sim.highestNumber(), Started: "in simulated time",
		End: int64(sim.now + sim.now/50 + 1), // a margin keeps the failure off the edge
		Ops: sim.recordedOps(), Events: sim.trace.events, Logs: sim.recordedLogs(f), Verdicts: sim.verdicts(f),
		Counts: []record.Count{
			{Name: "grants", Value: s.Grants}, {Name: "time-outs", Value: s.TimeOuts}, {Name: "log entries", Value: s.Slots},
			{Name: "leader terms", Value: s.Leaders}, {Name: "process exits", Value: s.Crashes}, {Name: "snapshots", Value: s.Snapshots},
		},
	}
	if from := sim.checks.calmFrom(); from < int64(sim.now) {
		run.Events = append(run.Events, record.Event{From: from, Until: run.End, Kind: record.CalmKind})
	}
	for i := range run.Events {
		run.Events[i].Until = min(run.Events[i].Until, run.End)
	}
	return run
}

func (sim *Simulation) highestNumber() (highest int) {
	for _, h := range sim.everyHost {
		highest = max(highest, int(h.id))
	}
	return highest
}

// recordedOps returns the requests. Request number n has index n-1.
func (sim *Simulation) recordedOps() (ops []record.Op) {
	releasedAt := map[int]int64{} // by connection, where a disconnect may release
	for _, o := range slices.Backward(sim.history) {
		if o.Kind == history.Gone {
			releasedAt[o.Conn] = o.Call
		}
	}
	for _, o := range sim.history {
		if o.number == 0 {
			continue
		}
		r := record.Op{Op: o.Op, Workload: "random", Node: int(o.session.host.id), Wire: int(o.session.version())}
		if r.Return == 0 {
			r.Return = int64(sim.now)
			if o.lastReply != nil { // a wrong answer ends the run before it arrives
				o.lastReply.Record(&r.Op)
			}
		}
		r.ValidUntil = cmp.Or(releasedAt[o.Conn], history.Never)
		if o.hold != nil {
			r.ValidUntil = min(r.ValidUntil, int64(o.hold.until))
		}
		ops = append(ops, r)
	}
	return ops
}

// recordedLogs returns the nodes' state changes, and their lines about the failure.
func (sim *Simulation) recordedLogs(f *Failure) (logs []record.LogLine) {
	node := 0
	for _, l := range sim.trace.lines {
		if l.Where[0] == 'n' {
			node = int(l.Where[1] - '0')
		} else if l.Event != "log" && l.Event != "term" { // these follow the apply line of their node
			continue
		}
		if l.isClusterEvent() || f != nil && l.Event != "propose" && (intersect(l.Keys, f.Keys) || l.sharesSlot(&f.Subject)) {
			logs = append(logs, record.LogLine{At: int64(l.At), Node: node, Text: l.Event + " " + l.Text})
		}
	}
	return logs
}

func (sim *Simulation) verdicts(f *Failure) (list []record.Verdict) {
	if f == nil {
		for _, c := range Checks {
			list = append(list, record.Verdict{Check: string(c), Result: record.OK})
		}
		return list
	}
	v := record.Verdict{Check: string(f.Check), Result: record.Violated, Findings: []string{cmp.Or(strings.Join(f.Details, "\n"), f.Summary)}}
	if f.Check == Recovery || f.Check == Inconclusive {
		v.Result = record.Inconclusive // the result that has exit code 2
	}
	for _, number := range f.Requests {
		v.Ops = append(v.Ops, number-1)
	}
	if f.Check != Inconclusive {
		v.First = &record.Violation{At: int64(cmp.Or(f.visibleAt, sim.now)), Summary: f.Summary, Keys: f.Keys, Ops: v.Ops}
		for _, h := range f.hosts {
			v.First.Nodes = append(v.First.Nodes, int(h.id))
		}
	}
	return []record.Verdict{v}
}

// mark adds an event of h to the timeline.
func (sim *Simulation) mark(h *host, kind, what string) {
	if sim.trace.wanted() {
		sim.trace.events = append(sim.trace.events, record.Event{From: int64(sim.now), Until: int64(sim.now), Kind: kind, Nodes: []int{int(h.id)}, What: what})
	}
}

// traceFault adds f, which is about to hit h, to the trace and the timeline.
func (sim *Simulation) traceFault(h *host, f fault) {
	if !sim.trace.wanted() {
		return
	}
	e := record.Event{
		From: int64(sim.now), Until: int64(min(sim.now+f.long, sim.params.Duration)), Kind: faultNames[f.kind],
		What: fmt.Sprintf("fault %d", f.number), Effect: sim.describeFault(h, f),
	}
	where := "--"
	switch f.kind {
	case faultCrashAll, faultStopAll, faultPartition, faultSilence, faultShortTerms, faultStaleLeader, faultGoBack, faultTakeTurns, faultGrow, faultMend:
	case faultSuspend:
		e.Kind = "client-pause" // the report has a lane for it
	default:
		where, e.Nodes = h.name, []int{int(h.id)}
	}
	switch f.kind {
	case faultStall:
		e.Kind = "disk-stall" // to the report, a stall is one of the test machine
	case faultDrift, faultSilence: // these are never undone
		e.Until = e.From
	}
	if f.kind.hasNoLength() {
		e.Until = e.From
	}
	if sim.skips(h, f) {
		sim.trace.line(sim.now, where, "skip", "%d: %s is not safe to inject now", f.number, faultNames[f.kind])
		return
	}
	sim.trace.line(sim.now, where, "fault", "%d: %s", f.number, e.Effect)
	sim.trace.events = append(sim.trace.events, e)
}
