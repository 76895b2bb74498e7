// Package memorycluster decides what a process of "ticketd serve --members --memory" does: when it founds a cluster,
// takes back its place in one, gives one up, and may stop. It does no I/O, so the server (server/inmemory.go) and
// the simulator in this package's tests run the same code.
//
// "Rule N" is a rule of docs/internals/MEMORY.md, which also says why they are safe.
package memorycluster

import (
	"crypto/sha256"
	"fmt"
	"slices"
	"time"

	"ticketing/consensus"
	"ticketing/internal/bootstrap"
	"ticketing/lock"
	"ticketing/node"
	"ticketing/proto/peer"
)

// instant is a reading of the process's monotonic clock, or the time between two.
type instant = consensus.MonotonicTime

// Config is fixed for the life of a Process.
type Config struct {
	// Plan has three or five machines. Its Store is not used.
	Plan            bootstrap.Plan
	MaxLease        time.Duration
	GrantAfter      time.Duration
	TokenFloor      uint64
	ElectionTimeout time.Duration

	// NewID returns random bytes, for the ID of a store or a cluster.
	NewID func() [16]byte
	// ClockSeed returns where the wall clock says that tokens start now. It rises by SeedPerMicrosecond.
	ClockSeed          func() uint64
	SeedPerMicrosecond uint64
}

// Settings returns the hash of all that must be equal in a cluster (rule 7). No cluster on disk has such a hash.
func (c *Config) Settings() [32]byte {
	return sha256.Sum256(fmt.Appendf(nil, "memory\n%x\n%d", c.Plan.Hash(), c.MaxLease))
}

// Process is the state of one process, through all the clusters that it is a member of. It is not safe for
// concurrent use. The time that it is given never goes back, and includes pauses.
//
// The driver calls Tick after each other call, and at least every TickInterval.
type Process struct {
	cfg      Config
	settings [32]byte
	limits   limits
	place    int // of this machine in cfg.Plan.Machines

	store     consensus.StoreID
	applicant applicant
	member    *member // nil while it is an applicant
	survey    survey
	past      pastClusters
	stop      stop
	losses    losses
}

// New returns an applicant. The driver opens its peer port at once.
func New(cfg Config, now instant) *Process {
	p := &Process{
		cfg: cfg, settings: cfg.Settings(), limits: limitsOf(&cfg),
		place: slices.Index(cfg.Plan.Machines, cfg.Plan.Own), store: cfg.NewID(), survey: newSurvey(&cfg.Plan),
	}
	p.applicant.listensUntil, p.past.longestLease = now+listenTime, cfg.GrantAfter
	return p
}

// Step is what the driver is to do. At most one of Enter, Leave and Stop is set.
type Step struct {
	Ask []Question
	// Enter says to start a replica with an empty store.
	Enter *Membership
	// Leave says to end the replica, and why. Call Left once it can neither promise nor accept anything.
	Leave string
	// Stop says that the process may stop now. It follows BeginStop.
	Stop bool
}

// Tick returns the next step. n is the replica, or nil if none is running.
func (p *Process) Tick(now instant, n *node.Node) (step Step) {
	p.observe(now, n)
	if p.member == nil && p.stop.phase == peer.StopNotWanted {
		p.tryFounding(now)
	}
	switch m := p.member; {
	case p.stop.phase != peer.StopNotWanted:
		step.Stop = p.tryStopping(now)
	case m == nil || m.leaving != "":
	case !m.started:
		m.started, step.Enter = true, &m.Membership
	default:
		m.leaving = p.reasonToLeave(now)
		step.Leave = m.leaving
	}
	if p.needsAnswers() {
		step.Ask = p.dueQuestions(now)
	}
	return step
}

// needsAnswers is false in a healthy cluster, which therefore pays nothing for this package.
func (p *Process) needsAnswers() bool {
	if p.stop.phase != peer.StopNotWanted {
		return p.stop.phase == peer.StopWanted
	}
	return p.member == nil || !p.member.hasLeader
}

