package sim

import (
	"cmp"
	"slices"
)

// faultKind is a type of fault.
type faultKind uint8

const (
	faultCrash         faultKind = iota // the process ends; it comes back later
	faultCrashAll                       // all at once
	faultStop                           // the process is asked to end
	faultStopAll                        // all at once
	faultPause                          // the process is paused, then goes on
	faultPartition                      // some links carry nothing
	faultClog                           // one link carries everything late, at once
	faultLag                            // some links take longer than an election
	faultLongIsolation                  // a node is cut off for long, clocks drift apart, and then the leader dies
	faultShortTerms                     // for a while every new leader is soon deposed
	faultWipe                           // a store is lost, and an empty one takes its place
	faultOldCopy                        // an old copy of the store is put back for a while
	faultDuplicate                      // second processes run on copies of stores
	faultRevert                         // the disk is reverted to a snapshot, and the store is then replaced
	faultStaleLeader                    // a leader comes back with entries that no other node has
	faultStall                          // the disk takes nothing for a while
	faultSyncFail                       // the next sync fails
	faultFull                           // the disk is full
	faultCorrupt                        // the process ends, and the store can't be opened for a while
	faultDrift                          // the clock changes its speed
	faultSuspend                        // a client is paused, its clock does not
	faultSilence                        // some open connections swallow everything, for good; new ones work
	faultDepose                         // the others briefly take the leader for dead
	faultGoBack                         // the members go back to an earlier state
	faultTakeTurns                      // empty stores and the members' own serve in turns

	// The operator's procedures, in procedures.go and recover.go.
	faultGrow
	faultRemove
	faultReplace
	faultMove
	faultLead
	faultTypo
	faultLose
	faultMend
	faultRecover
	faultKinds
)

func (k faultKind) isProcedure() bool { return k >= faultGrow }

// hasNoLength reports whether the fault takes as long as its steps do.
func (k faultKind) hasNoLength() bool { return k >= faultGoBack }

var faultNames = [faultKinds]string{
	"crash", "crash-all", "stop", "stop-all", "pause", "partition", "clog", "lag", "exile", "short-reigns",
	"wipe", "old-copy", "twin", "revert", "revenant",
	"stall", "sync-fail", "full", "corrupt", "drift", "suspend", "silence", "depose", "go-back", "take-turns",
	"grow", "remove", "replace", "move", "lead", "typo", "lose", "mend", "recover",
}

// fault is one entry of the schedule. The schedule is drawn before the run
// begins, so that a part of it can be left out to find what matters.
type fault struct {
	number   int // its index in the schedule
	at       Time
	kind     faultKind
	host     int
	atLeader bool // hits the leader then, if there is one
	long     Time
	// pick chooses among the shapes of a partition and the like.
	pick uint64
	// speed is the clock's, for faultDrift.
	speed float64
}

func picked[T any](f fault, list []T) T { return list[f.pick%uint64(len(list))] }

// schedule draws the faults of a run, in order of time.
func schedule(seed uint64, p *Params) []fault {
	r := newRNG(seed, streamFaults)
	var list []fault
	add := func(kind faultKind, every Time) {
		if every == 0 {
			return
		}
		for at := r.around(every); at < p.Duration; at += r.around(every) + millisecond {
			list = append(list, drawFault(r, p, kind, at))
		}
	}
	f := &p.Fault
	add(faultCrash, f.Crash)
	add(faultStop, f.Stop)
	add(faultPause, f.Pause)
	add(faultStall, f.Stall)
	add(faultSyncFail, f.SyncFail)
	add(faultFull, f.Full)
	add(faultCorrupt, f.Corrupt)
	add(faultDrift, f.Drift)
	add(faultSuspend, f.Suspend)
	if p.Members > 1 || p.changesMembers() {
		add(faultPartition, f.Partition)
		add(faultClog, f.Clog)
		add(faultLag, f.Lag)
		add(faultLongIsolation, f.LongIsolation)
		add(faultShortTerms, f.ShortTerms)
		add(faultStaleLeader, f.StaleLeader)
		add(faultWipe, f.Wipe)
		add(faultOldCopy, f.OldCopy)
		add(faultDuplicate, f.Duplicate)
		add(faultSilence, f.Silence)
		add(faultDepose, f.Depose)
		add(faultRevert, f.Revert)
	}
	c := &p.Changes
	add(faultGrow, c.Grow)
	add(faultRemove, c.Remove)
	add(faultReplace, c.Replace)
	add(faultMove, c.Move)
	add(faultLead, c.Lead)
	add(faultTypo, c.Typo)
	add(faultLose, c.Lose)
	add(faultMend, c.Mend)
	add(faultRecover, c.Recover)
	add(faultGoBack, p.Forgetting.GoBack)
	add(faultTakeTurns, p.Forgetting.TakeTurns)
	slices.SortStableFunc(list, func(a, b fault) int { return cmp.Compare(a.at, b.at) })
	for i := range list {
		list[i].number = i
	}
	return list
}

func drawFault(r rng, p *Params, kind faultKind, at Time) fault {
	f := fault{
		at: at, kind: kind, host: r.IntN(p.hostChoices()), pick: r.Uint64(),
		atLeader: r.chance(p.Fault.AtLeader),
		long:     r.around(p.Fault.Last),
		speed:    1 + p.Drift*(2*r.Float64()-1),
	}
	switch kind {
	case faultCrash, faultStop:
		if r.chance(p.Fault.RestartAll) {
			f.kind++
		}
		f.long = r.around(p.Fault.DownFor)
	case faultSyncFail:
		f.long = r.around(p.Fault.DownFor)
	case faultDepose:
		f.long, f.atLeader = r.span(100*millisecond, 1200*millisecond), true
	case faultShortTerms:
		f.long = r.span(3*second, 15*second)
	case faultPause:
		if r.chance(0.5) { // longer than an election and than most leases
			f.long = r.span(p.ElectionTimeout, Time(p.Client.LeaseMax+2)*second)
		}
	case faultStaleLeader:
		f.long = r.span(5*second, 20*second)
	case faultLongIsolation:
		f.long = r.span(3*second, 20*second)
		f.atLeader = false
	}
	return f
}
