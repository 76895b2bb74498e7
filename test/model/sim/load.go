package sim

import (
	"fmt"
	"strings"

	"ticketing/consensus"
	"ticketing/node"
	"ticketing/proto"
)

// A run with load
//
// Other runs have few requests and many faults, and check each step against a model. A run with load has tens of
// thousands of requests, and a cluster of finite speed. It judges only what its clients see.
//
//   - The cluster: load_params.go says how fast it is, load_cluster.go runs it, load_queueing.go says what queueing
//     costs, and load_faults.go disturbs it. load_waits.go has its waiting periods.
//   - The clients: load_holders.go, load_jobs.go, load_waiters.go, load_absentee.go, load_devices.go, load_quotas.go and
//     load_probes.go. Each kind checks its own answers. They send requests with load_caller.go, over the connections of
//     load_conn.go.
//   - What holds for all clients: load_shares.go says how long a request may take, and load_order.go which
//     requests it may overtake.
//
// The bound on leases alone decides which holders are judged, and no control run is made without the other clients.
// Such a run could only excuse a loss, such as one from a window that is too small even for the holder alone. A run
// cannot judge a lease that outlasts runEntriesMax, such as that of a holder whose own name floods the server. A
// setback in how fast the window grows is within these margins, so load_window_test.go has a script for that.

const (
	// longLease outlasts every run with load.
	longLease = 10_000 * second
	// leaseMin is the shortest lease that a server accepts.
	leaseMin = proto.LeaseMinMillis * millisecond

	// runEntriesMax limits the duration of a run, by how many entries the cluster could decide meanwhile. That is what a
	// run costs.
	runEntriesMax = 500
)

// loadRun is one run with load.
type loadRun struct {
	queue
	loadParams
	rand  rng
	trace trace

	// What the seed has drawn for the run.
	duration      Time // from when the holders have their locks
	changesLeader bool // a fault will change the leader
	breaksHolder  bool // a fault will break a holder's connection
	keysExpire    bool // a job lets its keys expire
	extraNames    int  // how many names beside the teams send enough to need a share
	quotas        node.Quotas

	// The cluster.
	members        []*loadMember
	near           *loadMember // the follower whose links may be fast, and which may stop; nil if none may
	slowLinks      bool
	slowDisks      bool
	interrupted    bool             // a fault has changed the leader or broken a connection
	ballot         consensus.Ballot // the highest so far
	electionsUntil Time             // the ballot may rise only before this

	// The clients.
	conns      []*loadConn
	gateway    *loadConn              // the connection that all HTTP callers share
	tenants    map[string]*loadTenant // by the secret's name
	holders    []*holder
	watched    *absence // waits for the proposal of its disconnect
	starts     []func() // each starts a client, once the holders have their locks
	finally    []func() // each checks a client at the end of the run
	lastNumber uint64   // see newNumber

	// For the Result.
	clients []int
	faults  []int
	sent    int // how many requests have been sent
}

func newLoadRun(seed uint64, opt Options) *loadRun {
	r := &loadRun{
		rand:    newRNG(seed, streamLoad),
		trace:   trace{out: opt.Trace, keep: opt.Explain, hash: seed},
		quotas:  node.Quotas{},
		tenants: map[string]*loadTenant{},
	}
	r.loadParams = drawLoadParams(r.rand)
	r.drawWaits(seed)
	r.trace.line(0, "--", "world", "%+v", r.loadParams)
	return r
}

func runWithLoad(seed uint64, opt Options) (res Result) {
	r := newLoadRun(seed, opt)
	defer func() {
		res = Result{
			Seed: seed, Hash: r.trace.hash, Simulated: r.now, Members: r.Members, Requests: r.sent,
			Faults: r.faults, Clients: r.clients, lines: r.trace.lines,
		}
		if failure := recover(); failure != nil {
			res.Failure = failureOf(failure)
		}
	}()
	r.startCluster()
	var interrupt func()
	if r.Waits {
		interrupt = r.drawClientsOfWait()
	} else {
		r.drawClients()
		r.drawDevicePool(seed)
		interrupt = r.drawInterruption()
		r.drawAbsentee(seed)
	}
	r.startHolders()

	for _, start := range r.starts {
		r.after(r.rand.span(0, r.duration/8), start)
	}
	for range r.rand.between(1, 4) {
		r.after(r.rand.span(0, r.duration/3), r.changeSpeed)
	}
	if interrupt != nil {
		r.after(r.rand.span(r.duration/8, r.duration/2), interrupt)
	}
	for end := r.now + r.duration; r.step(end); {
	}

	for _, check := range r.finally {
		check()
	}
	for _, c := range r.conns {
		for _, q := range c.unanswered() {
			r.checkWait(q)
		}
	}
	return res
}

// drawClients makes the clients of a run. None has sent anything when it returns.
func (r *loadRun) drawClients() {
	r.drawHolders()
	r.drawJobs()
	if r.rand.chance(0.3) {
		r.addRenewalFlood()
	}
	if r.rand.chance(0.3) {
		r.addHotKey()
	}
	r.drawQuotas()
	r.addLightClient()
	r.addProbes()
}

// lastAtLeast makes the run long enough to judge a client, as far as runEntriesMax allows.
func (r *loadRun) lastAtLeast(t Time) {
	r.duration = min(max(r.duration, t), runEntriesMax*r.timePerEntry())
}

// await runs the simulation until happened returns true. It fails the run if that takes over 1,000 commits.
func (r *loadRun) await(what string, happened func() bool) {
	for limit := r.now + 1000*r.commitTime(); !happened(); {
		if !r.step(limit) {
			panic(Recovery.failure("the run waits in vain for %s", what))
		}
	}
}

// newNumber returns a number that is higher than all before it. It serves for requests, and to make keys unique.
func (r *loadRun) newNumber() uint64 {
	r.lastNumber++
	return r.lastNumber
}

// staleToken returns a new token that holds nothing. Like that of an expired lock, it is below those that the cluster issues.
func (r *loadRun) staleToken() uint64 { return loadTokenSeed/2 + r.newNumber() }

// teamName is the secret's name of one of the run's teams, counted from 0.
func teamName(team int) string { return fmt.Sprint("team-", team) }

func (r *loadRun) drawName() string { return teamName(r.rand.IntN(r.Names)) }

// drawPrefix returns a beginning for keys that no other client has. Most are long, so that fewer requests make up the load.
func (r *loadRun) drawPrefix() string { return r.newPrefix(oneOf(r.rand, []int{20, 100, 100, 100})) }

func (r *loadRun) longPrefix() string { return r.newPrefix(100) }

func (r *loadRun) newPrefix(padding int) string {
	return fmt.Sprintf("%d/%s/", r.newNumber(), strings.Repeat("x", padding))
}
