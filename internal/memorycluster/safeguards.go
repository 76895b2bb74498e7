package memorycluster

import (
	"cmp"
	"time"

	"ticketing/lock"
	"ticketing/node"
	"ticketing/proto/peer"
)

// pastClusters is what a process knows of earlier clusters, which the next one must not contradict.
type pastClusters struct {
	// longestLease is --grant-after, or a longer waiting period that the process at askedBy has asked for (rule 7).
	longestLease time.Duration
	askedBy      string
	// counter is the highest token counter that this process has seen, first at countedAt (rule 9).
	counter   uint64
	countedAt instant
	// rules are those of the table in the latest cluster that has had a leader, or 0.
	rules uint32
}

// observe reads a replica.
func (l *pastClusters) observe(now instant, n *node.Node) {
	if counter := lock.TokenMax - n.TokensLeft(); counter > l.counter {
		l.counter, l.countedAt = counter, now
	}
	l.rules = cmp.Or(n.Rules().Active, l.rules)
	if n.Rules().Active != 0 && n.WaitingPeriod().Left == 0 {
		l.longestLease, l.askedBy = 0, "" // the leases from before this cluster are over
	}
}

// safeguards returns what this process would ask of a cluster that was founded now.
func (p *Process) safeguards(now instant) peer.Safeguards {
	c, l := &p.cfg, &p.past
	s := peer.Safeguards{WaitingPeriod: max(c.MaxLease, l.longestLease), TokenFloor: max(c.ClockSeed(), c.TokenFloor)}
	s.Rules = l.rules
	if l.counter != 0 {
		s.TokenFloor = max(s.TokenFloor, l.counter+p.tokensIn(now-l.countedAt))
	}
	return s
}

// tokensIn returns more tokens than a cluster can issue in that time. It allows for a monotonic clock that is fast,
// which would otherwise put the tokens ahead of the wall clock after some idle days.
func (p *Process) tokensIn(d instant) uint64 {
	d -= d / marginParts
	return uint64(time.Duration(d).Microseconds()) * p.cfg.SeedPerMicrosecond
}

// foundingSafeguards returns those for the first entry of a cluster that this process founds (rules 5 and 9).
func (p *Process) foundingSafeguards(now instant) peer.Safeguards {
	s := p.safeguards(now)
	for o := range p.survey.answering(now) {
		s.TokenFloor = max(s.TokenFloor, o.answer.Safeguards.TokenFloor+p.tokensIn(now-o.arrived))
	}
	s.WaitingPeriod += s.WaitingPeriod / marginParts
	s.Rules = p.inheritedRules(now)
	return s
}

// inheritedRules returns the table's rules in the cluster before, as far as all machines that answer know them.
// Without those, a repair would take features away from the clients for as long as one machine stays down.
func (p *Process) inheritedRules(now instant) uint32 {
	earlier := p.past.rules
	var known uint32 = lock.Version
	for o := range p.survey.answering(now) {
		earlier = max(earlier, o.answer.Safeguards.Rules)
		known = min(known, o.answer.Rules)
	}
	return min(earlier, known)
}
