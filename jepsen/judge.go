package jepsen

import (
	"ticketing/jepsen/record"
	"ticketing/jepsen/verdict"
)

// JudgeRecord replaces the verdicts, counts and phases of a stored run. It keeps the
// minimum counts that the run was held to, and requires a grant in any case.
func JudgeRecord(r *record.Run) {
	least := map[string]int{verdict.Grants: 1}
	for _, c := range r.Counts {
		least[c.Name] = max(least[c.Name], c.Least)
	}
	judge(r, verdict.Options{Least: least, Recorded: r.Command == ""})
}

func judge(r *record.Run, o verdict.Options) {
	o.Drift, o.Search, o.Slack = clockDrift, searchTimeout, calmSlack
	r.Phases = verdict.Phases(r, calmSlack)
	r.Verdicts, r.Counts = verdict.Judge(r, o)
}
