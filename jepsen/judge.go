package jepsen

import (
	"ticketing/jepsen/checker"
	"ticketing/jepsen/record"
)

// formerWire3Answers is the name of checker.Wire3Answers in the records of release 1.1.0.
const formerWire3Answers = "version 3 responses"

// JudgeRecord replaces the verdicts, counts and phases of a stored run. It keeps the
// minimum counts that the run was held to, and requires a grant in any case.
func JudgeRecord(r *record.Run) {
	least := map[string]int{checker.Grants: 1}
	for _, c := range r.Counts {
		name := c.Name
		if name == formerWire3Answers {
			name = checker.Wire3Answers
		}
		least[name] = max(least[name], c.Least)
	}
	judge(r, checker.Options{Least: least, Recorded: r.Command == ""})
}

func judge(r *record.Run, o checker.Options) {
	o.Drift, o.Search, o.Slack = clockDrift, searchTimeout, calmSlack
	r.Phases = checker.Phases(r, calmSlack)
	r.Verdicts, r.Counts = checker.Judge(r, o)
}
