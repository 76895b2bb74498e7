// Package record is what a run of the harness leaves behind: what the clients
// asked and were answered, what was done to the nodes, and which verdicts
// follow. Write and Read store it, so that it can be judged and drawn again later.
package record

import (
	"cmp"
	"fmt"
	"slices"
	"time"

	"ticketing/test/model/history"
)

// Run is a whole run. All times are nanoseconds since its start, on the
// harness's one monotonic clock.
type Run struct {
	Seed              uint64    `json:"seed"`
	Command           string    `json:"command"` // that repeats it
	Version           string    `json:"version"` // of the servers
	Bug               string    `json:"bug,omitempty"`
	Nodes             int       `json:"nodes"`
	Started           string    `json:"started"` // wall clock at time 0, RFC 3339 with nanoseconds
	End               int64     `json:"end"`
	Ops               []Op      `json:"-"`      // a line each in ops.jsonl
	Facts             []Fact    `json:"-"`      // a line each in facts.jsonl, by time
	UnexpectedReplies []string  `json:"strays"` // replies that answer nothing that was asked
	Digests           []Digest  `json:"digests"`
	Events            []Event   `json:"events"`
	Verdicts          []Verdict `json:"verdicts"`
	Counts            []Count   `json:"counts"`

	Asked []string `json:"asked,omitempty"` // kinds of faults that were asked for
	// LeftOut says for such a kind why it was not injected or had no effect.
	LeftOut map[string]string `json:"left_out,omitempty"`
	Phases  []Phase           `json:"phases,omitempty"`
	Logs    []LogLine         `json:"-"` // a line each in logs.jsonl, by time

	// HighestNode is set if changes of the members may have added nodes beyond Nodes for a while.
	HighestNode int `json:"highest_node,omitempty"`

	// MaxLease is the --max-lease of a cluster in memory, and otherwise 0.
	MaxLease int64 `json:"max_lease_in_memory,omitempty"`
	// WaitingPeriod is the longer of --grant-after and --max-lease of a cluster on disk, or 0 if that never waits.
	WaitingPeriod int64 `json:"waiting_period,omitempty"`
	// ClockSkew is by how much the nodes' wall clocks may differ.
	ClockSkew int64 `json:"clock_skew,omitempty"`

	Clients   int      `json:"clients,omitempty"`
	Workloads []string `json:"workloads,omitempty"`
	// WorkloadsLeftOut says for each workload that was asked for, and is not among those, why the cluster could not serve it.
	// It is only read: ticketjepsen refuses such a cluster.
	WorkloadsLeftOut map[string]string `json:"workloads_left_out,omitempty"`

	Setup   []string `json:"setup,omitempty"` // how the nodes were run, such as "netns"
	Machine string   `json:"machine,omitempty"`
	Error   string   `json:"error,omitempty"` // what the harness could not carry out

	Bank
	Transfers []Transfer `json:"-"` // a line each in transfers.jsonl
	Audits    []Audit    `json:"-"` // a line each in audits.jsonl, by time

	// These two widen what a server may answer; see history.Rules.TakeOverExpired and Busy.
	Standalone bool `json:"standalone,omitempty"`
	Limits     bool `json:"limits,omitempty"`
}

// Highest is the highest number that a node can have had.
func (r *Run) Highest() int { return max(r.Nodes, r.HighestNode) }

// LogLine is a line of a node's log, on the run's clock.
type LogLine struct {
	At   int64  `json:"at"` // negative before the run's start
	Node int    `json:"node"`
	Text string `json:"text"`
}

// Phase counts the requests of one calm phase or one fault.
type Phase struct {
	Event    int `json:"event"` // index in Run.Events
	Requests int `json:"requests"`
	Grants   int `json:"grants"`
	Open     int `json:"open"` // whose outcome is unknown
	Rejected int `json:"turned_away"`
	// LongestGap is the longest time without a grant. That of a fault includes the recovery from it.
	LongestGap time.Duration `json:"longest_gap"`
}