// Meet takes the question of another process, and returns the answer. n is as for Tick.
func (p *Process) Meet(now instant, n *node.Node, theirs *peer.Presence) peer.Presence {
	p.observe(now, n)
	p.notePresence(now, theirs)
	from := p.survey.at(theirs.Entry)
	if from == nil || theirs.Settings != p.settings {
		return p.presence(now)
	}
	from.asker, from.askerUntil = theirs.Store, now+p.limits.answerLife
	p.yieldStop(from, theirs)
	answer := p.presence(now)
	if n != nil {
		answer.Unreached = p.unreached(n)
	}
	if theirs.WantsPlace && n != nil {
		answer.PlaceWaitsFor = givePlace(n, from, theirs)
	}
	return answer
}

// notePresence takes what counts from any process, whether it asks or answers, and whichever entry it has.
func (p *Process) notePresence(now instant, theirs *peer.Presence) {
	if asked := theirs.Safeguards.WaitingPeriod; asked > max(p.past.longestLease, p.cfg.MaxLease) {
		p.past.longestLease, p.past.askedBy = asked, theirs.Entry
	}
	switch {
	case !theirs.IsMember():
	case theirs.Settings != p.settings:
		p.noteOtherSettings(now, theirs.Entry)
	case p.member == nil:
		p.takeList(now, theirs)
	}
}

func (p *Process) presence(now instant) peer.Presence {
	own := peer.Presence{
		Entry: p.cfg.Plan.Own.Peer, Settings: p.settings, Store: p.store, Rules: lock.Version, Safeguards: p.safeguards(now), Stop: p.stop.phase,
	}
	if m := p.member; m != nil {
		own.List, own.Founding, own.HasLeader, own.Votes = m.list, m.Founding, m.hasLeader, m.votes
		return own
	}
	own.MayFound, own.WantsPlace = p.obstacle(now) == "", p.applicant.dialled
	return own
}

// majority is the size of every quorum (rule 3).
func (p *Process) majority() int { return len(p.cfg.Plan.Machines)/2 + 1 }

// Status is a summary of a Process.
type Status struct {
	Quorum int
	// WaitsFor is why an applicant is no member yet, worded for the operator. It is empty for a member.
	WaitsFor string
	// LongerWaitAskedBy is the machine that has asked for a longer waiting period than this one's settings do, if any.
	LongerWaitAskedBy string
	// OtherSettingsAt is where a member with other settings has been heard from lately, if anywhere. While that lasts,
	// this process founds no cluster.
	OtherSettingsAt string
	// Votes says that a member is a founder, or that its promotion is done.
	Votes        bool
	StopHeldBack bool
	// LeavesIn is when a member without a leader gives its cluster up if nothing changes, or 0.
	LeavesIn time.Duration
	// Losses counts the clusters that this process has given up after they had had a leader. LastLoss is why it
	// has given up the latest, worded for the operator.
	Losses      uint64
	LastLoss    string
	LastLossAgo time.Duration
}

// Status returns the summary as of the last Tick or Meet.
func (p *Process) Status(now instant) Status {
	s := Status{Quorum: p.majority(), LongerWaitAskedBy: p.past.askedBy, StopHeldBack: p.stop.phase == peer.StopWanted}
	if now < p.applicant.otherSettingsUntil {
		s.OtherSettingsAt = p.applicant.otherSettings
	}
	if l := p.losses; l.count > 0 {
		s.Losses, s.LastLoss, s.LastLossAgo = l.count, l.why, time.Duration(now-l.at)
	}
	m := p.member
	if m == nil {
		s.WaitsFor = p.waitsFor(now)
		return s
	}
	s.Votes = m.votes
	if m.leavesAt > now && !m.hearsTooFew {
		s.LeavesIn = time.Duration(m.leavesAt - now)
	}
	return s
}
