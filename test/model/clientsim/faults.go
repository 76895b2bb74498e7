package clientsim

import (
	"slices"
	"sync"
	"syscall"
	"time"

	"ticketing/consensus"
	"ticketing/node"
)

// restartTime is when a member that was told to stop starts again at the earliest. It has exited by then.
var restartTime = limits.Drain + 100*millisecond

// fault is one entry of a plan. Not every kind needs both a client and a member.
type fault struct {
	kind      faultKind
	at, lasts time.Duration
	client    machine
	member    int // counted from the leader of that moment
}

// faultKind begins a fault. It returns what ends it, or nil if there is nothing to end.
type faultKind func(w *world, f *strike) (heal func())

// strike is a fault that is happening.
type strike struct {
	*fault
	target *member
	other  *member // another member
}

var (
	cuts      = []faultKind{cutRequests, cutAnswers, cutBoth, flap}
	allFaults = slices.Concat(cuts, cuts, []faultKind{
		clogRequests, clogAnswers, blackOut, blackOutUntilStop, blockConnections, resetConnections, ambushRetry, killClient,
		freezeMember, killMember, vanishMember, restartMember, handOver, isolateMember, cutMembers,
	})
)

func (w *world) inject(f *fault) {
	target := (int(w.judge.lastLeader) + f.member) % memberCount
	other := (target + 1 + w.random.IntN(memberCount-1)) % memberCount
	heal := f.kind(w, &strike{f, w.members[target], w.members[other]})
	w.judge.surveyWays()
	if heal == nil {
		return
	}
	w.after(f.lasts, func() {
		w.noteFault("the fault of %.2f is over", f.at.Seconds())
		heal()
		w.judge.surveyWays()
	})
}

// separate cuts one machine from others, in both directions.
func (w *world) separate(one machine, others ...machine) (heal func()) {
	var heals []func()
	for _, other := range others {
		heals = append(heals, w.cut(one, other), w.cut(other, one))
	}
	return func() {
		for _, heal := range heals {
			heal()
		}
	}
}

func cutRequests(w *world, f *strike) func() {
	w.noteFault("the packets from %v to %v are lost", f.client, f.target.machine)
	return w.cut(f.client, f.target.machine)
}

func cutAnswers(w *world, f *strike) func() {
	w.noteFault("the packets from %v to %v are lost", f.target.machine, f.client)
	return w.cut(f.target.machine, f.client)
}

func cutBoth(w *world, f *strike) func() {
	w.noteFault("%v is cut from %v", f.client, f.target.machine)
	return w.separate(f.client, f.target.machine)
}

// flap is a link that fails again and again. Each time the client has the connections that the last time has left.
func flap(w *world, f *strike) func() {
	var heal func()
	isOver := false
	var toggle func()
	toggle = func() {
		switch {
		case isOver:
			return
		case heal == nil:
			heal = pick(w.random, cutRequests, cutAnswers, cutBoth)(w, f)
		default:
			w.noteFault("that cut is over")
			heal()
			heal = nil
		}
		w.judge.surveyWays()
		w.after(between(w.random, 2*second, 5*second), toggle)
	}
	toggle()
	return func() {
		if isOver = true; heal != nil {
			heal()
		}
	}
}

func clogRequests(w *world, f *strike) func() {
	w.noteFault("the packets from %v to %v are kept back", f.client, f.target.machine)
	return w.clog(f.client, f.target.machine)
}

func clogAnswers(w *world, f *strike) func() {
	w.noteFault("the packets from %v to %v are kept back", f.target.machine, f.client)
	return w.clog(f.target.machine, f.client)
}

func blackOut(w *world, f *strike) func() {
	w.noteFault("%v is cut from all members", f.client)
	return w.separate(f.client, 0, 1, 2)
}

// blackOutUntilStop ends early when a user is told to stop, so that its lock could still be renewed.
func blackOutUntilStop(w *world, f *strike) func() {
	heal := sync.OnceFunc(blackOut(w, f))
	w.hosts[f.client-memberCount].onStop = sync.OnceFunc(func() {
		w.noteFault("the fault of %.2f ends early, if it still lasts", f.at.Seconds())
		heal()
		w.judge.surveyWays()
	})
	return heal
}

func blockConnections(w *world, f *strike) func() {
	w.noteFault("a firewall forgets the connections of %v, and drops their packets", f.client)
	for _, s := range w.network.sockets {
		s.blocked = s.blocked || s.here == f.client || s.there == f.client
	}
	w.judge.breakConnections(f.client)
	return nil
}

