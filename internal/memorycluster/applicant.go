package memorycluster

import (
	"cmp"
	"errors"
	"fmt"
	"strings"

	"ticketing/consensus"
	"ticketing/internal/bootstrap"
	"ticketing/node"
	"ticketing/proto/peer"
)

// applicant is what a process needs to become a member.
type applicant struct {
	listensUntil instant
	// otherSettings is where a member with other settings is, which counts until otherSettingsUntil.
	otherSettings      string
	otherSettingsUntil instant
	// dialled says that a member has reached this process at its address. Without that, a clone with this
	// machine's settings could take its place during a restart.
	dialled bool
	// turnsFrom is when this applicant began to wait for its turn to found, or 0 if no majority is ready.
	// ahead is the most applicants that it has seen before it since then.
	turnsFrom instant
	ahead     int
}

// Dialled notes that a member of a cluster of this name has dialled an applicant, or a member with other settings than its own.
func (p *Process) Dialled(now instant, d peer.Dialler) {
	if d.Config != p.settings {
		p.noteOtherSettings(now, d.Host)
	} else if d.To == p.node() {
		p.applicant.dialled = true
	}
}

func (p *Process) noteOtherSettings(now instant, where string) {
	p.applicant.otherSettings, p.applicant.otherSettingsUntil = where, now+listenTime
}

func (p *Process) node() consensus.NodeID { return consensus.NodeID(p.place + 1) }

// takeList makes this applicant a member if a member's list names its store (rule 4). That is a first list, or one
// in which the leader has given it its place.
func (p *Process) takeList(now instant, theirs *peer.Presence) {
	if own, _ := theirs.List.Member(p.node()); own.Store != p.store {
		return
	}
	m := Membership{List: theirs.List}
	if theirs.List.Slot == 0 {
		m.Founding = theirs.Founding
	}
	p.enter(now, m)
}

// givePlace takes the next step in replacing the store of another machine, and returns what that waits for.
// Only the leader does anything, and the applicant asks everybody.
func givePlace(n *node.Node, to *other, applicant *peer.Presence) (waitsFor string) {
	store := applicant.Store
	if listed, _ := n.List().Member(to.node()); listed.Store != store && n.Up(to.node()) {
		return "the earlier process at this address to fall silent (if this lasts, stop the earlier machine of this name)"
	}
	progress, err := n.RequestMembers(node.MemberRequest{
		Join: &node.JoinRequest{Store: store, Addresses: to.Addresses, Replaces: to.node(), InPlace: true, Rules: applicant.Rules},
	})
	switch {
	case errors.Is(err, node.ErrNotLeader):
		return ""
	case err != nil:
		return "the leader, which says: " + err.Error()
	}
	return progress.WaitingFor
}

// obstacle returns why this applicant must not be a founder now, or "" (rule 7).
func (p *Process) obstacle(now instant) string {
	a := &p.applicant
	if now < a.otherSettingsUntil {
		return fmt.Sprintf("a member at %s has another --cluster, --members or --max-lease, or no --memory: "+
			"give all machines the same settings. To change them, stop all members first", a.otherSettings)
	}
	if reason := p.placeWaitsFor(now); reason != "" {
		return reason
	}
	if now < a.listensUntil {
		return bootstrap.ReasonListening
	}
	return ""
}

// placeWaitsFor returns "" unless a member that answers has a leader.
func (p *Process) placeWaitsFor(now instant) string {
	led, waitsFor := false, ""
	for o := range p.survey.answering(now) {
		led, waitsFor = led || o.answer.HasLeader, cmp.Or(waitsFor, o.answer.PlaceWaitsFor)
	}
	switch {
	case !led:
		return ""
	case !p.applicant.dialled:
		return fmt.Sprintf("the cluster has a leader, but no member has dialled this process at %s: "+
			"if this lasts, check that the address leads to this machine, and stop the earlier machine of this name if it still runs", p.cfg.Plan.Own.Peer)
	}
	return "taking back this machine's place, which waits for " + cmp.Or(waitsFor, "an answer from the leader")
}

// isFounder reports whether a machine that answers can found a cluster with this one. It must have asked too:
// founders that cannot reach each other would keep those that can from founding.
func (p *Process) isFounder(now instant, o *other) bool {
	return o.answer.MayFound && o.answer.Settings == p.settings && o.failure == "" && o.asker == o.answer.Store && now < o.askerUntil
}

// tryFounding makes a first list once a majority has been ready for long enough (rule 4).
//
// Rival lists may leave each other without a quorum, which costs ten election timeouts. So the lowest address goes first,
// and each further one a turn later, since a lower one may not reach a majority. All wait a little longer for machines that
// are missing, which would have to come in as replacements.
func (p *Process) tryFounding(now instant) {
	var founders []*other
	ahead := 0
	for o := range p.survey.answering(now) {
		if p.isFounder(now, o) {
			founders = append(founders, o)
		}
		if o.place < p.place && o.answer.MayFound { // also if its port is closed: it may have just made a list
			ahead++
		}
	}
	a := &p.applicant
	if 1+len(founders) < p.majority() || p.obstacle(now) != "" {
		a.turnsFrom = 0
		return
	}
	if a.turnsFrom == 0 || ahead > a.ahead {
		a.turnsFrom, a.ahead = now, ahead
	}
	wait := instant(a.ahead) * p.limits.turn
	if len(founders) < len(p.survey.others) {
		wait += p.limits.stragglers
	}
	if now >= a.turnsFrom+wait {
		p.enter(now, Membership{List: p.firstList(founders), Founding: p.foundingSafeguards(now)})
	}
}

// firstList gives the absent machines stores that do not exist, so that the list has all places.
func (p *Process) firstList(founders []*other) consensus.MemberList {
	list := consensus.MemberList{Cluster: p.cfg.NewID()}
	for i, m := range p.cfg.Plan.Machines {
		list.Members = append(list.Members, consensus.Member{
			Node: consensus.NodeID(i + 1), Store: p.cfg.NewID(), Voter: true, Addresses: m.Addresses,
		})
	}
	list.Members[p.place].Store = p.store
	for _, o := range founders {
		list.Members[o.place].Store = o.answer.Store
	}
	return list
}

// waitsFor words why this applicant is no member yet.
func (p *Process) waitsFor(now instant) string {
	if obstacle := p.obstacle(now); obstacle != "" {
		return obstacle
	}
	reasons := []string{fmt.Sprintf("a new cluster needs %d of the %d machines", p.majority(), len(p.cfg.Plan.Machines))}
	for i := range p.survey.others {
		switch o := &p.survey.others[i]; {
		case o.failure != "" || now >= o.answerUntil:
			reasons = append(reasons, fmt.Sprintf("no answer from %s (%s)", o.Peer, cmp.Or(o.failure, "none yet")))
		case o.answer.Settings != p.settings:
			reasons = append(reasons, o.Peer+" has another --cluster, --members or --max-lease: give all the same, and restart them")
		case o.answer.IsMember():
			reasons = append(reasons, o.Peer+" has no leader, and waits up to --max-lease for the other members of its cluster")
		case !o.answer.MayFound:
			reasons = append(reasons, o.Peer+" has only just started, or knows of a cluster")
		case !p.isFounder(now, o):
			reasons = append(reasons, o.Peer+" does not reach this machine")
		}
	}
	return strings.Join(reasons, "; ")
}
