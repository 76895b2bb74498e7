package sim

import (
	"fmt"
	"slices"
)

// Reduction leaves out parts of a seed's run. The zero value leaves out nothing.
type Reduction struct {
	Faults   []int // that are injected, numbered from 0; nil means all
	Clients  []int // that take part, numbered from 1; nil means all
	Tasks    int   // the most concurrent requests of a client
	Requests int   // after so many, clients acquire nothing more
	Idle     Time  // clients send nothing before this time
	Skip     Time  // faults come so much earlier; those before the start are dropped
	HealAt   Time  // faults end at this time
}

// Validate rejects a reduction that names what the run of seed does not have.
func (opt *Options) Validate(seed uint64) error {
	r, p := &opt.Reduction, paramsOf(seed, opt)
	faults := schedule(seed, &p)
	kept := r.faults(slices.Clone(faults))
	for _, n := range r.Faults {
		if n < 0 || n >= len(faults) {
			return fmt.Errorf("no fault %d: seed %d has %d faults, numbered from 0", n, seed, len(faults))
		}
		if !slices.ContainsFunc(kept, func(f fault) bool { return f.number == n }) {
			return fmt.Errorf("fault %d, at %.3f s, would be skipped or come after healing", n, faults[n].at.Seconds())
		}
	}
	for _, n := range r.Clients {
		if n < 1 || n > p.Client.Count {
			return fmt.Errorf("no client %d: clients are numbered from 1 to %d", n, p.Client.Count)
		}
	}
	if max(r.Idle, r.Skip, r.HealAt) > p.Duration {
		return fmt.Errorf("times must be within the %.0f s that faults last", p.Duration.Seconds())
	}
	return nil
}

// faults reduces a schedule in place.
func (r *Reduction) faults(list []fault) []fault {
	list = slices.DeleteFunc(list, func(f fault) bool {
		return !selected(r.Faults, f.number) || f.at < r.Skip || r.HealAt != 0 && f.at-r.Skip >= r.HealAt
	})
	for i := range list {
		list[i].at -= r.Skip
	}
	return list
}

func selected(list []int, n int) bool { return list == nil || slices.Contains(list, n) }

// apply must come after the schedule is drawn, which depends on p.
func (r *Reduction) apply(p *Params) {
	if r.Tasks != 0 {
		p.Client.Tasks = min(p.Client.Tasks, r.Tasks)
	}
	if r.HealAt != 0 {
		p.Duration = r.HealAt
	}
	if r.Clients != nil || r.Tasks != 0 || r.Requests != 0 || r.Idle != 0 || r.HealAt != 0 {
		p.Requests = 0 // few requests are no longer a sign of being stuck
	}
}
