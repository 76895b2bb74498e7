package sim

import "ticketing/proto"

// How long a request may take
//
// Under overload, renewals of held locks get half of the log, and other requests the other half. Each half is shared equally
// among the secrets' names, and a name's share equally among its connections, which take turns. This file turns that promise
// into times. For that, each client declares before it starts how much it will send.

const (
	// turnBytes is about the most that a connection is served in one turn.
	turnBytes = 4 << 10
	// leaseCommits is how many commits a third of a lease must cover, beside the time for the renewals themselves.
	leaseCommits = 10
	// leaderChangeCommits is how many more it must cover if the leader changes.
	leaderChangeCommits = 5
	// waitCommits is how many commits a request may take, beside the time for the window and the queued requests ahead of it.
	waitCommits = 15
	// backlogMargin is how many times longer than expected a backlog may take. A lease has the same margin, since it is
	// renewed two thirds before its time to stop.
	backlogMargin = 2
	// inFlightBytesMax is how much can have left the queues without being answered: the largest window, and a little more.
	inFlightBytesMax = (windowEntriesMax + 4) * loadEntryBytes
)

// loadTenant is a secret's name, as the owner of a share of the log.
type loadTenant struct {
	flows         []*flow // those that have declared requests
	answeredBytes int     // of all its requests so far, except for renewals of held locks
}

// flow is the requests that one name sends on one connection.
type flow struct {
	tenant    *loadTenant
	renewals  renewalLoad
	mostBytes int // the most that it has unanswered beside those renewals, as declared
	openBytes int // what is unanswered now, of the requests that have a deadline
}

// flowPosition is how things stood when a request was sent.
type flowPosition struct {
	bytesAhead    int // flow.openBytes
	answeredBytes int // loadTenant.answeredBytes
}

// renewalLoad is the renewals of held locks that a flow has declared.
type renewalLoad struct {
	bytes int  // the most that it has unanswered
	flood bool // it repeats each renewal as soon as that is answered
}

func (c *loadConn) flowOf(name string) *flow {
	if c.run.tenants[name] == nil {
		c.run.tenants[name] = &loadTenant{}
	}
	if c.flows[name] == nil {
		c.flows[name] = &flow{tenant: c.run.tenants[name]}
	}
	return c.flows[name]
}

// allFlows yields the flows in no fixed order, so only a sum or a set may depend on them.
func (r *loadRun) allFlows(yield func(*flow) bool) {
	for _, c := range r.conns {
		for _, f := range c.flows {
			if !yield(f) {
				return
			}
		}
	}
}

// declareRequests says that c will have up to so many more bytes unanswered, other than renewals of held locks.
func (c *caller) declareRequests(bytes int) {
	f := c.flow
	if f.mostBytes == 0 {
		f.tenant.flows = append(f.tenant.flows, f)
	}
	f.mostBytes += bytes
}

// declareRenewals says that c will have up to so many more bytes of renewals of held locks unanswered.
func (c *caller) declareRenewals(bytes int) {
	c.flow.renewals.bytes += bytes
}

// hasDeadline reports whether checkWait judges q. Holders judge their renewals by their leases, and waiters their turn.
// The greedy client has a deadline of its own, since its quota may hold it up.
func (q *loadRequest) hasDeadline() bool {
	return q.op != proto.OpRenew && !q.waits && q.caller.name != greedyName
}

func (f *flow) sending(q *loadRequest) {
	q.position = flowPosition{bytesAhead: f.openBytes, answeredBytes: f.tenant.answeredBytes}
	if q.hasDeadline() {
		f.openBytes += q.bytes()
	}
}

func (f *flow) answered(q *loadRequest) {
	if q.hasDeadline() {
		f.openBytes -= q.bytes()
	}
	if renewed := q.op == proto.OpRenew && q.succeeded(); !renewed {
		f.tenant.answeredBytes += q.bytes()
	}
}

// timeAtShare is how long it takes to decide so many bytes with one of so many equal shares of half of the log.
func timeAtShare(bytes, shares int, timePerEntry Time) Time {
	return timePerEntry * Time(2*shares*bytes) / loadEntryBytes
}

