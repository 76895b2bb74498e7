package consensus

import "testing"

// slowLinks is three replicas that send each other so many bytes a second, one
// message behind the other.
type slowLinks struct {
	*replicas
	rate  uint64
	line  [3][3][]late // from, to
	ended bool         // the first has
	stuck bool         // its disk does nothing
	load  []byte       // a leader makes an entry of it whenever it can
}

type late struct {
	m  Message
	at MonotonicTime
}

// pass lets a millisecond pass.
func (r *slowLinks) pass() {
	r.now += oneSecond / 1000
	for i, c := range r.cores {
		if r.ended && i == 0 {
			continue
		}
		for from := range r.line {
			for line := &r.line[from][i]; len(*line) > 0 && (*line)[0].at <= r.now; *line = (*line)[1:] {
				c.Step(NodeID(from+1), &(*line)[0].m)
			}
		}
		c.Tick(r.now)
		if r.load != nil && c.Ready() {
			c.Propose(r.load)
		}
		r.finish(i)
	}
}

func (r *slowLinks) finish(i int) {
	c, out := r.cores[i], &r.outs[i]
	c.Take(out)
	for _, s := range out.Sends {
		r.send(&r.line[i][s.To-1], s.Message)
	}
	if n := len(out.Writes); n > 0 && !(r.stuck && i == 0) {
		c.Persisted(out.Writes[n-1].Seq)
	}
}

func (r *slowLinks) send(line *[]late, m Message) {
	begin, bytes := r.now, uint64(0)
	if n := len(*line); n > 0 {
		begin = (*line)[n-1].at
	}
	for i := range m.Entries {
		bytes += cost(&m.Entries[i])
	}
	*line = append(*line, late{m, begin + MonotonicTime(bytes*uint64(oneSecond)/r.rate)})
}

// newSlowLinks takes no snapshots.
func newSlowLinks(rate uint64) *slowLinks {
	r := &slowLinks{replicas: newReplicas(), rate: rate}
	for _, c := range r.cores {
		c.cfg.SnapshotBytes = 0
	}
	return r
}

// A candidate that lacks much of the log has to be sent that before it can lead. If
// it takes longer than a time-out it stands again, and is sent it again, and nobody
// else gets a word in.
func TestAMemberThatIsFarBehindHoldsUpNoElection(t *testing.T) {
	r := newSlowLinks(12 << 20)
	r.away = true
	r.work(1)
	ahead, behind := r.cores[1], r.cores[2]
	behind.Step(1, &Message{Type: MsgHeartbeat, Ballot: r.cores[0].promised, Sent: r.now})
	r.ended = true
	ahead.PeerDisconnected(1)
	behind.PeerDisconnected(1)
	r.pass()
	behind.timers.elect = r.now // it is the first to stand
	for ms := 0; !ahead.Leading(); ms++ {
		if ms == 5000 {
			t.Fatalf("no leader after 5 s: %+v and %+v", ahead.State(), behind.State())
		}
		r.pass()
	}
}

// All that may be in flight takes longer than a time-out here, and heartbeats wait
// behind it. A leader that gave up would have to send it again when it leads again.
func TestALeaderOutlivesABurstOverSlowLinks(t *testing.T) {
	for what, end := range map[string]func(r *slowLinks){
		"nothing more arrives": func(r *slowLinks) { r.rate = 1 },
		"its disk has stopped": func(r *slowLinks) { r.stuck = true },
	} {
		r := newSlowLinks(4 << 20)
		r.load = make([]byte, 256<<10)
		leader := r.cores[0]
		ballot, before := leader.promised, leader.commit
		for range 10_000 {
			r.pass()
			if !leader.Leading() || leader.promised != ballot {
				t.Fatalf("it leads no more after %d entries: %+v", leader.commit-before, leader.State())
			}
		}
		if chosen := uint64(leader.commit-before) * 256 << 10; chosen < 9*r.rate {
			t.Errorf("%d bytes were chosen in 10 s, and the links carry %d a second", chosen, r.rate)
		}
		end(r)
		for range 3000 {
			r.pass()
		}
		if leader.promised == ballot && leader.role == RoleLeader {
			t.Errorf("it leads on though %s", what)
		}
	}
}

// work has the leader make 21 MiB of log a second for so many seconds.
func (r *replicas) work(seconds int) {
	const entry = 64 << 10
	payload := make([]byte, entry-entryOverhead)
	for ms := range 1000 * seconds {
		r.now += oneSecond / 1000
		r.cores[0].Tick(r.now)
		if ms%3 == 0 && r.cores[0].Ready() {
			r.cores[0].Propose(payload)
		}
		r.take(0)
		r.round()
	}
}

// A log that outgrows its bounds while a large snapshot is downloaded cannot keep a member
// behind forever.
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
