package peer

import (
	"io"
	"time"

	"ticketing/consensus"
)

// Presence is what a process of a cluster in memory says about itself, both when it asks another one and when it
// answers. docs/internals/MEMORY.md says what follows from it.
type Presence struct {
	Entry    string   // its own peer address in --members
	Settings [32]byte // a hash of all that must be equal in a cluster
	Store    consensus.StoreID
	Rules    uint32 // the newest version that its program knows
	// Safeguards are what it would ask of a cluster that was founded now.
	Safeguards Safeguards

	// These are an applicant's.

	MayFound   bool // it knows no reason against a new cluster
	WantsPlace bool // it asks the leader to list its store in the place of Entry

	// These are a member's.

	List consensus.MemberList // in force at that member
	// Founding is what goes into the first entry of the log. Only a founder has it.
	Founding  Safeguards
	HasLeader bool
	Votes     bool // its promotion is done, or it is a founder
	Stop      StopPhase
	// Unreached are the other members that do not answer it.
	Unreached []consensus.NodeID
	// PlaceWaitsFor answers WantsPlace: why the leader has not listed the store yet.
	PlaceWaitsFor string
}

// IsMember tells a member from an applicant.
func (p *Presence) IsMember() bool { return len(p.List.Members) > 0 }

// StopPhase is how far a member has got that was told to stop.
type StopPhase uint8

const (
	// StopNotWanted is the phase of a member that has not been told to stop.
	StopNotWanted StopPhase = iota
	// StopWanted means that it goes on as a full member, until the others can do without it.
	StopWanted
	// StopBegun means that it is going.
	StopBegun
)

type (
	wirePresence struct {
		Entry         string             `json:"entry"`
		Settings      [32]byte           `json:"settings"`
		Store         consensus.StoreID  `json:"store"`
		Rules         uint32             `json:"rules"`
		Safeguards    wireSafeguards     `json:"safeguards"`
		MayFound      bool               `json:"may_found"`
		WantsPlace    bool               `json:"wants_place"`
		List          []byte             `json:"list"`
		Founding      wireSafeguards     `json:"founding"`
		HasLeader     bool               `json:"has_leader"`
		Votes         bool               `json:"votes"`
		Stop          StopPhase          `json:"stop"`
		Unreached     []consensus.NodeID `json:"unreached"`
		PlaceWaitsFor string             `json:"place_waits_for"`
	}
	wireSafeguards struct {
		WaitingPeriod time.Duration `json:"waiting_period_ns"`
		TokenFloor    uint64        `json:"token_floor"`
		Rules         uint32        `json:"rules"`
	}
)

func (p *Presence) encode() *wirePresence {
	return &wirePresence{
		Entry: p.Entry, Settings: p.Settings, Store: p.Store, Rules: p.Rules, Safeguards: wireSafeguards(p.Safeguards),
		MayFound: p.MayFound, WantsPlace: p.WantsPlace, List: []byte(p.List.Pack()), Founding: wireSafeguards(p.Founding),
		HasLeader: p.HasLeader, Votes: p.Votes, Stop: p.Stop, Unreached: p.Unreached, PlaceWaitsFor: p.PlaceWaitsFor,
	}
}

func (w *wirePresence) decode() (p *Presence, err error) {
	p = &Presence{
		Entry: w.Entry, Settings: w.Settings, Store: w.Store, Rules: rulesOfVisitor(w.Rules), Safeguards: Safeguards(w.Safeguards),
		MayFound: w.MayFound, WantsPlace: w.WantsPlace, Founding: Safeguards(w.Founding),
		HasLeader: w.HasLeader, Votes: w.Votes, Stop: w.Stop, Unreached: w.Unreached, PlaceWaitsFor: w.PlaceWaitsFor,
	}
	if len(w.List) > 0 {
		p.List, err = consensus.DecodeMemberList(w.List)
	}
	return p, err
}

// Meet is Ask for a process of a cluster in memory. A member on disk ignores own and answers with its list, which
// is then put into the terms of a Presence.
func Meet(c io.ReadWriter, host Host, own *Presence) (*Presence, error) {
	if err := writeJSON(c, wireQuestion{Presence: own.encode()}); err != nil {
		return nil, err
	}
	var a wireAnswer
	if err := readJSON(c, &a); err != nil {
		return nil, err
	}
	if a.Presence != nil {
		return a.Presence.decode()
	}
	list, err := consensus.DecodeMemberList(a.List)
	self, _ := list.Member(host.Node)
	return &Presence{Entry: self.Peer, Settings: host.Config, Store: host.Store, List: list, Safeguards: a.safeguards()}, err
}

// WritePresence answers a question that has a Presence.
func WritePresence(c io.Writer, own *Presence) error {
	return writeJSON(c, wireAnswer{Presence: own.encode()})
}
