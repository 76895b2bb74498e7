package hold

import (
	"cmp"
	"context"
	"fmt"
	"maps"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"sync"
	"testing"
	"testing/synctest"
	"time"

	"ticketing/client"
	"ticketing/cmd/ticket/internal/pool"
	"ticketing/internal/caller"
	"ticketing/internal/sleep"
	"ticketing/lock"
	"ticketing/test/kit/require"
)

// lab is a host with devices, whose jobs search for them in virtual time, and at a real lock table.
type lab struct {
	*testing.T
	path string
	ctx  context.Context
	jobs sync.WaitGroup

	mu        sync.Mutex
	table     *lock.Table
	began     time.Time
	asked     uint64        // the number of the latest request
	waiting   []*labRequest // by number
	devices   map[string]*labDevice
	reboot    time.Duration // how long a device is down after each job
	releasing time.Duration // how long the server takes to answer a release
	pings     int
	lostPings int // so many of the first ones fail
	arrived   []*labJob
	started   []*labJob
	referee   *referee // may be nil
}

type labRequest struct {
	deviceAsk
	job    *labJob
	number uint64
	stamp  lock.Time
	answer chan lock.Outcome
}

type labDevice struct {
	isDead, isOut bool
	upAt          time.Time
	user          *labJob // whose check or command runs on it
}

type labJob struct {
	name         string
	take         int
	length, wait time.Duration
	checkTime    time.Duration                  // 0 means labCheckTime
	checkWaits   time.Duration                  // how long its check waits for a device that is down
	check        func(key string) *checkFailure // nil judges by the device

	ended     chan struct{}
	came, ran time.Time
	keys      []string
	checks    int
	warnings  []string
	onReport  func(text string) // may be nil
	err       error
}

const labCheckTime = 200 * time.Millisecond

// inLab runs test with that many devices, whose keys are "0", "1" and so on. change may alter the server's settings.
func inLab(t *testing.T, devices int, change func(*lock.Settings), test func(l *lab)) {
	path := filepath.Join(t.TempDir(), "pool")
	synctest.Test(t, func(t *testing.T) {
		ctx, cancel := context.WithCancel(t.Context())
		l := &lab{T: t, path: path, ctx: ctx, table: lock.New(), began: time.Now(), devices: map[string]*labDevice{}}
		settings := lock.Settings{Version: lock.Version, MaxKeys: 1000, MaxWaiters: 10_000, MaxWaitersPerKey: 1000}
		if change != nil {
			change(&settings)
		}
		l.table.Start(0, settings)
		for i := range devices {
			l.devices[fmt.Sprint(i)] = &labDevice{}
		}
		l.takeOut()
		defer l.jobs.Wait()
		defer cancel()
		test(l)
	})
}

// takeOut saves the file with these devices out, and all others in.
func (l *lab) takeOut(keys ...string) {
	l.mu.Lock()
	defer l.mu.Unlock()
	var lines []string
	for _, key := range slices.Sorted(maps.Keys(l.devices)) {
		d := l.devices[key]
		if d.isOut = slices.Contains(keys, key); d.isOut {
			key += " out"
		}
		lines = append(lines, key)
	}
	l.save(strings.Join(lines, "\n"))
	l.referee.devicesChanged()
}

func (l *lab) save(content string) {
	require.NoError(l, os.WriteFile(l.path+".new", []byte(content), 0o600))
	require.NoError(l, os.Chtimes(l.path+".new", time.Time{}, time.Now().Add(-time.Hour)))
	require.NoError(l, os.Rename(l.path+".new", l.path))
}

func (l *lab) setDead(key string, isDead bool) {
	l.mu.Lock()
	defer l.mu.Unlock()
	l.devices[key].isDead = isDead
	l.referee.devicesChanged()
}

// apply needs l.mu.
func (l *lab) apply(batch []byte) {
	l.referee.countDelays()
	l.table.Apply(lock.Time(time.Since(l.began)+time.Second), batch, l)
}

