package sim

import (
	"slices"

	"ticketing/internal/quota"
	"ticketing/lock"
	"ticketing/lock/lockmodel"
	"ticketing/node"
)

// In a run with a quota, every other client has the name that it applies to.
const (
	limitedName   = "limited"
	unlimitedName = "unlimited"

	// pipelineRequests is how many acquires such a client sends at once, in one burst for each run.
	pipelineRequests = 250
)

// drawQuota also lifts the limit on a connection's requests, so that an edge answers nothing as busy.
func drawQuota(r rng, p *Params) {
	p.MaxInflight = []int{1 << 16}
	for p.Quota == (quota.Quota{}) {
		p.Quota = quota.Quota{Keys: r.IntN(2) * r.between(2, 12), Waiters: r.IntN(2) * r.between(1, 4)}
	}
}

func (p *Params) hasQuota() bool { return p.Quota != quota.Quota{} }

func (p *Params) quotas() func() node.Quotas {
	quotas := node.Quotas{limitedName: p.Quota}
	return func() node.Quotas { return quotas }
}

func (c *client) secretName() string {
	if !c.sim.params.hasQuota() && !c.sim.params.Jobs.TwoTeams {
		return ""
	}
	return []string{limitedName, unlimitedName}[c.id%2]
}

// sendPipeline has a client with the quota wait many times for a key that is free.
func (sim *Simulation) sendPipeline() {
	for _, c := range sim.clients {
		if c.secretName() == limitedName && c.canBurst() {
			for range pipelineRequests {
				c.send(&op{Op: sim.newRequest([]string{heavyKey}, 1, 300, 500)})
			}
			return
		}
	}
	if sim.faulty {
		sim.after(second, sim.sendPipeline)
	}
}

// alwaysQuotas checks that a name stays within its quota, and that the quota costs nobody else anything, nor
// a waiter its position. Nor does it keep a holder from entering again.
type alwaysQuotas struct {
	repeated map[sentRequest]*waiter // the waiter that a leader's log had when it got the repeat
	entering map[sentRequest]*reentry
}

// reentry is an acquire with a holder ID, and the lock that a process relied on when the leader got it.
type reentry struct {
	acquire lockmodel.Command
	lock    *heldLock
}

// conflicts reports whether the acquire also names a key of another lock or a waiter of its holder ID. It then
// enters nothing, with or without a quota.
func (r *reentry) conflicts(sim *Simulation) bool {
	return sim.checks.replay.model.CountByHolder(r.acquire) > 1
}

type sentRequest struct {
	session *session
	number  uint64
}

// submits is called before the Submission of e reaches the sequencer.
func (a *alwaysQuotas) submits(e *hostEdge) {
	h, checks := e.host, &e.host.sim.checks
	if !h.sim.params.hasQuota() || !h.leads() || h.term.Less(checks.replay.entry.Origin) {
		return
	}
	if a.repeated == nil {
		a.repeated = map[sentRequest]*waiter{}
		a.entering = map[sentRequest]*reentry{}
	}
	commands, _ := modelCommands(e.up.Commands) // the check of the answers reports a malformed batch
	for _, c := range commands {
		if !isNumbered(&c) {
			continue
		}
		sent := sentRequest{h.sessionOf(lock.Conn(c.Conn)), c.Owner}
		for _, w := range checks.order.waiters {
			if w.Op == c.Op && w.Owner == c.Owner || c.WaitMillis != 0 && sameDemand(w.Command, &c) {
				a.repeated[sent] = w
			}
		}
		for _, l := range checks.holders.locks {
			if r := (reentry{c, l}); l.mayBeEnteredBy(&c) && !l.predatesRecovery(h.sim) && !r.conflicts(h.sim) {
				a.entering[sent] = &r
			}
		}
	}
}

// mayBeEnteredBy reports whether the acquire c enters l again, if l is still held.
func (l *heldLock) mayBeEnteredBy(c *lockmodel.Command) bool {
	namesAll := !slices.ContainsFunc(l.keys, func(key string) bool { return !slices.Contains(c.Set, key) })
	sameLimit := !l.op.ByID() && max(l.op.Limit, 0) == int(c.Limit)
	return l.hasHolderID() && l.holder == c.Holder && namesAll && sameLimit && len(l.keys) == c.Take
}

// refused: s has got a "busy" that is not in the log.
func (a *alwaysQuotas) refused(s *session, f *reply) {
	checks := &s.sim.checks
	if !s.sim.params.hasQuota() {
		return
	}
	checks.stats.OverQuota++
	if s.client.secretName() != limitedName {
		checkQuotas.failf("%v has refused an acquire of c%d, which has no quota", s.host, s.client.id)
	}
	if w := a.repeated[sentRequest{s, f.Owner}]; w != nil && slices.Contains(checks.order.waiters, w) {
		checkQuotas.failf("%v has refused c%d the repeat of a waiter for %v", s.host, s.client.id, keyList(w.keys))
	}
	if r := a.entering[sentRequest{s, f.Owner}]; r != nil && r.lock.valid(s.sim) && !r.conflicts(s.sim) {
		checkQuotas.failf("%v has not let c%d enter again, although %v holds", s.host, s.client.id, r.lock.op)
	}
}

// applied looks at a table after a round. Beyond the stated overshoot, only repeats may exceed a quota. A task of a
// client has one of those open at a time.
func (a *alwaysQuotas) applied(h *host) {
	p, used := &h.sim.params, h.node.Table().UsageOf(limitedName)
	slack := lock.SetMax + p.Client.Count/2*p.Client.Tasks*max(p.Client.Keys, p.poolMax())
	if q := p.Quota; q.Keys > 0 && used.Holds+used.Waiters > q.Keys+slack || q.Waiters > 0 && used.Waiters > q.Waiters+slack {
		checkQuotas.failf("on %v, a name with the quota %+v has %+v", h, q, used)
	}
}