func resetConnections(w *world, f *strike) func() {
	w.noteFault("a firewall resets the connections of %v", f.client)
	for _, s := range w.network.sockets {
		if (s.here == f.client || s.there == f.client) && s.established && !s.dropped {
			s.fail(syscall.ECONNRESET)
		}
	}
	w.judge.breakConnections(f.client)
	return nil
}

// ambushRetry moves a cut from the leader to the follower just when a retry has come through that. The earlier try is then
// free to arrive, while the retry's answer is stuck. Faults at random times hardly ever meet that moment.
func ambushRetry(w *world, f *strike) func() {
	host := w.hostOf(f.client)
	heal := sync.OnceFunc(cutBoth(w, f))
	host.ambush = func(follower machine) {
		w.noteFault("that cut is over, and for a moment the packets from %v to %v are lost", follower, f.client)
		heal()
		mend := w.cut(follower, f.client)
		w.judge.surveyWays()
		w.after(between(w.random, 50*millisecond, 2*second), mend)
	}
	return func() {
		host.ambush = nil
		heal()
	}
}

// springAmbush is called before a member reads the requests of h from s.
func (h *host) springAmbush(s *socket) {
	if ambush := h.ambush; ambush != nil && s.isTunnel() && (requests{bytes: s.in}).haveRetry() {
		h.ambush = nil
		ambush(s.there)
	}
}

func killClient(w *world, f *strike) func() {
	host := w.hostOf(f.client)
	if host.process.isKilled {
		return nil
	}
	vanishes := w.random.IntN(4) == 0
	if vanishes {
		w.noteFault("the machine %v vanishes", f.client)
	} else {
		w.noteFault("the process on %v is killed", f.client)
	}
	host.kill(vanishes)
	return host.start
}

// hitsServer reports whether the fault's member is up, and in no other fault's hands.
func (f *strike) hitsServer() bool { return f.target.runs() && !f.target.server.isDraining }

func freezeMember(w *world, f *strike) func() {
	if !f.hitsServer() {
		return nil
	}
	w.noteFault("%v freezes", f.target.machine)
	return f.target.server.freeze()
}

func killMember(w *world, f *strike) func() {
	if !f.hitsServer() {
		return nil
	}
	w.noteFault("%v is killed", f.target.machine)
	f.target.kill(false)
	return f.target.start
}

func vanishMember(w *world, f *strike) func() {
	if !f.hitsServer() {
		return nil
	}
	w.noteFault("the machine %v vanishes", f.target.machine)
	f.target.kill(true)
	return f.target.start
}

// killAllMembers is an outage, in which no lease runs. It is not in allFaults, because it needs a length of its own.
func killAllMembers(w *world, _ *strike) func() {
	vanishes := w.random.IntN(2) == 0
	if vanishes {
		w.noteFault("the machines of all members vanish")
	} else {
		w.noteFault("all members are killed")
	}
	var killed []*member
	for _, m := range w.members {
		if m.runs() && !m.server.isDraining { // the others are in another fault's hands
			m.kill(vanishes)
			killed = append(killed, m)
		}
	}
	return func() {
		for _, m := range killed {
			m.start()
		}
	}
}

func restartMember(w *world, f *strike) func() {
	if !f.hitsServer() {
		return nil
	}
	w.noteFault("%v is told to stop", f.target.machine)
	f.target.server.do(f.target.server.drain)
	return func() { w.at(max(w.now(), f.at+restartTime), f.target.start) }
}

func handOver(w *world, f *strike) func() {
	if f.hitsServer() && f.target.server.node.Serving() {
		w.noteFault("%v hands over to %v", f.target.machine, f.other.machine)
		message := &consensus.Message{Type: consensus.MsgTransferLeadership, Ballot: f.target.server.node.Consensus().Ballot}
		f.target.tell(f.other, func(n *node.Node) { n.Message(f.target.id(), message) })
	}
	return nil
}

func isolateMember(w *world, f *strike) func() {
	w.noteFault("%v is cut from the other members", f.target.machine)
	return w.separate(f.target.machine, 0, 1, 2)
}

func cutMembers(w *world, f *strike) func() {
	w.noteFault("%v is cut from %v", f.target.machine, f.other.machine)
	return w.separate(f.target.machine, f.other.machine)
}
