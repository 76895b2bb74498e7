package record

// Violation is one broken promise, and where to look for its cause.
type Violation struct {
	// At is when it became visible, or the end of the run if that is not known.
	At      int64    `json:"at"`
	Summary string   `json:"summary"`
	Keys    []string `json:"keys,omitempty"`
	Nodes   []int    `json:"nodes,omitempty"` // besides those that Ops were sent to
	Ops     []int    `json:"ops,omitempty"`   // indexes in Run.Ops
}

// FirstViolation returns the verdict with the earliest violation, or nil. Among
// equals the first wins, since the specific checks come before the general ones.
func FirstViolation(verdicts []Verdict) (first *Verdict) {
	for i := range verdicts {
		if v := &verdicts[i]; v.First != nil && (first == nil || v.First.At < first.First.At) {
			first = v
		}
	}
	return first
}
