package memorycluster

import (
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
}

// observe reads a replica.
func (l *pastClusters) observe(now instant, n *node.Node) {
	if counter := lock.TokenMax - n.TokensLeft(); counter > l.counter {
		l.counter, l.countedAt = counter, now
	}
	if n.Rules().Active != 0 && n.WaitingPeriod() == 0 {
		l.longestLease, l.askedBy = 0, "" // the leases from before this cluster are over
	}
}

// safeguards returns what this process would ask of a cluster that was founded now.
func (p *Process) safeguards(now instant) peer.Safeguards {
	c, l := &p.cfg, &p.past
	s := peer.Safeguards{WaitingPeriod: max(c.MaxLease, l.longestLease), TokenFloor: max(c.ClockSeed(), c.TokenFloor)}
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
	return s
}
