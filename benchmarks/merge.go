package benchmarks

import (
	"cmp"
	"fmt"
	"maps"
	"slices"
	"strconv"
	"time"
)

// Log is a histogram log that was read.
type Log struct {
	File string
	Runs []LoggedRun
}

// ReadLogs reads each file with ReadLog.
func ReadLogs(files []string) (logs []Log, err error) {
	for _, file := range files {
		runs, err := ReadLog(file)
		if err != nil {
			return nil, err
		}
		logs = append(logs, Log{file, runs})
	}
	return logs, nil
}

// MergedRun is the sum of several generators' runs.
type MergedRun struct {
	LoggedRun
	Total Interval // lasts from the first start to the last end, which the aligned seconds do not show exactly
}

// MergeLogs adds up what several generators have measured at the same time. Of sweeps, it merges the first
// runs, then the second ones, and so on. The warnings say what does not belong together.
func MergeLogs(logs []Log) (merged []MergedRun, warnings []string) {
	first := logs[0]
	steps := len(first.Runs)
	for _, log := range logs[1:] {
		steps = max(steps, len(log.Runs))
		if len(log.Runs) != len(first.Runs) {
			warnings = append(warnings, fmt.Sprintf("%s has %d runs, and %s has %d", first.File, len(first.Runs), log.File, len(log.Runs)))
		}
	}
	for step := range steps {
		var runs []namedRun
		for _, log := range logs {
			if step < len(log.Runs) {
				runs = append(runs, namedRun{log.Runs[step], log.File})
			}
		}
		merged = append(merged, mergeRuns(runs))
		for _, warning := range mismatches(runs) {
			if !slices.Contains(warnings, warning) {
				warnings = append(warnings, warning)
			}
		}
	}
	return merged, warnings
}

type namedRun struct {
	LoggedRun
	file string
}

// additiveFlags may differ among the generators of one load, which has their sum.
var additiveFlags = []string{"rate", "conns", "threads"}

// mergeRuns keeps an ending only if every run has one.
func mergeRuns(runs []namedRun) MergedRun {
	var intervals []Interval
	var setups []*Setup
	var endings []*Ending
	for _, run := range runs {
		intervals = append(intervals, run.Seconds...)
		setups = append(setups, run.Setup)
		endings = append(endings, run.Ending)
	}
	slices.SortFunc(intervals, func(a, b Interval) int { return a.Start.Compare(b.Start) })
	merged := MergedRun{LoggedRun{Setup: mergeSetups(setups), Seconds: mergeSeconds(intervals)}, Sum(intervals)}
	if !slices.Contains(endings, nil) {
		merged.Ending = mergeEndings(endings)
	}
	return merged
}

// mergeSeconds moves each of the sorted intervals to the nearest second of the generator that started first.
func mergeSeconds(intervals []Interval) (seconds []Interval) {
	start := intervals[0].Start
	for _, i := range intervals {
		i.Start = start.Add(i.Start.Sub(start).Round(time.Second))
		if len(seconds) == 0 || i.Start.After(seconds[len(seconds)-1].Start) {
			seconds = append(seconds, newInterval())
		}
		seconds[len(seconds)-1].add(i)
	}
	return seconds
}

func mergeSetups(setups []*Setup) *Setup {
	merged := *setups[0]
	merged.Load = map[string]string{}
	maps.Copy(merged.Load, setups[0].Load)
	for _, flag := range additiveFlags {
		sum := 0.0
		for _, s := range setups {
			sum += s.number(flag)
		}
		if sum > 0 {
			merged.Load[flag] = strconv.FormatFloat(sum, 'f', -1, 64)
		}
	}
	for _, s := range setups[1:] {
		merged.Generator.Host += ", " + s.Generator.Host
	}
	return &merged
}

func mergeEndings(endings []*Ending) *Ending {
	var merged Ending
	for _, e := range endings {
		merged.LongestPause = max(merged.LongestPause, e.LongestPause)
		merged.Disruption = cmp.Or(merged.Disruption, e.Disruption)
		merged.RateMissed = merged.RateMissed || e.RateMissed
		merged.GeneratorLimited = merged.GeneratorLimited || e.GeneratorLimited
		merged.Unconfirmed += e.Unconfirmed
	}
	return &merged
}

// mismatches compares each run with the first.
func mismatches(runs []namedRun) (warnings []string) {
	for i, run := range runs[1:] {
		reasons := timeMismatches(runs[0].Seconds, run.Seconds)
		reasons = append(reasons, setupMismatches(runs[0].Setup, run.Setup)...)
		for _, reason := range reasons {
			warnings = append(warnings, fmt.Sprintf("%s and %s %s", runs[0].file, run.file, reason))
		}
		for _, earlier := range runs[:i+1] {
			if run.isCopyOf(earlier) {
				warnings = append(warnings, fmt.Sprintf("%s and %s are the same run, which now counts twice", earlier.file, run.file))
			}
		}
	}
	return warnings
}

// isCopyOf does not go by the time alone, because two generators can start in the same millisecond.
func (r namedRun) isCopyOf(other namedRun) bool {
	return slices.EqualFunc(r.Seconds, other.Seconds, func(a, b Interval) bool {
		return a.Start.Equal(b.Start) && a.Pairs == b.Pairs && a.latency.Mean() == b.latency.Mean()
	})
}

// overlapMin is the share of their time that two runs must have in common. With less, the merged rate is that of neither.
const overlapMin = 0.8

func timeMismatches(a, b []Interval) []string {
	span := func(seconds []Interval) (from, to int64) {
		last := seconds[len(seconds)-1]
		return seconds[0].Start.UnixMilli(), last.Start.Add(last.Length).UnixMilli()
	}
	aFrom, aTo := span(a)
	bFrom, bTo := span(b)
	together := max(min(aTo, bTo)-max(aFrom, bFrom), 0)
	whole := max(aTo, bTo) - min(aFrom, bFrom)
	if float64(together) >= overlapMin*float64(whole) {
		return nil
	}
	return []string{fmt.Sprintf("ran together for only %.1f of %.1f s, or their machines' clocks differ", float64(together)/1000, float64(whole)/1000)}
}

func setupMismatches(a, b *Setup) (reasons []string) {
	if a.Server.Target != b.Server.Target { // then everything else differs too
		return []string{fmt.Sprintf("differ in target: %q and %q", a.Server.Target, b.Server.Target)}
	}
	if (a.Rate() == 0) != (b.Rate() == 0) {
		reasons = append(reasons, "differ in their loop: only one has a fixed rate")
	}
	aFacts := a.Facts()
	bFacts := b.Facts()
	bothTold := a.Server.Unknown == "" && b.Server.Unknown == ""
	for _, fact := range SortedFacts(aFacts, bFacts) {
		additive := fact.Group == AboutLoad && slices.Contains(additiveFlags, fact.Name)
		told := fact.Group == AboutSettings || fact.Name == "version"
		if aFacts[fact] != bFacts[fact] && !additive && (bothTold || !told) {
			reasons = append(reasons, fmt.Sprintf("differ in %s: %q and %q", fact.Name, aFacts[fact], bFacts[fact]))
		}
	}
	return reasons
}
