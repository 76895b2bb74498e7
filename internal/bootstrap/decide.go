package bootstrap

import (
	"cmp"
	"fmt"
	"slices"
	"strings"

	"ticketing/consensus"
	"ticketing/internal/memberlist"
	"ticketing/proto/peer"
)

// The repairs that a waiting machine can name. No store is ever discarded without an operator.
const (
	// RepairMajority stops the waiting machines because "ticketd recover" refuses while a member's address answers.
	RepairMajority = `stop the waiting machines and the surviving members, run "ticketd recover" on one survivor and start it, ` +
		"empty the data directory of any other survivor, then start the waiting machines again"
	RepairFounding = "stop ticketd on all founders, empty their data directories, and start them again with --grant-after"
	RepairFounder  = "restore that list everywhere, or stop that machine, empty its data directory and start it again"
)

// Report is what another machine has said about itself.
type Report struct {
	Machine
	Err error // why it has not answered; the other fields are then zero

	Cluster string
	Hash    [32]byte             // of its cluster's first list, or of its Plan
	List    consensus.MemberList // empty if it is an applicant
	Store   consensus.StoreID
	Forming bool // it is a founder that has never had a vote
}

func (r Report) isApplicant() bool { return r.Err == nil && len(r.List.Members) == 0 }

// knowsStores tells a member from a founder that is merely ahead of the others, whose list has no store IDs yet.
func (r Report) knowsStores() bool {
	return slices.ContainsFunc(r.List.Members, func(m consensus.Member) bool { return m.Store != consensus.StoreID{} })
}

// Decision is the next step of an applicant. Exactly one of Found, Join and Wait is set.
type Decision struct {
	Found *memberlist.List  // create a founder's store with this list
	Join  *peer.JoinRequest // send this request
	Wait  string            // the reason, worded for the operator

	// AwaitsDial goes with Wait, if a member's next dial may end it.
	AwaitsDial bool

	// These go with Join.
	Via  []string             // the peer addresses of the members that have answered
	List consensus.MemberList // the newest of their lists
}

func wait(format string, args ...any) Decision { return Decision{Wait: fmt.Sprintf(format, args...)} }

// Decide takes a report for each of p.Others, and the members that have lately dialled this
// process. It remembers nothing, so call it with new reports after each attempt that has failed.
func (p *Plan) Decide(reports []Report, diallers []peer.Dialler) Decision {
	// A founder that has never had a vote is no member yet. Otherwise the first machine to create its store
	// would make the others try to join, and none would ever lead.
	members := slices.DeleteFunc(slices.Clone(reports), func(r Report) bool {
		return r.Cluster != p.Cluster || !r.knowsStores() || r.Forming
	})
	if len(members) == 0 {
		return p.decideFounding(reports, diallers)
	}
	newest := slices.MaxFunc(members, func(a, b Report) int { return cmp.Compare(a.List.Slot, b.List.Slot) })
	var via []string
	for _, r := range members {
		if !sameCluster(r, newest) { // joining either could give the stray one a majority
			return wait("%s and %s belong to two different clusters named %s: stop the stray one", r.Peer, newest.Peer, p.Cluster)
		}
		via = append(via, r.Peer)
	}
	d := p.decideJoining(newest.List, reports, diallers)
	if d.Join != nil {
		d.Via, d.List = via, newest.List
	}
	return d
}

// sameCluster goes by the stores if one of the two is a founder that has applied no list, and so has no cluster ID.
func sameCluster(a, b Report) bool {
	if none := (consensus.ClusterID{}); a.List.Cluster != none && b.List.Cluster != none {
		return a.List.Cluster == b.List.Cluster
	}
	return slices.ContainsFunc(a.List.Members, func(m consensus.Member) bool { return hasStore(b.List, m.Node, m.Store) })
}

func hasStore(list consensus.MemberList, n consensus.NodeID, store consensus.StoreID) bool {
	m, listed := list.Member(n)
	return listed && m.Store == store
}

