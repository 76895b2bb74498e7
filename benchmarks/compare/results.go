package main

import (
	"bytes"
	"encoding/json"
	"errors"
	"fmt"
	"math"
	"os"
	"path/filepath"
	"slices"
	"strings"
)

// results are records, oldest first.
type results []record

// key identifies a figure within a comparison.
type key struct {
	part, load, target string
}

func (r record) key() key { return key{r.Part, r.Load, r.Target} }

func byTime(a, b record) int { return strings.Compare(a.Time, b.Time) }

func readResults(home string) (all results, err error) {
	files, err := filepath.Glob(filepath.Join(home, "results", "*.jsonl"))
	if len(files) == 0 {
		return nil, errors.Join(fmt.Errorf("no results in %s", home), err)
	}
	for _, file := range files {
		data, err := os.ReadFile(file)
		if err != nil {
			return nil, err
		}
		for d := json.NewDecoder(bytes.NewReader(data)); d.More(); {
			var r record
			if err := d.Decode(&r); err != nil {
				return nil, fmt.Errorf("%s: %w", file, err)
			}
			all = append(all, r)
		}
	}
	slices.SortStableFunc(all, byTime)
	return all, nil
}

// file is where the records of r's comparison are kept.
func (r record) file(home string) string {
	return filepath.Join(home, "results", strings.ReplaceAll(r.Time, ":", "")+".jsonl")
}

// appendTo appends each record to the file of its comparison.
func (all results) appendTo(home string) error {
	if err := os.MkdirAll(filepath.Join(home, "results"), 0o755); err != nil {
		return err
	}
	for _, r := range all {
		f, err := os.OpenFile(r.file(home), os.O_APPEND|os.O_CREATE|os.O_WRONLY, 0o644)
		if err != nil {
			return err
		}
		if err := errors.Join(json.NewEncoder(f).Encode(r), f.Close()); err != nil {
			return err
		}
	}
	return nil
}

// groupBy groups items by name, in the order in which the names first appear.
func groupBy[S ~[]T, T any](items S, name func(T) string) (groups []S) {
	for _, item := range items {
		if i := slices.IndexFunc(groups, func(g S) bool { return name(g[0]) == name(item) }); i >= 0 {
			groups[i] = append(groups[i], item)
		} else {
			groups = append(groups, S{item})
		}
	}
	return groups
}

// comparisons groups the records by the run that made them.
func (all results) comparisons() []results {
	return groupBy(all, func(r record) string { return r.Time })
}

// latest returns a record for each key from the last comparison that has them all,
// or nil. Figures of different comparisons are not comparable.
func (all results) latest(keys ...key) results {
	for _, records := range slices.Backward(all.comparisons()) {
		var found results
		for _, k := range keys {
			found = append(found, records.best(k)...)
		}
		if len(found) == len(keys) {
			return found
		}
	}
	return nil
}

// figure returns the latest value of a named figure of ticketd.
func (all results) figure(part, load, name string) (value float64, found bool) {
	records := all.latest(key{part, load, "ticketd"})
	if records == nil {
		return 0, false
	}
	return records[0].figure(name)
}

// figure returns a named figure. A nested one is named like "others_usual.p99_ms".
func (r record) figure(name string) (value float64, found bool) {
	fields := r.Trial
	if outer, inner, nested := strings.Cut(name, "."); nested {
		fields, _ = fields[outer].(map[string]any)
		name = inner
	}
	value, found = fields[name].(float64)
	return value, found
}

// best returns the best variant with a key, or nil.
func (all results) best(k key) (best results) {
	for _, r := range all {
		if r.key() == k && (best == nil || r.PairsPerSec > best[0].PairsPerSec) {
			best = results{r}
		}
	}
	return best
}

// ofPart returns a part's records from the last comparison that ran it.
func (all results) ofPart(name string) results {
	runs := slices.DeleteFunc(slices.Clone(all), func(r record) bool { return r.Part != name }).comparisons()
	if len(runs) == 0 {
		return nil
	}
	return runs[len(runs)-1]
}

// pairing is one load on ticketd and on a peer, in the same comparison.
type pairing struct{ Ours, Peer record }

// spread is a range of ratios.
type spread struct{ Low, High float64 }

// levelPercent is how far a ratio may be from 1 for two servers to count as level.
const levelPercent = 10

// percent is the ratio of the rates as they are printed, so that a reader who divides those gets the same.
func (p pairing) percent() float64 {
	return math.Round(100 * math.Round(p.Ours.PairsPerSec) / math.Round(p.Peer.PairsPerSec))
}

// MiddleHalf leaves out the lowest and the highest quarter of the rounds' ratios. Of many short rounds,
// the extremes show only the machine's hiccups.
func (p pairing) MiddleHalf() spread {
	var each []float64
	for i, ours := range p.Ours.Runs {
		each = append(each, ours/p.Peer.Runs[i])
	}
	slices.Sort(each)
	quarter := len(each) / 4
	return spread{each[quarter], each[len(each)-1-quarter]}
}

// Loses reports whether the rival is faster, and not just level.
func (p pairing) Loses() bool { return p.percent() < 100-levelPercent }

// Verdict is the ratio, and a word if it shows no winner.
func (p pairing) Verdict() string {
	text := fmt.Sprintf("%.2f×", p.percent()/100)
	switch middle := p.MiddleHalf(); {
	case math.Abs(p.percent()-100) <= levelPercent:
		return text + ", level"
	case middle.Low < 1 && middle.High > 1:
		return text + ", inconclusive"
	}
	return text
}
