package sim

import (
	"cmp"
	"slices"
)

// Shrink searches for a smaller run that fails in the same way as failed, which opt
// has produced. It runs at most tries simulations.
func Shrink(failed Result, opt Options, tries int) Reduction {
	opt.Trace, opt.Explain = nil, false
	s := shrinker{opt: opt, tries: tries}
	s.accept(opt.Reduction, failed)
	// Any change reshuffles later events, so what failed to help may help in the next pass.
	for before := 0.0; before != size(&s.best); {
		before = size(&s.best)
		s.dropFrom(func() []int { return s.best.Faults }, func(r *Reduction, rest []int) { r.Faults = rest })
		s.dropTime()
		s.dropFrom(func() []int { return s.best.Clients }, func(r *Reduction, rest []int) { r.Clients = rest })
		s.dropRequests()
	}
	return s.opt.Reduction
}

type shrinker struct {
	opt   Options // of best
	best  Result
	tries int
}

// size weighs how much there is to read. Dropping one thing often delays the failure,
// so the dimensions have to be traded against each other.
func size(r *Result) float64 {
	return float64((len(r.Faults)+1)*(len(r.Clients)+1)*(r.Requests+10)) * (r.Simulated.Seconds() + 5)
}

func (s *shrinker) accept(r Reduction, result Result) {
	r.Faults = append([]int{}, result.Faults...) // without those after the failure
	s.opt.Reduction, s.best = r, result
}

// try keeps a change if the run gets smaller and still fails in the same way.
func (s *shrinker) try(change func(*Reduction)) bool {
	if s.tries == 0 {
		return false
	}
	s.tries--
	opt := s.opt
	change(&opt.Reduction)
	opt.giveUpAt = 2*s.best.Simulated + 5*second
	r, want := Run(s.best.Seed, opt), s.best.Failure
	if !r.Failed() || r.Failure.Check != want.Check || r.Failure.site != want.site || size(&r) >= size(&s.best) {
		return false
	}
	s.accept(opt.Reduction, r)
	return true
}

// dropFrom leaves out ever smaller parts of a list.
func (s *shrinker) dropFrom(list func() []int, set func(*Reduction, []int)) {
	for part := len(list()); part > 0; part /= 2 {
		for from := 0; from < len(list()); {
			rest := slices.Delete(slices.Clone(list()), from, min(from+part, len(list())))
			if !s.try(func(r *Reduction) { set(r, rest) }) {
				from += part
			}
		}
	}
}

// cut tries to take most of a span of time, then less and less of it.
func (s *shrinker) cut(span Time, change func(r *Reduction, by Time)) {
	const step = 100 * millisecond // keeps the command line readable
	last := Time(0)
	for _, percent := range []Time{99, 95, 90, 75, 50, 25} {
		by := span * percent / 100 / step * step
		if by == 0 || by != last && s.try(func(r *Reduction) { change(r, by) }) {
			return
		}
		last = by
	}
}

func (s *shrinker) dropTime() {
	p := paramsOf(s.best.Seed, &s.opt)
	if faults := s.opt.faults(schedule(s.best.Seed, &p)); len(faults) > 0 {
		s.cut(faults[0].at, func(r *Reduction, by Time) { r.Skip, r.Idle = r.Skip+by, r.Idle-min(r.Idle, by) })
	}
	if heal := cmp.Or(s.opt.HealAt, p.Duration); s.best.Simulated > heal {
		s.cut(heal, func(r *Reduction, by Time) { r.HealAt = heal - by })
	}
}

func (s *shrinker) dropRequests() {
	if s.best.Requests == 0 {
		return
	}
	p := paramsOf(s.best.Seed, &s.opt)
	for n := 1; n < cmp.Or(s.opt.Tasks, p.Client.Tasks); n++ {
		s.try(func(r *Reduction) { r.Tasks = n })
	}
	s.cut(min(s.best.Simulated, p.Duration)-s.opt.Idle, func(r *Reduction, by Time) { r.Idle += by })
	for n := 1; n < min(s.best.Requests, cmp.Or(s.opt.Requests, s.best.Requests)); n *= 2 {
		s.try(func(r *Reduction) { r.Requests = n })
	}
}
