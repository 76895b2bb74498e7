package sim

// loadScale is how many times smaller an entry and the overshoot of a quota are than in a real server. All amounts of
// load are multiples of an entry, so a run needs a sixteenth of the requests that would overload a real server.
const (
	loadScale         = 16
	loadEntryBytes    = 256 << 10 / loadScale
	loadOvershootKeys = 1000 / loadScale
)

// windowEntriesMax is the largest window of a leader.
const windowEntriesMax = 16

// loadParams describe the cluster of a run with load at its slowest.
type loadParams struct {
	Members             int
	LinkDelay           Time    // one way between members
	SyncTime            Time    // 0 for --memory
	EntryTime           Time    // how long a member takes to apply a full entry
	Speedup             float64 // how many times faster links and disks are while they are fast
	Names               int     // how many teams there are, each with a secret's name of its own
	ReleaseOnDisconnect bool
	Waits               bool // a change of leader begins a waiting period; see load_waits.go
}

func drawLoadParams(r rng) loadParams {
	replication := r.span(10*millisecond, 400*millisecond)
	p := loadParams{
		Members:             oneOf(r, []int{1, 3, 3}),
		SyncTime:            replication,
		EntryTime:           replication / oneOf(r, []Time{1, 2, 4, 8, 16}),
		Speedup:             oneOf(r, []float64{2, 5, 20, 100}),
		Names:               oneOf(r, []int{1, 1, 2, 3}),
		ReleaseOnDisconnect: r.chance(0.2),
	}
	if p.Members > 1 {
		p.LinkDelay = r.span(0, replication/2)
		p.SyncTime -= 2 * p.LinkDelay
	} else if r.chance(0.5) {
		p.SyncTime = 0
	}
	return p
}

// commitTime is how long a full entry takes to be decided if nothing is ahead of it.
func (p *loadParams) commitTime() Time { return 2*p.LinkDelay + p.SyncTime + p.EntryTime }

// timePerEntry is the time between two full entries at the cluster's top speed. A standalone server writes an entry and
// then applies it. In a cluster the writes overlap, but a follower applies the earlier entries before it writes the next
// ones. So even with the largest window, the leader and a follower apply one after the other.
func (p *loadParams) timePerEntry() Time {
	if p.Members == 1 {
		return p.SyncTime + p.EntryTime
	}
	return 2 * p.EntryTime
}

// sustainedTimePerEntry is the time between two full entries during a long backlog. The leader keeps trying larger and smaller
// windows, so it is below its top speed for much of the time.
func (p *loadParams) sustainedTimePerEntry() Time { return p.timePerEntry() + p.commitTime()/4 }

// windowTime is how long it takes to decide the largest window.
func (p *loadParams) windowTime() Time { return windowEntriesMax * p.timePerEntry() }

// electionTimeout covers the largest window, as that of a real cluster does many times over.
func (p *loadParams) electionTimeout() Time { return 10*p.commitTime() + p.windowTime() }

// bytesPerCommit is how much the cluster decides in one commit time at its top speed.
func (p *loadParams) bytesPerCommit() int {
	return int(loadEntryBytes * p.commitTime() / p.timePerEntry())
}

// clientDelay is the time from a client to a server, or back.
func (p *loadParams) clientDelay() Time { return p.commitTime() / 20 }