// baseRenewalTime is what a third of a lease must cover if no renewal is queued.
func (r *loadRun) baseRenewalTime() Time {
	t := leaseCommits * r.commitTime()
	if r.Members > 1 {
		// A leader may try its largest window even if applying is so slow that this takes more than ten commits. The two
		// thirds of a lease between its renewal and its time to stop must cover that.
		t = max(t, (t+r.windowTime())/2+r.commitTime())
	}
	if r.changesLeader {
		t += leaderChangeCommits * r.commitTime()
	}
	return t
}

// renewalTime is how long it may take to serve all the renewals that f has declared. Meanwhile each other connection
// of the same name is served as many bytes and one more turn, if it has that many.
func (r *loadRun) renewalTime(f *flow, timePerEntry Time) Time {
	own := f.renewals.bytes
	if own == 0 {
		return 0
	}
	bytes := 0
	names := map[*loadTenant]bool{f.tenant: true} // those that need a share
	for other := range r.allFlows {
		load := other.renewals
		if load.flood || load.bytes >= turnBytes {
			names[other.tenant] = true
		}
		switch {
		case other.tenant != f.tenant:
		case load.flood:
			bytes += own + min(load.bytes, turnBytes)
		default:
			bytes += min(load.bytes, own+turnBytes)
		}
	}
	return timeAtShare(bytes, len(names), timePerEntry)
}

// bytesBefore is how many bytes of its name may be served while q waits. Each flow may be served as many as are ahead of q
// in its own flow, and one more turn. If its turns are smaller than q's, it may have several in place of that one.
func (q *loadRequest) bytesBefore() int {
	own := q.caller.flow
	bytes := 0
	for _, f := range own.tenant.flows {
		turn := min(max(f.mostBytes, own.mostBytes), turnBytes)
		bytes += q.position.bytesAhead + turn
	}
	return bytes
}

// backlogTime is how long it may take to serve so many bytes of one name's requests other than renewals.
func (r *loadRun) backlogTime(bytes int) Time {
	timePerEntry := r.sustainedTimePerEntry()
	if r.keysExpire { // while expiry is behind, these requests wait for a commit of Expires after each entry
		timePerEntry += r.commitTime()
	}
	return backlogMargin * timeAtShare(bytes, r.Names+r.extraNames, timePerEntry)
}

// earlierRenewalsTime is how long a release in f, and all behind it, may wait for the renewals that were sent before it.
func (r *loadRun) earlierRenewalsTime(f *flow) Time {
	return backlogMargin * r.renewalTime(f, r.sustainedTimePerEntry())
}

// baseWait is how long a request may take if nothing is queued ahead of it.
func (r *loadRun) baseWait() Time { return waitCommits*r.commitTime() + r.windowTime() }

// checkWait fails the run if q, which is unanswered or has just been answered, has waited for too long.
func (r *loadRun) checkWait(q *loadRequest) {
	waited := r.now - q.sent
	if !q.hasDeadline() || waited <= r.baseWait() || q.caller.conn.socket == nil {
		return
	}
	f := q.caller.flow
	check := checkProgress
	if f.mostBytes < turnBytes {
		check = checkLightWait
	}
	served := f.tenant.answeredBytes - q.position.answeredBytes
	fair := q.bytesBefore()

	// The connection gets its part of what the name gets. The margin is for requestBytes, which is only an estimate.
	// A connection with renewals is exempt: a release may wait for them, and the name is served meanwhile.
	if f.renewals.bytes == 0 && served > fair+fair/2+inFlightBytesMax {
		check.failf("%v has waited for a request behind %d bytes of its own while its name was served %d bytes, of which %d were due first",
			q.caller, q.position.bytesAhead, served, fair)
	}

	// The name gets its part of the log. Turns that its other connections have not used are no excuse.
	allowed := r.baseWait() + r.earlierRenewalsTime(f) + r.backlogTime(min(fair, served))
	if waited > allowed {
		check.failf("%v has waited %.3f s for a request while its name was served %d bytes, although commits take %.3f s",
			q.caller, waited.Seconds(), served, r.commitTime().Seconds())
	}
}
