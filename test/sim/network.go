package sim

import "ticketing/consensus"

// After a message of bulkBytes or more, members may wait bulkIntervals ping intervals before
// they give up a silent connection, as docs/internals/CONSENSUS.md says.
const (
	bulkBytes     = 64 << 10
	bulkIntervals = 20
)

// link is one direction between two members.
type link struct {
	cuts    int  // nothing gets through while there are any
	clogged Time // nothing gets through before then
	lag     Time // what is sent takes so much longer
	lagEnds Time
	last    Time // when the last message arrives, where they keep their order
	breaks  int  // how often the connection broke

	conn    int              // rises when a connection begins, and when one ends
	said    *consensus.Hello // what the sender has said on it last; nil: there is none
	silent  bool             // the connection swallows what is sent; only a new one helps
	helloAt Time             // when the last hello arrives

	bulkUntil Time // the sender may put up with silence until then, because of a large message
}

// network carries messages between members.
type network struct {
	sim   *Simulation
	links [2 * maxHosts][2 * maxHosts]link // by host.index; the second half is for duplicates
}

// send puts a message on its way: late, twice, or not at all.
func (n *network) send(from *host, s *consensus.Send) {
	r, p := n.sim.netRand, &n.sim.params.Network
	to := from.peer(s.To)
	if to == nil {
		return
	}
	l := n.link(from, to)
	n.noteBulk(l, &s.Message)
	if l.said == nil || l.silent {
		return
	}
	if n.sim.faulty && r.chance(p.Loss) {
		if p.Ordered {
			l.breaks++
		}
		return
	}
	n.carry(from, to, s)
	if n.sim.faulty && r.chance(p.Duplicate) {
		n.carry(from, to, s)
	}
}

func (n *network) link(from, to *host) *link { return &n.links[from.index][to.index] }

func (n *network) carry(from, to *host, s *consensus.Send) {
	l := n.link(from, to)
	at := max(n.sim.now+n.delay(l), l.clogged)
	if n.sim.params.Network.Ordered {
		at = max(at, l.last)
		l.last = at
	}
	m, breaks, as, conn := s.Message, l.breaks, l.said, l.conn
	n.sim.at(at, func() {
		// Out of order, a message may also come when its connection is over.
		if l.cuts > 0 || l.breaks != breaks || n.sim.params.Network.Ordered && l.conn != conn {
			return
		}
		to.deliver(to.life, func() {
			n.noteBulk(n.link(to, from), &m)
			to.handleMessage(from, as, &m)
		})
	})
}

// noteBulk is called when the sender of l has sent m to its receiver, or has got m from there.
func (n *network) noteBulk(l *link, m *consensus.Message) {
	if m.Size() >= bulkBytes {
		l.bulkUntil = n.sim.now + bulkIntervals*n.sim.params.PingInterval
	}
}

// delay draws how long a message takes that is sent now.
func (n *network) delay(l *link) Time {
	r, p := n.sim.netRand, &n.sim.params.Network
	d := p.Delay/2 + r.around(p.Delay/2)
	if n.sim.faulty && r.chance(p.Reorder) {
		d += r.around(10 * p.Delay)
	}
	if n.sim.faulty && r.chance(p.Slow) {
		d += r.around(3 * n.sim.params.ElectionTimeout)
	}
	if n.sim.now < l.lagEnds {
		d += l.lag
	}
	return d
}

// each calls f for every link between two hosts.
func (n *network) each(f func(from, to *host, l *link)) {
	for _, a := range n.sim.hosts {
		for _, b := range n.sim.hosts {
			if a != b {
				f(a, b, n.link(a, b))
			}
		}
	}
}

// cut lets nothing through the links that apart chooses, until the returned
// function is called.
func (n *network) cut(apart func(from, to *host) bool) (heal func()) {
	var list []*link
	n.each(func(from, to *host, l *link) {
		if apart(from, to) {
			l.cuts++
			list = append(list, l)
		}
	})
	return func() {
		for _, l := range list {
			l.cuts = max(l.cuts-1, 0) // all may have been healed meanwhile
		}
		list = nil
	}
}

// silence makes the open connections on the chosen links swallow everything. Not
// even heal mends them: the members have to. The one exception is endPermittedSilence.
func (n *network) silence(chosen func(from, to *host) bool) {
	n.each(func(from, to *host, l *link) {
		l.silent = l.silent || l.said != nil && chosen(from, to)
	})
}

// heal removes all that is wrong with the links. A connection that is clogged
// ends with what waits in it, as it would by its own time limit, and another
// begins: nothing that comes later may stay behind the clog.
func (n *network) heal() {
	n.each(func(from, to *host, l *link) {
		// A slow message or hello holds up all behind it, and must not cut a member off in the calm.
		heldUp := l.last > n.sim.now+settling/2
		clogged := l.clogged > n.sim.now || heldUp
		*l = link{last: l.last, breaks: l.breaks, conn: l.conn, said: l.said, helloAt: l.helloAt, silent: l.silent, bulkUntil: l.bulkUntil}
		if clogged {
			l.breaks++
			l.last, l.helloAt = n.sim.now, n.sim.now
			from.redial(to, l.conn)
		}
	})
	n.sim.after(settling/2, n.endPermittedSilence)
}

// endPermittedSilence ends the silent connections that a member may keep after the faults because
// of a large message. All others it should have given up by now.
func (n *network) endPermittedSilence() {
	n.each(func(from, to *host, l *link) {
		if l.silent && l.bulkUntil > n.sim.params.Duration {
			from.redial(to, l.conn)
		}
	})
}
