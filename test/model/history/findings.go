package history

import (
	"cmp"
	"fmt"
	"slices"
)

// findings collects the earliest violations of each check. A broken server can cause
// millions, so only those that remain are put into words.
type findings struct {
	ops    []Op
	keys   []*keyLog
	checks []string           // in the order in which they first found something
	drafts map[string][]draft // by check, then by time
}

type draft struct {
	at          int64
	key, format string
	args        []any
}

// summaries say what it means that a check other than the search is violated.
var summaries = map[string]string{
	Answers:   "A request got an answer that cannot be right",
	InTime:    "A request was not answered in time, although no fault was active",
	Tokens:    "A grant's fencing token was not higher than all earlier ones",
	Exclusion: "A key was granted while it was still held",
	Fair:      "A request overtook one that was queued before it",
	Prompt:    "A request kept waiting for keys that were free",
}

// unexplainable says what it means that the search finds no place for an answer.
var unexplainable = map[Outcome]string{
	Granted:   "A key was granted when it cannot have been free",
	TimedOut:  "An acquire timed out although nobody can have held the key",
	Released:  "A release succeeded with a token that did not hold the key",
	Kept:      "A renewal succeeded with a token that did not hold the key",
	Found:     "A release by holder ID found a token that did not hold the key",
	Inspected: "An inspect found a key held when it was free, or free when it was held",
	NotHeld:   "A holder was told that its lock was gone before its lease had expired",
}

// add takes a violation; the requests among args are those that show it.
func (f *findings) add(check, key, format string, args ...any) {
	d := draft{key: key, format: format, args: args}
	for _, arg := range args {
		if o, ok := arg.(*Op); ok {
			d.at = max(d.at, o.Return)
			if check == Prompt || check == Exclusion {
				d.at = max(d.at, f.disorder(o))
			}
		}
	}
	list := f.drafts[check]
	if list == nil {
		f.checks = append(f.checks, check)
	}
	i := len(list)
	for i > 0 && list[i-1].at > d.at {
		i--
	}
	list = slices.Insert(list, i, d)
	f.drafts[check] = list[:min(len(list), maxFindings)]
}

// disorder is the latest keyLog.disorder of the keys of o.
func (f *findings) disorder(o *Op) (at int64) {
	for _, name := range o.Keys() {
		i, _ := slices.BinarySearchFunc(f.keys, name, func(k *keyLog, name string) int { return cmp.Compare(k.name, name) })
		at = max(at, f.keys[i].disorder)
	}
	return at
}

func (f *findings) list() (list []Finding) {
	for _, check := range f.checks {
		for _, d := range f.drafts[check] {
			found := Finding{Verdict: Violated, Check: check, Key: d.key, At: d.at, Summary: summaries[check], Why: fmt.Sprintf(d.format, d.args...)}
			for _, arg := range d.args {
				if o, ok := arg.(*Op); ok {
					found.Ops = append(found.Ops, placeOf(f.ops, o))
				}
			}
			list = append(list, found)
		}
	}
	return list
}

// placeOf returns where o is in ops. It looks at each, and is only for findings.
func placeOf(ops []Op, o *Op) int {
	for i := range ops {
		if &ops[i] == o {
			return i
		}
	}
	panic(fmt.Sprintf("BUG: no request of this history: %v", o))
}
