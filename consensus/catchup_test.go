package consensus

import "testing"

const (
	paceRate   = 64 << 10 // bytes a second
	paceBehind = 1000     // entries of entryOverhead bytes each
)

// behind returns a cluster of three in which member 3 lacks paceBehind entries,
// and has just been heard of again.
func behind(t *testing.T, snapshotBytes uint64) (sim *simulation, f *progress) {
	t.Helper()
	sim = led(t, Config{SnapshotBytes: snapshotBytes, Limits: Limits{CatchUpRate: paceRate}})
	for range paceBehind {
		sim.members[0].propose()
		sim.quiesceWithout(3)
	}
	f = &sim.members[0].core.leadership.followers[2]
	sim.members[0].heartbeat()
	sim.quiesce()
	return sim, f
}

// pass lets time pass, in steps of a millisecond.
func (sim *simulation) pass(milliseconds int) {
	for range milliseconds {
		sim.now += 1e6
		for _, m := range sim.members {
			if m.core != nil {
				m.settle()
			}
		}
		sim.quiesce()
	}
}

func TestCatchingUpIsRateLimited(t *testing.T) {
	sim, f := behind(t, 0)
	before := f.match
	sim.pass(250)
	got := uint64(f.match-before) * entryOverhead
	most := uint64(paceRate/4 + 4*sim.members[0].core.piece())
	if got < paceRate/8 || got > most {
		t.Errorf("in a quarter of a second it got %d bytes, want %d to %d", got, paceRate/8, most)
	}
	sim.pass(1000)
	if last := sim.members[0].core.log.last(); f.match != last {
		t.Errorf("it has %d of %d slots in the end", f.match, last)
	}
}

// However small the messages and rare the rounds, the rate is reached (seed
// 930007178 of the simulator).
func TestCatchUpRateIsReachedInSlowRounds(t *testing.T) {
	sim := led(t, Config{Limits: Limits{CatchUpRate: paceRate, MessageBytes: 1}})
	for range paceBehind {
		sim.members[0].propose()
		sim.quiesceWithout(3)
	}
	f := &sim.members[0].core.leadership.followers[2]
	sim.members[0].heartbeat()
	sim.quiesce()
	before := f.match
	for range 10 {
		sim.now += 1e9 / minPiecesPerSecond
		sim.members[0].settle()
		sim.quiesce()
	}
	if got, least := uint64(f.match-before)*entryOverhead, uint64(paceRate*8/minPiecesPerSecond); got < least {
		t.Errorf("in ten rounds it got %d bytes, want at least %d", got, least)
	}
}

func TestLeaderWakesWhenTheRateLimitAllowsMore(t *testing.T) {
	sim, _ := behind(t, 0)
	leader := sim.members[0]
	c := leader.core
	if wake := leader.out.Wake; wake <= c.now || wake > c.now+c.timeFor(c.piece())+1 {
		t.Errorf("at %d it wants to be woken at %d", c.now, wake)
	}
}

func TestMemberNeededForAQuorumIsSentTheLogAtOnce(t *testing.T) {
	sim, f := behind(t, 0)
	sim.members[0].core.leadership.followers[1].ackedAt = 0 // member 2 is not heard of any more
	sim.members[0].settle()
	sim.quiesce()
	if last := sim.members[0].core.log.last(); f.match != last {
		t.Errorf("it has %d of %d slots", f.match, last)
	}
}

// Client traffic cannot keep a member behind forever.
func TestAMemberCatchesUpWithALogThatGrowsFasterThanTheRateLimit(t *testing.T) {
	sim, f := behind(t, 0)
	for range 2 * paceBehind { // at twice the pace
		sim.now += 1e9 / (2 * paceRate / entryOverhead)
		sim.members[0].propose()
		sim.quiesce()
	}
	if last := sim.members[0].core.log.last(); f.match+farBehind < last {
		t.Errorf("it has %d of %d slots", f.match, last)
	}
}

// work has the leader make 21 MiB of log a second for so many seconds.
func (r *replicas) work(seconds int) {
	const entry = 64 << 10
	payload := make([]byte, entry-entryOverhead)
	for ms := range 1000 * seconds {
		r.now += second / 1000
		r.cores[0].Tick(r.now)
		if ms%3 == 0 && r.cores[0].Ready() {
			r.cores[0].Propose(payload)
		}
		r.take(0)
		r.round()
	}
}

// Nor can a log that outgrows its bounds while a large snapshot is downloaded.
func TestAMemberCatchesUpThoughItsSnapshotIsReplaced(t *testing.T) {
	r := newReplicas()
	r.chunk, r.chunks = make([]byte, 256<<10), 240
	r.away = true
	r.work(20)
	r.away = false
	leader, back := r.cores[0], r.cores[2]
	for seconds := 1; seconds == 1 || back.commit+farBehind < leader.commit; seconds++ {
		if seconds > 60 {
			t.Fatalf("after a minute it has %d of %d slots", back.commit, leader.commit)
		}
		r.work(1)
	}
	if back.snapshot.current.Slot == 0 {
		t.Error("it needed no snapshot: this shows nothing")
	}
}

func TestSnapshotDownloadIsRateLimitedWhileOthersCommit(t *testing.T) {
	for _, atWork := range []bool{true, false} {
		sim := led(t, Config{Limits: Limits{CatchUpRate: paceRate}})
		sim.members[0].heartbeat() // with news of what is chosen
		sim.quiesce()
		c := sim.members[2].core
		meta := SnapshotMeta{Gen: 7, Slot: 100, Chunks: 20, Bytes: 20 * 1024}
		if !atWork {
			c.cluster.at = 0
		}
		c.Step(1, &Message{Type: MsgSnapshotOffer, Meta: meta})
		sim.members[2].settle()
		sim.net = nil
		for i := uint32(0); i < 10; i++ {
			c.Step(1, &Message{Type: MsgChunk, Meta: meta, Index: i, Data: make([]byte, 1024)})
			sim.members[2].settle()
			sim.members[2].syncAll()
		}
		// Of 10 KiB that took no time, at 64 KiB a second.
		if held := c.download.asked <= c.download.next; held != atWork {
			t.Errorf("others at work %v: it has %d chunks and has asked for %d", atWork, c.download.next, c.download.asked)
		}
		if wake := sim.members[2].out.Wake; atWork && (wake <= c.now || wake > c.now+MonotonicTime(second)/paceRate*10*1024) {
			t.Errorf("at %d it wants to be woken at %d", c.now, wake)
		}
		sim.now += second / paceRate * 10 * 1024
		sim.members[2].settle()
		if c.download.asked <= c.download.next {
			t.Errorf("others at work %v: it asks for nothing in time", atWork)
		}
	}
}