func (l *lab) Outcome(o *lock.Outcome) {
	if o.Result != lock.Granted && o.Result != lock.TimedOut && o.Result != lock.Busy {
		return
	}
	i := slices.IndexFunc(l.waiting, func(r *labRequest) bool { return r.number == o.Owner })
	r := l.waiting[i]
	l.waiting = slices.Delete(l.waiting, i, i+1)
	if o.Result == lock.Granted {
		l.referee.granted(r.job, o.Receipt.Keys)
	}
	r.answer <- *o
}

// acquire does what the Go client does for a job.
func (l *lab) acquire(ctx context.Context, job *labJob, ask deviceAsk) (deviceGrant, error) {
	time.Sleep(time.Millisecond)
	turn, answer := ask.turn, make(chan lock.Outcome, 1)
	r := lock.Request{WaitMillis: uint32(ask.wait.Milliseconds()), LeaseMillis: 1 << 30, Limit: 1, Take: ask.take}
	for _, key := range slices.Sorted(slices.Values(ask.keys)) {
		r.Keys = append(r.Keys, []byte(key))
	}
	l.mu.Lock()
	if l.tellTime(turn.Arrival) {
		if r.Stamp = lock.Time(turn.Arrival.Stamp()); turn.Ahead {
			r.Stamp--
		}
	}
	l.asked++
	r.Number = l.asked
	l.waiting = append(l.waiting, &labRequest{deviceAsk: ask, job: job, number: r.Number, stamp: r.Stamp, answer: answer})
	l.apply(lock.AppendRequest(nil, 1, &r))
	l.mu.Unlock()
	turn.Sent()
	for timeout := time.After(ask.wait); ; {
		select {
		case o := <-answer:
			switch o.Result {
			case lock.Busy:
				return nil, client.ErrBusy
			case lock.TimedOut:
				return nil, client.ErrTimeout
			}
			return &labGrant{l, job, o.Token, o.Receipt.Keys}, nil
		case <-timeout:
			l.send(nil)
		case <-ctx.Done():
			l.send(lock.AppendWithdraw(nil, 1, r.Number, r.Keys[0]))
			return nil, ctx.Err()
		}
	}
}

// tellTime reports whether there is a stamp. It needs l.mu.
func (l *lab) tellTime(arrival *caller.Arrival) bool {
	l.apply(nil)
	if arrival == nil {
		return false
	}
	arrival.Observe(uint64(l.table.Stamp()))
	return true
}

func (l *lab) ping(arrival *caller.Arrival) error {
	l.mu.Lock()
	defer l.mu.Unlock()
	if l.pings++; l.pings <= l.lostPings {
		return client.ErrUnavailable
	}
	l.tellTime(arrival)
	return nil
}

func (l *lab) isHeld(key string) bool {
	l.mu.Lock()
	defer l.mu.Unlock()
	return l.table.Inspect([]byte(key)).Holders > 0
}

func (l *lab) send(batch []byte) {
	l.mu.Lock()
	defer l.mu.Unlock()
	l.apply(batch)
}

type labGrant struct {
	*lab
	job   *labJob
	token uint64
	keys  []string
}

func (g *labGrant) Keys() []string { return slices.Clone(g.keys) }

func (g *labGrant) giveBack() {
	g.send(lock.AppendRelease(nil, 1, g.token, []byte(g.keys[0])))
	time.Sleep(g.releasing)
}

func (g *labGrant) check(ctx context.Context, devices pool.Devices) (map[string]*checkFailure, error) {
	failures := map[string]*checkFailure{}
	for _, key := range devices.Keys() {
		g.job.checks++
		if !g.use(ctx, []string{key}, g.checkTimeAt(key)) {
			return nil, context.Cause(ctx)
		}
		g.mu.Lock()
		if d := g.devices[key]; g.job.check != nil {
			failures[key] = g.job.check(key)
		} else if d.isDead || time.Now().Before(d.upAt) {
			failures[key] = &checkFailure{text: "no answer", exitCode: 1}
		}
		if failure := failures[key]; failure != nil {
			failure.at = time.Now()
		}
		g.mu.Unlock()
	}
	return failures, nil
}

func (g *labGrant) checkTimeAt(key string) time.Duration {
	g.mu.Lock()
	defer g.mu.Unlock()
	waits := g.job.checkWaits
	if d := g.devices[key]; !d.isDead {
		waits = min(waits, time.Until(d.upAt))
	}
	return max(cmp.Or(g.job.checkTime, labCheckTime), waits)
}

