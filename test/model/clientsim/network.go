package clientsim

import "time"

const memberLatency = 200 * time.Microsecond

// network carries packets between the machines. tcp.go makes connections of them.
type network struct {
	links   [memberCount + clientCount][memberCount + clientCount]link // by sender and receiver
	off     [memberCount + clientCount]bool                            // the machine has vanished
	sockets []*socket
}

// link is one direction between two machines.
type link struct {
	cuts, clogs int           // how many faults drop its packets, or keep them back
	keptBack    []func()      // each sends one of those again
	lastArrival time.Duration // no packet overtakes another on the way
}

func (l *link) isOpen() bool { return l.cuts == 0 && l.clogs == 0 }

// connects reports whether packets pass in both directions.
func (n *network) connects(a, b machine) bool {
	return n.links[a][b].isOpen() && n.links[b][a].isOpen()
}

// carry calls arrive if a packet gets from one machine to the other.
func (w *world) carry(from, to machine, arrive func()) {
	switch l := &w.network.links[from][to]; {
	case l.cuts > 0:
	case l.clogs > 0:
		l.keptBack = append(l.keptBack, func() { w.carry(from, to, arrive) })
	default:
		latency := w.plan.latency
		if from.isMember() && to.isMember() {
			latency = memberLatency
		}
		l.lastArrival = max(l.lastArrival, w.now()+between(w.random, latency/2, latency*3/2))
		w.at(l.lastArrival, func() {
			if !w.network.off[to] {
				arrive()
			}
		})
	}
}

// cut drops the packets of one direction until heal is called.
func (w *world) cut(from, to machine) (heal func()) {
	l := &w.network.links[from][to]
	l.cuts++
	return func() { l.cuts-- }
}

// clog keeps back the packets of one direction until heal is called. They may then arrive in any order.
func (w *world) clog(from, to machine) (heal func()) {
	l := &w.network.links[from][to]
	l.clogs++
	return func() {
		l.clogs--
		packets := l.keptBack
		l.keptBack = nil
		if w.random.IntN(2) == 0 {
			w.random.Shuffle(len(packets), func(i, j int) { packets[i], packets[j] = packets[j], packets[i] })
		}
		for _, send := range packets {
			send()
		}
	}
}

// closeSockets does what a kernel does for a process that has ended. A machine that vanishes tells nobody.
func (w *world) closeSockets(m machine, vanishes bool) {
	w.network.off[m] = vanishes
	for _, s := range w.network.sockets {
		if s.here != m {
			continue
		}
		if vanishes {
			s.drop()
		}
		s.close()
	}
}
