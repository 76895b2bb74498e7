package hold

import (
	"cmp"
	"slices"
	"time"
)

// referee holds the jobs of a lab to what docs/CLI.md promises for broken devices. Its methods need the mutex of the lab,
// and a nil referee judges nothing.
type referee struct {
	*lab
	grantee    map[string]*labJob // by key, the job of the latest grant
	delays     map[delay]time.Duration
	countedAt  time.Time
	areSound   bool      // no device is dead or out
	soundSince time.Time // if so
}

// delay names a request for good devices, and a hopeless job that has been in its way.
type delay struct {
	of *labRequest
	by *labJob
}

// sameMoment is how close two jobs can arrive and still get their stamps in either order.
const sameMoment = 10 * time.Millisecond

func newReferee(l *lab) *referee {
	return &referee{lab: l, grantee: map[string]*labJob{}, delays: map[delay]time.Duration{}, areSound: true}
}

func (job *labJob) isHopeless() bool { return job.check != nil }

func (job *labJob) cameBefore(other *labJob) bool { return other.came.Sub(job.came) > sameMoment }

// mostDelay is how long a hopeless job may keep a later one from the devices. It has one chance at each, and may be
// in the middle of a recheck. A chance is 22 s and a last check.
func (job *labJob) mostDelay(devices int) time.Duration {
	check := max(job.checkTime, job.checkWaits)
	return time.Duration(devices)*(22*time.Second+check) + check
}

// devicesChanged begins the count of delays anew, because a device that comes back in gives each job a new chance.
func (r *referee) devicesChanged() {
	if r == nil {
		return
	}
	r.countDelays()
	clear(r.delays)
	if !r.areSound {
		r.soundSince = time.Now()
	}
	r.areSound = true
	for _, d := range r.devices {
		r.areSound = r.areSound && !d.isDead && !d.isOut
	}
}

// granted fails if job has passed an earlier one at a device on which that wants to run.
func (r *referee) granted(job *labJob, keys []string) {
	if r == nil {
		return
	}
	for _, key := range keys {
		r.grantee[key] = job
	}
	for _, other := range r.waiting {
		if other.purpose == toRun && other.job.cameBefore(job) && overlap(other.keys, keys) {
			r.Errorf("job %s has got %v, for which the earlier job %s is waiting", job.name, keys, other.job.name)
		}
	}
}

// started fails if a mere reboot has let job pass an earlier one that needs all devices.
func (r *referee) started(job *labJob) {
	if r == nil || !r.areSound {
		return
	}
	for _, large := range r.arrived {
		isWaiting := large.ran.IsZero() && !large.isHopeless() && r.ctx.Err() == nil
		if isWaiting && large.take == len(r.devices) && large.came.After(r.soundSince) && large.cameBefore(job) {
			r.Errorf("job %s has passed job %s, which needs all devices, although none is broken", job.name, large.name)
		}
	}
}

// countDelays charges the time since its last call to the hopeless jobs that are in the way of sound ones.
func (r *referee) countDelays() {
	if r == nil {
		return
	}
	passed := time.Since(r.countedAt)
	r.countedAt = time.Now()
	blocked := map[*labJob][]string{}
	for key := range r.devices {
		if job := r.blockerOf(key); job != nil && job.isHopeless() {
			blocked[job] = append(blocked[job], key)
		}
	}
	for hopeless, keys := range blocked {
		for _, request := range r.waiting {
			if request.purpose == toRun && !request.job.isHopeless() && overlap(request.keys, keys) {
				r.charge(delay{of: request, by: hopeless}, passed)
			}
		}
	}
}

// blockerOf returns the job that holds or has reserved a device, or nil.
func (r *referee) blockerOf(key string) *labJob {
	if r.table.Inspect([]byte(key)).Holders > 0 {
		return r.grantee[key]
	}
	queue := slices.DeleteFunc(slices.Clone(r.waiting), func(request *labRequest) bool { return !slices.Contains(request.keys, key) })
	if len(queue) == 0 {
		return nil
	}
	return slices.MinFunc(queue, func(a, b *labRequest) int { return cmp.Compare(a.stamp, b.stamp) }).job
}

func (r *referee) charge(d delay, passed time.Duration) {
	// Any job holds a device that has just come back in for 2.5 s, until the others have read the file.
	allowed := d.by.mostDelay(len(r.devices)) + time.Duration(len(r.devices))*2500*time.Millisecond
	if d.by.take > 1 { // it may reserve each device for 30 s before it notices that this is idle
		allowed += time.Duration(len(r.devices)) * 30 * time.Second
	}
	before := r.delays[d]
	r.delays[d] += passed
	if before <= allowed && r.delays[d] > allowed {
		r.Errorf("job %s has been in the way of job %s for more than %v", d.by.name, d.of.job.name, allowed)
	}
}