// Op is a request of one client, and where it came from.
type Op struct {
	history.Op
	Workload string `json:"workload"`
	Node     int    `json:"node"`           // that was asked last; 0 if none could be reached
	Wire     int    `json:"wire"`           // that the client speaks: 2 or 3
	HTTP     bool   `json:"http,omitempty"` // it was a call of the HTTP API, and Wire is 0
	// RelayedTo, if not 0, is the leader to which Node has relayed the connection.
	RelayedTo int `json:"relayed_to,omitempty"`
	// Indeterminate means that the node reported an unknown outcome, as wire 2
	// cannot.
	Indeterminate bool `json:"indeterminate,omitempty"`
	// Rejection says why no node took the request, such as "no_leader".
	Rejection string `json:"turned_away,omitempty"`
	// ValidUntil, if not 0, is when a grant stops being reliable at the latest. The
	// simulator sets it: its clocks drift further, and a disconnect may release.
	ValidUntil int64 `json:"-"`
}

// WaitTime is the wait that o asks for, in whichever unit.
func (o *Op) WaitTime() time.Duration { return duration(o.Wait, o.WaitMillis) }

// LeaseTime is the lease that o asks for, in whichever unit.
func (o *Op) LeaseTime() time.Duration { return duration(o.Lease, o.LeaseMillis) }

func duration(seconds uint16, millis uint32) time.Duration {
	return time.Duration(seconds)*time.Second + time.Duration(millis)*time.Millisecond
}

// Exclusive reports whether the acquire o tolerates no other holder. A request by holder ID does not say.
func (o *Op) Exclusive() bool { return !o.ByID() && (o.Limit == 0 || o.Limit == 1) }

// NamesKeysOf reports whether the release or renewal o names the keys of grant. In
// wire 2, the first key stands for a whole set.
func (o *Op) NamesKeysOf(grant *Op) bool {
	accepted := o.Outcome == history.Released || o.Outcome == history.Kept
	held := grant.HeldKeys()
	return slices.Equal(o.HeldKeys(), held) || o.Key == held[0] && (accepted || grant.Request != 0)
}

// Fact is what became of a turn at a register that a lock guards. The register
// is in the harness and refuses a token below the highest that it has seen.
type Fact struct {
	At     int64  `json:"at"`
	Client int    `json:"client"`
	Key    string `json:"key"` // of the lock, and so of the register
	Kind   string `json:"kind"`
	Token  uint64 `json:"token,string"`
	Value  int    `json:"value"` // that was read, or is to be written
}

// Kinds of facts.
const (
	FactRead    = "read"    // the register showed Value to this token
	FactWritten = "written" // it took Value from this token
	FactRefused = "refused" // it has seen a higher token
)

// Digest is the state of a node after an entry of the log.
type Digest struct {
	Node  int    `json:"node"`
	Index uint64 `json:"index"`
	Hash  string `json:"hash"`
	// Cluster is set in memory, where each new cluster begins a new log.
	Cluster string `json:"cluster,omitempty"`
}

// Entry is a place in a log.
type Entry struct {
	Cluster string
	Index   uint64
}

// Entry is the one after which d was taken.
func (d Digest) Entry() Entry { return Entry{d.Cluster, d.Index} }

// Compare orders entries by cluster, and then by index.
func (e Entry) Compare(other Entry) int {
	return cmp.Or(cmp.Compare(e.Cluster, other.Cluster), cmp.Compare(e.Index, other.Index))
}

