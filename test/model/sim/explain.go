package sim

import (
	"cmp"
	"fmt"
	"slices"

	"ticketing/lock"
	"ticketing/lock/lockmodel"
)

// requestsExplained is how many of a failure's requests get details.
const requestsExplained = 4

// explain adds what the log says about the requests and keys of f, and what its nodes have.
func (sim *Simulation) explain(f *Failure) {
	for _, number := range f.Requests[:min(len(f.Requests), requestsExplained)] {
		o := sim.history[slices.IndexFunc(sim.history, func(o *op) bool { return o.number == number })]
		f.detail("request", "%v, sent to %s at %.3f s", o, o.session.host.name, Time(o.Call).Seconds())
		if !sim.forked {
			f.detail("answered", "%s", cmp.Or(o.answers, "nothing"))
			f.detail("log says", "%s", cmp.Or(o.logSays, "nothing: no effective entry has this request"))
		}
	}
	if sim.forked {
		f.detail("went back", "at %.3f s, and the model knows nothing after the first return", sim.checks.forgotten.returnedAt.Seconds())
		return
	}
	for _, key := range f.Keys {
		f.detail("log has", "%s %s (after slot %d)", key, sim.narrator.state(key), uint64(sim.checks.replay.entry.Slot))
		for _, h := range f.hosts {
			if h.node != nil {
				f.detail(h.name+" has", "%s %s (after slot %d)", key, h.state(key), uint64(h.node.Consensus().Applied))
			}
		}
	}
	if d := sim.narrator.divergence; d != nil {
		f.detail("diverged", "%v", *d)
	}
}

// compare notes when the table of h, which has just applied slots, first differs from
// the model. That is often long before a client gets a wrong answer.
func (n *narrator) compare(h *host, slots slotRange) {
	if n.divergence != nil {
		return
	}
	if keys := differingKeys(h, n.log.model); len(keys) > 0 {
		key := slices.Min(keys)
		d := phrasef("first after slots %s: %v is %s on %v, but in the log it is %s", slots.String(), keyList{key}, h.state(key), h, n.state(key))
		n.divergence = &d
		n.sim.trace.line(n.sim.now, h.name, "diverge", "%v", d)
	}
}

func differingKeys(h *host, model *lockmodel.Model) (keys []string) {
	h.node.Locks(func(l *lock.LockInfo) bool {
		if !model.Holds(l.Key, l.Token) {
			keys = append(keys, l.Key)
		}
		return true
	})
	for _, k := range model.List() {
		if l, held := h.node.FindToken(k.Name, k.Token); !held || k.Deadline != uint64(l.Deadline) || k.Place != l.Place || len(k.Queue) != l.Waiters {
			keys = append(keys, k.Name)
		}
	}
	return keys
}

// state describes a key as the node's own table has it.
func (h *host) state(key string) string {
	l, held := h.node.Find(key)
	if !held {
		return "not held"
	}
	return fmt.Sprintf("held %s, %v, %d holding, %d queued", h.sim.narrator.until(uint64(l.Deadline)), token(l.Token), l.Holders, l.Waiters)
}

// Filter returns the lines about any of the keys or requests, the cluster's events
// between the first and the last of them, and the failure. It returns nil if none match.
func (r *Result) Filter(keys []string, requests []int) (lines []Line) {
	matched := 0
	for _, l := range r.lines {
		switch {
		case intersect(l.Keys, keys) || intersect(l.Requests, requests):
			lines = append(lines, l)
			matched = len(lines)
		case matched > 0 && l.Event == failureEvent:
			return append(lines[:matched], l)
		case matched > 0 && l.isClusterEvent():
			lines = append(lines, l)
		}
	}
	return lines[:matched]
}

// LeadUp returns about a screenful of the last lines that bear on the failure.
func (r *Result) LeadUp() (lines []Line) {
	f := r.Failure
	type quota struct {
		left    int
		matches func(*Line) bool
	}
	quotas := []quota{
		{10, func(l *Line) bool { return intersect(l.Requests, f.Requests) }},
		{6, func(l *Line) bool { return l.Event == "log" && intersect(l.Keys, f.Keys) }},
		{12, func(l *Line) bool { return l.Event != "recv" && l.sharesSlot(&f.Subject) }},
		{3, func(l *Line) bool { return l.Event == "fault" }},
		{3, func(l *Line) bool { return l.Event == "list" || l.Event == "return" }},
		{4, func(l *Line) bool { return l.Where == "op" }},
		{5, (*Line).isClusterEvent},
		{6, func(l *Line) bool { // without a key, what the node did last is the best lead
			return len(f.Keys) == 0 && (len(f.hosts) == 0 || l.Where == f.hosts[0].name)
		}},
	}
	for _, l := range slices.Backward(r.lines) {
		if l.Event == "diverge" { // show it with the commands that led to it
			quotas = append(quotas, quota{5, func(earlier *Line) bool {
				return (earlier.Event == "log" || earlier.Event == "diverge") && intersect(earlier.Keys, l.Keys)
			}})
		}
		for i := range quotas {
			if q := &quotas[i]; q.left > 0 && l.Event != failureEvent && q.matches(&l) {
				q.left--
				lines = append(lines, l)
				break
			}
		}
	}
	slices.Reverse(lines)
	return lines
}
