package clientsim

import (
	"slices"
	"time"

	"ticketing/consensus"
)

// A way is an open path from a client's machine to the leader, directly or through a follower. No client can know at
// once that its ways have changed, so each bound of bounds.go counts from their last change.

// ways are those of one machine.
type ways struct {
	through   [memberCount]bool
	links     [memberCount][2]bool // which of its links are open, in each direction
	changedAt time.Duration        // also by a new leader, and by a fault that has broken the connections
	noneUntil time.Duration        // when there last was no way
	lostAt    [2]time.Duration     // the last two changes that have broken a way, the latest first
	heard     []time.Duration      // when members have greeted the client or announced a leader to it, or would have on a spare
	// spareDue is from when nothing that has happened so far excuses the lack of a spare at each member.
	spareDue [memberCount]time.Duration

	reachedAt [memberCount]time.Duration // when its links with each member were last open
	// misledAt is when a member was last elected from which the client had been cut, so recently that it still trusts its spare.
	misledAt time.Duration
}

func (w *ways) isOpen() bool { return w.through != [memberCount]bool{} }

// steadySince returns from when the bounds count. If a way has broken before the client could notice that an earlier one
// had, it may first move from the one to the other, and must then notice again. A dead spare at a new leader is the same trap.
func (w *ways) steadySince() time.Duration {
	trappedAt := w.misledAt
	if w.lostAt[1] != 0 && w.lostAt[0] < w.lostAt[1]+answerTime {
		trappedAt = max(trappedAt, w.lostAt[0])
	}
	if trappedAt == 0 {
		return w.changedAt
	}
	return max(w.changedAt, trappedAt+answerTime)
}

func (w *ways) noteElection(leader machine, now time.Duration) {
	w.changedAt = now
	if w.links[leader] != [2]bool{true, true} && now < w.reachedAt[leader]+silenceLimit {
		w.misledAt = now
	}
}

func (j *judge) waysOf(client machine) *ways { return &j.ways[client-memberCount] }

// surveyWays brings the ways up to date.
func (j *judge) surveyWays() {
	leader := j.w.leader()
	if leader != nil {
		if ballot := leader.server.node.Consensus().Ballot; ballot != j.ballot {
			former := j.lastLeader
			j.term = term{leader.machine, ballot, j.w.now()}
			j.w.noteFault("%v leads", leader.machine)
			for _, h := range j.w.hosts {
				j.waysOf(h.machine).noteElection(leader.machine, j.w.now())
				j.expectAnnouncement(h.machine, former)
			}
		}
	}
	for _, h := range j.w.hosts {
		ways := j.waysOf(h.machine)
		var through [memberCount]bool
		var links [memberCount][2]bool
		for i, m := range j.w.members {
			links[i] = [2]bool{j.w.network.links[h.machine][i].isOpen(), j.w.network.links[i][h.machine].isOpen()}
			through[i] = leader != nil && m.leadsTo(leader) && !m.server.isDraining && j.w.network.connects(h.machine, m.machine)
			if j.w.network.connects(h.machine, m.machine) {
				ways.reachedAt[i] = j.w.now()
			}
			if !j.w.network.connects(h.machine, m.machine) || !m.runs() || m.server.isDraining {
				ways.spareDue[i] = j.spareReplacedBy()
			}
		}
		if through != ways.through || links != ways.links {
			ways.changedAt = j.w.now()
		}
		for i := range through {
			if ways.through[i] && !through[i] {
				j.breakWay(h.machine)
				break
			}
		}
		ways.through, ways.links = through, links
		if !ways.isOpen() {
			ways.changedAt, ways.noneUntil = j.w.now(), j.w.now()
		}
	}
}

// breakWay notes that a client's connections may have stopped working.
func (j *judge) breakWay(client machine) {
	ways := j.waysOf(client)
	ways.changedAt = j.w.now()
	ways.lostAt = [2]time.Duration{j.w.now(), ways.lostAt[0]}
}

// breakConnections notes that none of a client's connections works any longer, although its links are open.
func (j *judge) breakConnections(client machine) {
	j.breakWay(client)
	j.waysOf(client).delaySpares(j.spareReplacedBy())
}

// spareReplacedBy returns when a client has replaced a spare that dies in silence now, even if one dial hangs.
func (j *judge) spareReplacedBy() time.Duration {
	return j.w.now() + silenceLimit + dialLimit + j.w.plan.spareBound(spareDelayMax)
}

func (w *ways) delaySpares(until time.Duration) {
	for i := range w.spareDue {
		w.spareDue[i] = max(w.spareDue[i], until)
	}
}

// expectAnnouncement is called after an election. A client that must have had a spare counts as told, so that it gains no
// time by being deaf. It may have only one, at either follower of the former leader.
func (j *judge) expectAnnouncement(client, former machine) {
	ways, isTold := j.waysOf(client), true
	for m := range machine(memberCount) {
		isTold = isTold && (m == former || ways.spareDue[m] < j.w.now() && j.w.network.connects(m, j.lastLeader))
	}
	if isTold {
		j.hearsOfLeader(client)
	}
	ways.delaySpares(j.w.now() + j.w.plan.spareBound(spareDelayMax)) // its spare may become the current connection
}

// hearsOfLeader notes that the client has had reason to ask who leads.
func (j *judge) hearsOfLeader(client machine) {
	ways := j.waysOf(client)
	ways.heard = append(ways.heard, j.w.now())
}

// electionSpread is how far apart the members and the judge may learn of an election.
const electionSpread = 200 * millisecond

// waitersDue returns when a client's waiters must be on a connection that works. After an election that is sooner if
// the client has heard from a member since, or should have, and has lost no way.
func (j *judge) waitersDue(client machine) time.Duration {
	ways, p := j.waysOf(client), j.w.plan
	due := ways.changedAt + limits.KeepAlive + p.waiterBound() // if only its own packets are lost, one more keep-alive arrives
	i, _ := slices.BinarySearch(ways.heard, j.electedAt-electionSpread)
	if settledAt := j.electedAt + electionSpread; ways.lostAt[0] <= j.electedAt && ways.noneUntil < settledAt && i < len(ways.heard) {
		from := max(ways.heard[i], min(ways.changedAt, settledAt))
		if ways.misledAt == j.electedAt { // the trap of steadySince
			from += answerTime
		}
		return min(due, from+p.callBound(withoutLimit))
	}
	return due
}

// leader returns the member that can decide requests, or nil.
func (w *world) leader() *member {
	for _, m := range w.members {
		if !m.runs() || !m.server.node.Serving() {
			continue
		}
		for _, follower := range w.members {
			if follower != m && follower.leadsTo(m) {
				return m
			}
		}
	}
	return nil
}

// leadsTo reports whether m is the leader, or runs and follows it.
func (m *member) leadsTo(leader *member) bool {
	return m == leader || m.runs() && m.server.output.Leader == leader.id() && m.w.network.connects(m.machine, leader.machine)
}

// term is what the judge knows of the latest leader.
type term struct {
	lastLeader machine
	ballot     consensus.Ballot
	electedAt  time.Duration
}
