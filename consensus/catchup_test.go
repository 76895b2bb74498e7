package consensus_test

import (
	"testing"

	. "ticketing/consensus"
	"ticketing/test/model/logsim"
)

const (
	paceRate   = 64 << 10 // bytes a second
	paceBehind = 1000     // entries of EntryOverhead bytes each
)

// behind returns a cluster of three in which member 3 lacks paceBehind entries,
// and has just been heard of again.
func behind(t *testing.T, snapshotBytes uint64) (sim *logsim.Simulation, f *Progress) {
	t.Helper()
	sim = led(t, Config{SnapshotBytes: snapshotBytes, Limits: Limits{CatchUpRate: paceRate}})
	for range paceBehind {
		sim.Members[0].Propose()
		sim.QuiesceWithout(3)
	}
	f = sim.Members[0].Core.Progress(3)
	sim.Members[0].Heartbeat()
	sim.Quiesce()
	return sim, f
}

// pass lets time pass, in steps of a millisecond.
func pass(sim *logsim.Simulation, milliseconds int) {
	for range milliseconds {
		sim.Now += 1e6
		for _, m := range sim.Members {
			if m.Core != nil {
				m.Settle()
			}
		}
		sim.Quiesce()
	}
}

func TestCatchingUpIsRateLimited(t *testing.T) {
	sim, f := behind(t, 0)
	before := f.Match()
	pass(sim, 250)
	got := uint64(f.Match()-before) * EntryOverhead
	most := uint64(paceRate/4 + 4*sim.Members[0].Core.Piece())
	if got < paceRate/8 || got > most {
		t.Errorf("in a quarter of a second it got %d bytes, want %d to %d", got, paceRate/8, most)
	}
	pass(sim, 1000)
	if last := sim.Members[0].Core.State().Last; f.Match() != last {
		t.Errorf("it has %d of %d slots in the end", f.Match(), last)
	}
}

// However small the messages and rare the rounds, the rate is reached (seed
// 930007178 of the simulator).
func TestCatchUpRateIsReachedInSlowRounds(t *testing.T) {
	sim := led(t, Config{Limits: Limits{CatchUpRate: paceRate, MessageBytes: 1}})
	for range paceBehind {
		sim.Members[0].Propose()
		sim.QuiesceWithout(3)
	}
	f := sim.Members[0].Core.Progress(3)
	sim.Members[0].Heartbeat()
	sim.Quiesce()
	before := f.Match()
	for range 10 {
		sim.Now += 1e9 / MinPiecesPerSecond
		sim.Members[0].Settle()
		sim.Quiesce()
	}
	if got, least := uint64(f.Match()-before)*EntryOverhead, uint64(paceRate*8/MinPiecesPerSecond); got < least {
		t.Errorf("in ten rounds it got %d bytes, want at least %d", got, least)
	}
}

func TestLeaderWakesWhenTheRateLimitAllowsMore(t *testing.T) {
	sim, _ := behind(t, 0)
	leader := sim.Members[0]
	c := leader.Core
	if wake := leader.Out.Wake; wake <= c.Clock() || wake > c.Clock()+c.TimeFor(c.Piece())+1 {
		t.Errorf("at %d it wants to be woken at %d", c.Clock(), wake)
	}
}

func TestMemberNeededForAQuorumIsSentTheLogAtOnce(t *testing.T) {
	sim, f := behind(t, 0)
	sim.Members[0].Core.Progress(2).ForgetAnswers() // member 2 is not heard of any more
	sim.Members[0].Settle()
	sim.Quiesce()
	if last := sim.Members[0].Core.State().Last; f.Match() != last {
		t.Errorf("it has %d of %d slots", f.Match(), last)
	}
}

// Client traffic cannot keep a member behind forever.
func TestAMemberCatchesUpWithALogThatGrowsFasterThanTheRateLimit(t *testing.T) {
	sim, f := behind(t, 0)
	for range 2 * paceBehind { // at twice the pace
		sim.Now += 1e9 / (2 * paceRate / EntryOverhead)
		sim.Members[0].Propose()
		sim.Quiesce()
	}
	if last := sim.Members[0].Core.State().Last; f.Match()+FarBehind < last {
		t.Errorf("it has %d of %d slots", f.Match(), last)
	}
}

func TestSnapshotDownloadIsRateLimitedWhileOthersCommit(t *testing.T) {
	for _, atWork := range []bool{true, false} {
		sim := led(t, Config{Limits: Limits{CatchUpRate: paceRate}})
		sim.Members[0].Heartbeat() // with news of what is chosen
		sim.Quiesce()
		c := sim.Members[2].Core
		meta := SnapshotMeta{Gen: 7, Slot: 100, Chunks: 20, Bytes: 20 * 1024}
		if !atWork {
			c.ForgetClusterCommits()
		}
		c.Step(1, &Message{Type: MsgSnapshotOffer, Meta: meta})
		sim.Members[2].Settle()
		sim.Net = nil
		for i := uint32(0); i < 10; i++ {
			c.Step(1, &Message{Type: MsgChunk, Meta: meta, Index: i, Data: make([]byte, 1024)})
			sim.Members[2].Settle()
			sim.Members[2].SyncAll()
		}
		// Of 10 KiB that took no time, at 64 KiB a second.
		if held := c.ChunksRequested() <= c.ChunksReceived(); held != atWork {
			t.Errorf("others at work %v: it has %d chunks and has asked for %d", atWork, c.ChunksReceived(), c.ChunksRequested())
		}
		if wake := sim.Members[2].Out.Wake; atWork && (wake <= c.Clock() || wake > c.Clock()+MonotonicTime(second)/paceRate*10*1024) {
			t.Errorf("at %d it wants to be woken at %d", c.Clock(), wake)
		}
		sim.Now += second / paceRate * 10 * 1024
		sim.Members[2].Settle()
		if c.ChunksRequested() <= c.ChunksReceived() {
			t.Errorf("others at work %v: it asks for nothing in time", atWork)
		}
	}
}
