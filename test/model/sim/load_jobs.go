package sim

import "strconv"

// The clients in this file send their next request as soon as they have an answer. loadRun.checkWait judges their progress.

// job is workers that acquire new keys as fast as they can.
type job struct {
	run    *loadRun
	name   string
	http   bool
	prefix string
	// releases says that the job releases its keys. Otherwise they expire, after lease.
	releases bool
	lease    Time
	// together says that many keys expire at the same moment.
	together bool
}

func (r *loadRun) drawJobs() {
	if r.rand.chance(0.15) {
		r.addHeavyAndLightWorkers()
		return
	}
	for range r.rand.IntN(3) {
		j := r.newJob(r.drawName(), r.rand.chance(0.2), r.drawPrefix())
		workers := oneOf(r.rand, []int{1, 1, 10, 100, 400})
		bytes := oneOf(r.rand, []int{1, 8, 24}) * loadEntryBytes
		depth := max(1, bytes/(len(j.prefix)+requestOverheadBytes)/workers)
		if workers == 1 && r.rand.chance(0.5) {
			j.addWorker(oneOf(r.rand, r.holders).caller, depth)
		} else {
			j.addWorkers(workers, depth)
		}
	}
}

// addHeavyAndLightWorkers adds a job with one heavy connection, and so many light ones that they alone overload most clusters.
func (r *loadRun) addHeavyAndLightWorkers() {
	j := r.newJob(r.drawName(), false, r.longPrefix())
	j.addWorkers(r.rand.between(150, 250), 1)
	j.addWorkers(1, loadEntryBytes/len(j.prefix))
	r.lastAtLeast(250 * r.timePerEntry()) // a turn of all the light ones takes up to 60 entries
}

func (r *loadRun) newJob(name string, http bool, prefix string) *job {
	return &job{
		run:      r,
		name:     name,
		http:     http,
		prefix:   prefix,
		releases: r.rand.chance(0.6),
		lease:    oneOf(r.rand, []Time{1, 10, 20})*r.commitTime() + leaseMin,
		together: r.rand.chance(0.5),
	}
}

func (j *job) addWorkers(workers, depth int) {
	r := j.run
	r.trace.line(r.now, "--", "start", "%d workers of %s, with %d requests of each in flight", workers, j.name, depth)
	for range workers {
		j.addWorker(r.newCaller("worker", j.name, j.http), depth)
	}
}

func (j *job) addWorker(c *caller, depth int) {
	j.run.starts = append(j.run.starts, j.newWorker(c, depth))
}

// newWorker returns a function that lets c keep depth requests in flight from then on.
func (j *job) newWorker(c *caller, depth int) (start func()) {
	c.declareRequests(depth * c.requestBytes(j.prefix))
	if !j.releases {
		j.run.keysExpire = true
	}
	return func() {
		for range depth {
			j.acquireNext(c)
		}
	}
}

func (j *job) acquireNext(c *caller) {
	key := j.prefix + strconv.FormatUint(j.run.newNumber(), 10)
	c.acquire(key, j.nextLease(), func(q *loadRequest) {
		if q.busy() {
			checkQuotaLoad.failf("%v is refused an acquire that would not wait, although its name has room for keys", c)
		}
		if j.releases && q.succeeded() {
			c.release(key, q.token, func(*loadRequest) { j.acquireNext(c) })
		} else {
			j.acquireNext(c)
		}
	})
}

func (j *job) nextLease() Time {
	switch {
	case j.releases:
		return longLease
	case j.together:
		return j.lease - j.run.now%j.lease + leaseMin
	}
	return j.lease
}

// addLightClient adds a client with one request at a time. Over HTTP it has a name of its own, because the callers of one name
// share a queue there.
func (r *loadRun) addLightClient() {
	name := r.drawName()
	http := r.rand.chance(0.3)
	if http {
		name = "web"
	}
	j := &job{run: r, prefix: "light/", releases: true}
	j.addWorker(r.newCaller("light client", name, http), 1)
}

// addRenewalFlood adds a client that renews one lock without a pause, on up to 200 connections. Its renewals have the
// lock's token, or tokens that hold nothing, or some have each.
func (r *loadRun) addRenewalFlood() {
	const renewals = 1000 // of each kind in flight
	name := r.drawName()
	key := r.drawPrefix()
	kind := oneOf(r.rand, []struct{ Valid, Stale bool }{{Valid: true}, {Valid: true}, {Stale: true}, {Valid: true, Stale: true}})
	callers := make([]*caller, oneOf(r.rand, []int{1, 20, 200}))
	r.trace.line(r.now, "--", "start", "a flood of renewals of %s, on %d connections: %+v", name, len(callers), kind)
	for i := range callers {
		c := r.newCaller("flood", name, false)
		callers[i] = c
		bytes := renewals / len(callers) * c.requestBytes(key)
		c.declareRequests(bytes)
		if kind.Valid {
			c.declareRenewals(bytes)
			c.flow.renewals.flood = true
		}
	}

	var again func(*loadRequest)
	again = func(q *loadRequest) { q.caller.renew(key, q.token, longLease, again) }
	flood := func(grant *loadRequest) {
		for i := range renewals {
			c := callers[i%len(callers)]
			if kind.Valid {
				c.renew(key, grant.token, longLease, again)
			}
			if kind.Stale {
				c.renew(key, r.staleToken(), longLease, again)
			}
		}
	}
	r.starts = append(r.starts, func() { callers[0].acquire(key, longLease, flood) })
}