// Event is something that was done to the nodes, or that they did.
type Event struct {
	From  int64  `json:"from"`
	Until int64  `json:"until"` // equal to From for what has no length
	Kind  string `json:"kind"`  // of the fault (kill, pause, partition, …), or one of those below
	Nodes []int  `json:"nodes"` // that it concerns; empty for all
	What  string `json:"what"`  // in words
	// Effect is what the fault was seen to cause. A fault without one does not count.
	Effect string `json:"effect,omitempty"`
	// Changes are the changes of the members that the fault has completed, such as "grow".
	Changes []string `json:"changes,omitempty"`
	// Silenced are the nodes of a cluster in memory that the fault has paused or cut off from the rest.
	Silenced []int `json:"silenced,omitempty"`
	// Log is, for an exit, the node's panic or its last lines.
	Log []string `json:"log,omitempty"`
}

// Verdict is the outcome of one check.
type Verdict struct {
	Check    string   `json:"check"`
	Result   string   `json:"result"` // ok, violated, inconclusive or vacuous
	Findings []string `json:"told"`   // what is wrong, with the requests that show it
	Ops      []int    `json:"ops"`    // those requests, by their place in Run.Ops
	// First is the earliest violation, which Findings begins with.
	First *Violation `json:"first,omitempty"`
}

// Results of a check.
const (
	OK           = "ok"
	Violated     = "violated"
	Inconclusive = "inconclusive"
	Vacuous      = "vacuous"
)

// Kinds of events that are no faults.
const (
	// CalmKind is a time in which nothing disturbs nodes, network or clients, and
	// what was disturbed before has had time to settle.
	CalmKind = "calm"
	// LeaderKind: a node has begun to lead.
	LeaderKind = "leader"
	// StartKind: a process was started.
	StartKind = "start"
	// ExitKind: a process exited unexpectedly. An exit caused by a fault, including a disk
	// fault, is part of that fault instead.
	ExitKind = "exit"
	// MisjudgedKind: the members admitted a node's stale store, or rejected its true one.
	MisjudgedKind = "misjudged"
	// StallKind: the processors or the disk of the test machine stalled.
	StallKind = "stall"
	// LossKind lasts from when a new cluster in memory was first seen until it, or a later one, was seen to grant.
	// On disk it lasts from when all stores were replaced until shortly after the waiting period.
	LossKind = "loss"
	// WaitKind lasts from when the leader of a cluster on disk was first seen in a waiting period until one was seen to grant.
	WaitKind = "waiting-period"
	// VoteKind: a node of a cluster in memory has its vote for the first time since it was started.
	VoteKind = "vote"
)

// IsFault reports whether e is something that was done to the nodes or clients.
func (e *Event) IsFault() bool {
	switch e.Kind {
	case CalmKind, LeaderKind, StartKind, ExitKind, MisjudgedKind, StallKind, LossKind, WaitKind, VoteKind:
		return false
	}
	return true
}

// Count is one of the numbers that show whether the run was worth anything.
type Count struct {
	Name  string `json:"name"`
	Value int    `json:"value"`
	Least int    `json:"least"` // below this the run is vacuous
}

// Outcome returns the worst result of a run's verdicts, and what a program that
// judged it exits with: 0 for OK, 1 for Violated, 2 for Inconclusive and Vacuous.
// Violated is worse than Inconclusive, that than Vacuous. A run without verdicts
// is vacuous.
func Outcome(verdicts []Verdict) (result string, exit int) {
	if len(verdicts) == 0 {
		return Vacuous, 2
	}
	worst := 0
	for _, v := range verdicts {
		worst = max(worst, severity(v))
	}
	return results[worst], exits[worst]
}

// Outcome is that of the run's verdicts, except that a run with an Error does not pass.
func (r *Run) Outcome() (result string, exit int) {
	if result, exit = Outcome(r.Verdicts); result == OK && r.Error != "" {
		return Inconclusive, 2
	}
	return result, exit
}

// From the best to the worst.
var (
	results = [...]string{OK, Vacuous, Inconclusive, Violated}
	exits   = [...]int{0, 2, 2, 1}
)

func severity(v Verdict) int {
	for i, result := range results {
		if v.Result == result {
			return i
		}
	}
	panic(fmt.Sprintf("BUG: no result: %+v", v))
}
