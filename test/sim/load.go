package sim

import (
	"fmt"
	"slices"

	"ticketing/consensus"
	"ticketing/proto"
)

// A run with load
//
// Other runs have few requests and many faults, and check each step against a model. A run with load has tens of
// thousands of requests, and a cluster of finite speed. It judges only what its clients see:
//
//   - A holder keeps its locks if a third of its lease covers ten commits, plus the time to renew each lock of its name
//     once. A name is a secret's name, and can count on an equal share of half of the cluster's throughput.
//   - A light client gets its answer within 15 commits, plus the time to serve up to 4 KiB for each connection of its name.
//   - A renewal never succeeds after the lock's release or disconnect, or under a name that has no right to it.
//
// load_cluster.go has the servers, load_conn.go the connections, load_clients.go the clients that the first two
// rules are about, and load_probes.go those that test the third.

const (
	// loadEntryBytes is a sixteenth of the usual size of an entry. All amounts of load are multiples of it, so a run
	// needs a sixteenth of the requests that would overload a real server.
	loadEntryBytes = 16 << 10
	// promisedCommits is the number of commits in the first rule.
	promisedCommits = 10
	// lightCommits is the number in the second rule. Whatever is queued, a request can be behind a window that has just
	// grown too large and a slice of Expires, which together can take about twelve commits.
	lightCommits = 15
	// connectionBytes is the 4 KiB of the second rule.
	connectionBytes = 4 << 10
	// requestOverheadBytes is at least what a request takes in the log beside its key, and callerBytes what an HTTP
	// call takes in addition.
	requestOverheadBytes = 32
	callerBytes          = 32
)

// loadParams describe the cluster of a run with load at its slowest.
type loadParams struct {
	Members             int
	LinkDelay, SyncTime Time    // LinkDelay is one way between members; SyncTime is 0 for --memory
	EntryTime           Time    // how long a member takes to apply a full entry
	Speedup             float64 // how many times faster links and disks are while they are fast
	Names               int
	ReleaseOnDisconnect bool
}

func drawLoadParams(r rng) loadParams {
	commit := r.span(10*millisecond, 400*millisecond)
	p := loadParams{
		Members: oneOf(r, []int{1, 3, 3}), SyncTime: commit, EntryTime: Time(float64(commit) / oneOf(r, []float64{1, 2, 4, 8, 16})),
		Speedup: oneOf(r, []float64{2, 5, 20, 100}), Names: oneOf(r, []int{1, 1, 2, 3}), ReleaseOnDisconnect: r.chance(0.2),
	}
	if p.Members > 1 {
		p.LinkDelay = r.span(0, commit/2)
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

// timeAtShare is how long it takes to decide so many bytes of requests with one name's share of the throughput.
func (p *loadParams) timeAtShare(bytes int) Time {
	return p.timePerEntry() * Time(2*p.Names*bytes) / loadEntryBytes
}

// loadRun is one run with load.
type loadRun struct {
	queue
	loadParams
	rand  rng
	trace trace

	members              []*loadMember
	near                 *loadMember // the follower whose links to the first leader may be fast; nil if standalone
	slowLinks, slowDisks bool

	gateway  *loadConn // the connection that all HTTP callers share
	holders  []*holder
	lights   []*lightClient
	starts   []func()       // each starts a client, once the holders have their locks
	locks    map[string]int // by name: the bytes that one renewal of each lock takes
	requests map[string]int // by name: how many bytes of its requests may be served ahead of a light client's
	clients  []int
	sent     int    // how many requests have been sent
	numbers  uint64 // the last number that was used for a request or a prefix
	faults   []int
}

func runWithLoad(seed uint64, opt Options) (res Result) {
	r := &loadRun{rand: newRNG(seed, streamLoad), trace: trace{out: opt.Trace, keep: opt.Explain, hash: seed}}
	r.loadParams, r.locks, r.requests = drawLoadParams(r.rand), map[string]int{}, map[string]int{}
	r.trace.line(0, "--", "world", "%+v", r.loadParams)
	defer func() {
		res = Result{Seed: seed, Hash: r.trace.hash, Simulated: r.now, Members: r.Members, Requests: r.sent}
		res.Faults, res.Clients, res.lines = r.faults, r.clients, r.trace.lines
		if failure := recover(); failure != nil {
			res.Failure = failureOf(failure)
		}
	}()
	r.startCluster()
	r.drawClients()
	duration := r.startHolders()
	for _, start := range r.starts {
		r.after(r.rand.span(0, duration/8), start)
	}
	for range r.rand.between(1, 4) {
		r.after(r.rand.span(0, duration/3), r.changeSpeed)
	}
	if !r.ReleaseOnDisconnect && r.rand.chance(0.5) { // with it, a break is meant to cost locks
		r.after(r.rand.span(duration/8, duration/2), r.interrupt)
	}
	for end := r.now + duration; r.step(end); {
	}
	for _, h := range r.holders {
		h.checkLeases()
	}
	for _, l := range r.lights {
		l.checkWait()
	}
	return res
}

// await runs the simulation until happened returns true. It fails the run if that takes over 1,000 commits.
func (r *loadRun) await(what string, happened func() bool) {
	for limit := r.now + 1000*r.commitTime(); !happened(); {
		if !r.step(limit) {
			panic(Recovery.failure("the run waits in vain for %s", what))
		}
	}
}

// startHolders lets the holders acquire their locks, and returns how long the run must go on to judge them.
func (r *loadRun) startHolders() (duration Time) {
	for _, h := range r.holders {
		third := promisedCommits*r.commitTime() + r.timeAtShare(r.locks[h.name])
		h.start(max(3*r.rand.span(third, third+third/10), proto.LeaseMinMillis*millisecond))
		duration = max(duration, 3*h.lease/2)
	}
	r.await("the holders' locks", func() bool {
		return !slices.ContainsFunc(r.holders, func(h *holder) bool { return len(h.locks) < h.count })
	})
	return duration
}

func (r *loadRun) fault(format string, args ...any) {
	r.faults = append(r.faults, len(r.faults))
	r.trace.line(r.now, "--", "fault", format, args...)
}

// changeSpeed makes commits slower or faster without ending the term.
func (r *loadRun) changeSpeed() {
	if r.near != nil && r.near != r.leader() && r.leader() != nil && r.rand.chance(0.2) {
		r.near.stopped = true
	} else {
		r.slowLinks, r.slowDisks = r.rand.chance(0.8), r.rand.chance(0.8)
	}
	r.fault("slow links: %v, slow disks: %v, near follower stopped: %v", r.slowLinks, r.slowDisks, r.near != nil && r.near.stopped)
}

// interrupt changes the leader, or breaks a holder's connection.
func (r *loadRun) interrupt() {
	leader := r.leader()
	successor := slices.IndexFunc(r.members, func(m *loadMember) bool { return m != leader && !m.stopped })
	if leader != nil && successor >= 0 && r.rand.chance(0.5) {
		next := r.members[successor]
		r.fault("n%d takes over from n%d", next.id, leader.id)
		r.near = nil // it may be needed for a majority from now on
		next.node.Message(leader.id, &consensus.Message{Type: consensus.MsgTransferLeadership, Ballot: leader.node.Consensus().Ballot})
		next.wantRound()
		return
	}
	h := oneOf(r.rand, r.holders)
	r.fault("the connection of %v breaks", h.caller)
	h.conn.reconnect()
}

func (r *loadRun) drawName() string { return fmt.Sprint("team-", r.rand.IntN(r.Names)) }
