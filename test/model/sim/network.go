package sim

import "ticketing/consensus"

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
		life, handle := to.life, func() { to.handleMessage(from, as, &m) }
		if to.unread != nil {
			to.unread = append(to.unread, func() { to.deliver(life, handle) })
			return
		}
		to.deliver(life, handle)
	})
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
// even heal mends them: the members have to.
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
		clogged := l.clogged > n.sim.now
		*l = link{last: l.last, breaks: l.breaks, conn: l.conn, said: l.said, helloAt: l.helloAt, silent: l.silent}
		if clogged {
			l.breaks++
			l.last, l.helloAt = n.sim.now, n.sim.now
			from.redial(to, l.conn)
		}
	})
}
