package history

import (
	"cmp"
	"math"
	"slices"
	"sort"
)

// A stamp is log time, and the history has another clock. The answers to AskTime connect the two: the log time
// was no higher when such a request was sent, and no lower when it was answered.

// noStamp stands for a missing stamp, which ranks like one in the future.
const noStamp = math.MaxUint64

// stampLog is what a history says about log time and stamps.
type stampLog struct {
	// These are the answered requests for the log time, by what they were told and by their return.
	// Each has the latest call, or the highest time, of itself and all before it.
	byTime, byReturn []reading
	// ranges cover the stamps of all acquires that may have each other's position. Only the first stamp of a waiter counts.
	ranges map[lineage]stampRange
}

type reading struct {
	at      int64
	logTime uint64
}

type stampRange struct{ lowest, highest uint64 }

// lineage is the holder ID of an acquire, or else its request number.
type lineage struct {
	holder
	request uint64
}

func (o *Op) lineage() lineage {
	if o.Holder != "" {
		return lineage{holder: o.holder()}
	}
	return lineage{request: o.Request}
}

func newStampLog(ops []Op) *stampLog {
	s := &stampLog{ranges: map[lineage]stampRange{}}
	for i := range ops {
		switch o := &ops[i]; {
		case o.Outcome == ToldTime:
			s.byTime = append(s.byTime, reading{o.Call, o.Stamp})
			s.byReturn = append(s.byReturn, reading{o.Return, o.Stamp})
		case o.Take > 0:
			stamp := cmp.Or(o.Stamp, noStamp)
			known := cmp.Or(s.ranges[o.lineage()], stampRange{stamp, stamp})
			s.ranges[o.lineage()] = stampRange{min(known.lowest, stamp), max(known.highest, stamp)}
		}
	}
	slices.SortFunc(s.byTime, func(a, b reading) int { return cmp.Compare(a.logTime, b.logTime) })
	slices.SortFunc(s.byReturn, func(a, b reading) int { return cmp.Compare(a.at, b.at) })
	for i := 1; i < len(s.byTime); i++ {
		s.byTime[i].at = max(s.byTime[i].at, s.byTime[i-1].at)
		s.byReturn[i].logTime = max(s.byReturn[i].logTime, s.byReturn[i-1].logTime)
	}
	return s
}

func (s *stampLog) rangeOf(o *Op) stampRange {
	return cmp.Or(s.ranges[o.lineage()], stampRange{noStamp, noStamp})
}

// lastAtMost returns the latest instant at which the log time was surely no higher than a stamp, or 0.
func (s *stampLog) lastAtMost(stamp uint64) int64 {
	n := sort.Search(len(s.byTime), func(i int) bool { return s.byTime[i].logTime > stamp })
	if n == 0 {
		return 0
	}
	return s.byTime[n-1].at
}

// reachedBefore returns the highest log time that was told before an instant, or 0.
func (s *stampLog) reachedBefore(at int64) uint64 {
	n := sort.Search(len(s.byReturn), func(i int) bool { return s.byReturn[i].at >= at })
	if n == 0 {
		return 0
	}
	return s.byReturn[n-1].logTime
}

// timeGoesBack finds a log time that is lower than one that was told before it was asked for.
func (f *findings) timeGoesBack(o *Op, s *stampLog) {
	if o.Outcome == ToldTime && o.Stamp < s.reachedBefore(o.Call) {
		f.add(Answers, "", "the log time was %d before: %v", s.reachedBefore(o.Call), o)
	}
}

// passedStamp finds a grant that went to a later job while the stamped waiter w was queued. Unlike those that
// unfair finds by itself, the later job may have asked first.
func (k *keyLog) passedStamp(w *Op, f *findings, r *Rules, queued map[*Op]int64) {
	stamp := k.stamps.rangeOf(w).highest
	if stamp == noStamp {
		return
	}
	first := sort.Search(len(k.holds), func(i int) bool { return k.holds[i].began.From > queued[w] })
	for _, t := range k.holds[first:] {
		o := t.grant
		if w.Outcome == Granted && o.Token >= w.Token || w.Outcome == TimedOut && o.Return >= r.waits(w) {
			return
		}
		if _, repeats := k.inherited[o]; (repeats || k.shared) && k.firstCall(o) <= queued[w] {
			continue // it may have had the key by then
		}
		since := min(k.stamps.rangeOf(o).lowest, k.stamps.reachedBefore(k.firstCall(o)))
		if since > stamp && !k.mayPassQueue(o, r, queued) {
			f.add(Fair, k.name, "%v overtook %v, which was queued with an earlier stamp", o, w)
		}
	}
}
