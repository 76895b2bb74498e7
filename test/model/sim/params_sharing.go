package sim

import (
	"cmp"

	"ticketing/consensus"
	"ticketing/lock"
	"ticketing/test/model/history"
)

// SharingParams say how clients use rules 3 and 4. Floats are probabilities.
type SharingParams struct {
	Extended   float64 // a client of wire 2 sends Q, P and W where it can
	Persistent float64 // any other repeats a lost acquire soon, with the same owner
	// SmallOwners numbers owners by task. They then collide between clients, and with
	// the request IDs of wire 3.
	SmallOwners bool

	SharedKeys   int   // so many keys are acquired with one of
	Limits       []int // these limits
	Set          float64
	Withdraw     float64
	Delay        float64 // a Q is held up until its client has reconnected
	BadRepeat    float64 // a holder sends a repeat that must be refused
	Force        float64 // an operator releases a lock
	ReleaseLater float64 // a release has a delay
	Detailed     float64 // a try is an X
	// ReaderBurstAt is when more readers queue than one entry can grant; 0 is never.
	ReaderBurstAt Time
}

// drawSharing draws the rules of a run, and the faults and requests that test rules 3.
func drawSharing(r rng, p *Params) {
	if r.chance(0.5) {
		p.SnapshotChunkBytes = r.between(256, 8<<10)
		if !p.Network.Ordered {
			// A chunk that is overtaken is asked for again after a timeout. With the hundreds of small
			// chunks that a long history makes, a download would outlast the time for recovery.
			p.SnapshotChunkBytes = max(p.SnapshotChunkBytes, 4<<10)
		}
		p.SnapshotPause = Time(some(r, func() float64 { return float64(r.span(millisecond, 50*millisecond)) }))
	}
	if r.chance(0.25) {
		p.Failovers, p.Rolling, p.BareMajority = 4, false, false
		p.Duration, p.Calm = 30*second, aftermath+Time(p.Failovers-1)*failoverInterval+retryTime
	}
	if r.chance(0.5) {
		p.Fault.Depose = r.span(2*second, 15*second)
	}
	drawRules(r, p)
	drawSharingClients(r, p)
	if r.chance(0.02) {
		addReaderBurst(r, p)
	}
	if r.chance(0.1) { // leaders change before the first grant
		p.Client.StartAt = r.span(0, 20*second)
	}
	if r.chance(0.06) && p.Members > 1 && p.Sharing.ReaderBurstAt == 0 {
		focusOnDeposal(p)
	}
}

// focusOnDeposal leaves the cluster healthy enough to move on quickly without its leader, and
// keeps the log so short that a deposed leader often needs a snapshot.
func focusOnDeposal(p *Params) {
	p.Fault = FaultParams{Depose: 2 * second}
	p.Network = NetworkParams{Delay: p.Network.Delay, Ordered: true}
	p.SnapshotBytes, p.SnapshotChunkBytes = 2<<10, 0
	p.Limits = consensus.Limits{LogBytes: 4 << 10, AwaitedBytes: 1 << 10, KeptBytes: 1}
}

// addReaderBurst also lifts the caps that would refuse the readers, and the limits meant for small tables.
func addReaderBurst(r rng, p *Params) {
	p.Sharing.ReaderBurstAt = r.span(second, p.Duration/2)
	p.MaxInflight, p.SnapshotChunkBytes, p.Limits = []int{1 << 16}, 0, consensus.Limits{}
	for i := range p.Settings {
		s := &p.Settings[i]
		s.MaxKeys, s.MaxWaiters, s.MaxWaitersPerKey = 1<<20, 1<<20, 1<<16
	}
}

func drawRules(r rng, p *Params) {
	p.OldRules = 1
	switch r.IntN(10) {
	case 0:
		return // the released rules throughout
	case 1, 2:
		p.UpgradeDelay = r.span(100*millisecond, 5*second)
		p.NewProgramAt = r.span(0, p.Duration/2)
		p.Fault.Stop = cmp.Or(p.Fault.Stop, 10*second)
		if p.Client.Wire3 > 0 || r.chance(0.7) { // rules 1 have no key sets
			p.OldRules = lock.BaseVersion
		}
	}
	for i := range p.Settings {
		p.Settings[i].Version = lock.Version
	}
}

func drawSharingClients(r rng, p *Params) {
	upTo := func(most float64) float64 { return some(r, func() float64 { return r.Float64() * most }) }
	s := &p.Sharing
	s.Extended = []float64{0, 0.3, 0.5, 0.7, 1}[r.IntN(5)]
	s.Persistent = r.Float64()
	s.SmallOwners = r.chance(0.15)
	if r.chance(0.7) { // the history check is sharper on keys that are never shared
		s.SharedKeys = r.between(1, p.Client.Keys)
	}
	for range r.between(1, 5) {
		s.Limits = append(s.Limits, []int{history.Shared, history.Shared, 1, 2, 3, 5}[r.IntN(6)])
	}
	s.Set, s.Withdraw, s.Delay, s.BadRepeat, s.Force = upTo(0.5), upTo(0.3), upTo(0.05), upTo(0.05), upTo(0.02)
}

// drawRules4 draws how clients use rules 4, and lets some upgrades begin at rules 3.
func drawRules4(r rng, p *Params) {
	if r.chance(0.6) {
		p.Sharing.ReleaseLater, p.Sharing.Detailed = r.Float64()*0.6, []float64{0, 0.5, 1}[r.IntN(3)]
	}
	if p.OldRules == lock.BaseVersion && r.chance(0.5) {
		p.OldRules = lock.ExtendedVersion
	}
}

// mayShare reports whether rules 3 can become active.
func (p *Params) mayShare() bool { return p.Settings[0].Version >= lock.ExtendedVersion }