// decideFounding is Decide if no member of a cluster has answered.
func (p *Plan) decideFounding(reports []Report, diallers []peer.Dialler) Decision {
	var obstacles []string
	for _, r := range reports {
		if obstacle := p.obstacle(r); obstacle != "" {
			obstacles = append(obstacles, obstacle)
		}
	}
	if n := len(p.Machines); n != 3 && n != 5 {
		obstacles = append(obstacles, fmt.Sprintf("there is no cluster to join, and a new one needs three or five machines in --members, not %d", n))
	}
	if obstacles != nil {
		return Decision{Wait: strings.Join(obstacles, "; ")}
	}
	if hosts := unlistedDiallers(reports, diallers); hosts != nil { // an outdated list may name none of the members that are left
		return wait("a member of a cluster named %s dials this machine, and is not in --members. It dials from %s: if this lasts, add it to --members. "+
			"Stop it only to give up that cluster and its locks, because these machines then found a new one", p.Cluster, strings.Join(hosts, " and "))
	}
	if i := slices.IndexFunc(reports, Report.knowsStores); i >= 0 {
		return wait("the founding cannot finish, because %s expects a store that this machine has lost: %s", reports[i].Peer, RepairFounding)
	}
	founders := p.founders()
	if err := founders.CheckOptionalAddresses(); err != nil {
		return wait("--members: %v", err)
	}
	return Decision{Found: founders}
}

// unlistedDiallers returns the hosts of the diallers that are none of the machines that were asked, in order.
func unlistedDiallers(reports []Report, diallers []peer.Dialler) (hosts []string) {
	for _, d := range diallers {
		if !slices.ContainsFunc(reports, func(r Report) bool { return r.Store == d.Store }) {
			hosts = append(hosts, d.Host)
		}
	}
	slices.Sort(hosts)
	return slices.Compact(hosts)
}

// obstacle says why no cluster may be founded with this machine, if there is a reason.
func (p *Plan) obstacle(r Report) string {
	switch {
	case r.Err != nil: // it may have a store, and locks in it
		return fmt.Sprintf("no answer from %s (%v)", r.Peer, r.Err)
	case r.Cluster != p.Cluster:
		return fmt.Sprintf("%s has --cluster %s, and this machine has %s", r.Peer, r.Cluster, p.Cluster)
	case r.Hash == p.Hash():
		return ""
	case r.isApplicant():
		return fmt.Sprintf("%s has another --members than this machine: give all the same list, and restart them", r.Peer)
	}
	return fmt.Sprintf("%s has begun to found a cluster with another list: %s", r.Peer, RepairFounder)
}

// decideJoining is Decide if a cluster with this list has answered. Whether a member is silent is left
// to the leader, which refuses to replace one that answers.
func (p *Plan) decideJoining(list consensus.MemberList, reports []Report, diallers []peer.Dialler) Decision {
	request := &peer.JoinRequest{Store: p.Store, Addresses: p.Own.Addresses}
	dialledAs := func(m consensus.Member) bool {
		return slices.ContainsFunc(diallers, func(d peer.Dialler) bool { return d.To == m.Node && hasStore(list, d.Node, d.Store) })
	}
	switch old, listed := p.Own.in(list); {
	case !listed:
		// It would become a spare that looks healthy, while the cluster stays short of a voter.
		if i := slices.IndexFunc(list.Members, dialledAs); i >= 0 {
			return wait("the cluster dials this machine as %s, but --members calls it %s: spell it as the cluster does, or remove that member",
				list.Members[i].Peer, p.Own.Peer)
		}
	case old.Store == p.Store: // an earlier attempt has got this far
	case !dialledAs(old): // a clone with this machine's settings would otherwise evict the real member during a reboot
		d := wait("the cluster lists %s as node %d, but no member has dialled this process there: "+
			"if this lasts, check that the address leads to this machine", old.Peer, old.Node)
		d.AwaitsDial = true
		return d
	default:
		request.Replaces, request.InPlace = old.Node, true
	}
	if lost := p.votersWithoutStore(list, reports); 2*len(lost) >= list.Voters() {
		return wait("the cluster has no majority, because the stores of %s are missing. If a disk is only not mounted, mount it. Otherwise %s",
			strings.Join(lost, " and "), RepairMajority)
	}
	return Decision{Join: request}
}

// votersWithoutStore returns the addresses of the voters whose machines are applicants.
func (p *Plan) votersWithoutStore(list consensus.MemberList, reports []Report) (addresses []string) {
	for _, m := range list.Members {
		applies := p.Own.IsAt(m.Peer) || slices.ContainsFunc(reports, func(r Report) bool { return r.IsAt(m.Peer) && r.isApplicant() })
		if m.Voter && applies {
			addresses = append(addresses, m.Peer)
		}
	}
	return addresses
}