// use reports false if ctx has cut it short.
func (g *labGrant) use(ctx context.Context, keys []string, length time.Duration) bool {
	g.setUser(keys, nil, g.job)
	defer g.setUser(keys, g.job, nil)
	return sleep.For(ctx, length)
}

func (l *lab) setUser(keys []string, before, after *labJob) {
	l.mu.Lock()
	defer l.mu.Unlock()
	for _, key := range keys {
		if l.devices[key].user != before {
			l.Errorf("two jobs share the device %s", key)
		}
		l.devices[key].user = after
	}
}

// start lets a job arrive. It waits for an hour, unless it has a wait.
func (l *lab) start(job labJob) *labJob {
	job.ended, job.came, job.take = make(chan struct{}), time.Now(), max(job.take, 1)
	flags := RunFlags{Pool: l.path, Check: new(""), lockFlags: lockFlags{Take: &job.take}}
	warn := func(text string) { job.warnings = append(job.warnings, text) }
	s := deviceSearch{devices: require.Value(flags.openPool(warn)), wait: job.wait, arrival: new(caller.Arrival), report: func(string) {}}
	if job.onReport != nil {
		s.report = job.onReport
	}
	if s.wait == 0 {
		s.wait = poolWait
	}
	s.ping = func(context.Context) error { return l.ping(s.arrival) }
	s.acquire = func(ctx context.Context, ask deviceAsk) (deviceGrant, error) { return l.acquire(ctx, &job, ask) }
	l.mu.Lock()
	l.arrived = append(l.arrived, &job)
	l.mu.Unlock()
	l.jobs.Go(func() {
		defer close(job.ended)
		var grant deviceGrant
		if grant, job.err = s.run(l.ctx); job.err == nil {
			grant.(*labGrant).runCommand()
		}
	})
	time.Sleep(37 * time.Millisecond) // so that the jobs read their file at different times
	return &job
}

func (g *labGrant) runCommand() {
	g.mu.Lock()
	g.job.ran, g.job.keys, g.started = time.Now(), g.keys, append(g.started, g.job)
	if len(g.keys) != g.job.take || slices.ContainsFunc(g.keys, func(key string) bool { return g.devices[key].isOut }) {
		g.Errorf("job %s wants %d devices that are in, and has started on %v", g.job.name, g.job.take, g.keys)
	}
	g.referee.started(g.job)
	g.mu.Unlock()
	g.use(g.ctx, g.keys, g.job.length)
	g.mu.Lock()
	for _, key := range g.keys {
		g.devices[key].upAt = time.Now().Add(g.reboot)
	}
	g.mu.Unlock()
	g.giveBack()
}

// queue starts that many jobs for one device, whose names are their numbers.
func (l *lab) queue(count int, length time.Duration) (jobs []*labJob) {
	for i := range count {
		jobs = append(jobs, l.start(labJob{name: fmt.Sprint(i), length: length}))
	}
	return jobs
}

// occupy holds devices without a job.
func (l *lab) occupy(keys ...string) deviceGrant {
	return require.Value(l.acquire(l.ctx, nil, deviceAsk{keys: keys, take: len(keys), turn: &caller.Turn{Sent: func() {}}}))
}

func (l *lab) wantToRun(jobs ...*labJob) {
	l.Helper()
	for _, job := range jobs {
		if <-job.ended; job.err != nil {
			l.Fatalf("job %s for %d devices has not run: %v", job.name, job.take, job.err)
		}
	}
}

func (l *lab) wantToRunInOrder(jobs []*labJob) {
	l.Helper()
	l.wantToRun(jobs...)
	for i, job := range jobs[1:] {
		if job.ran.Before(jobs[i].ran) {
			l.Errorf("job %s has started %v before job %s", job.name, jobs[i].ran.Sub(job.ran), jobs[i].name)
		}
	}
}

// keepQueueFull lets copies of job arrive until the test ends, so that this many of them are there at any time.
func (l *lab) keepQueueFull(count int, job labJob) {
	job.name = "small"
	for range count {
		l.jobs.Go(func() {
			for l.ctx.Err() == nil {
				<-l.start(job).ended
			}
		})
	}
}
