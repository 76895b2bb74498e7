package hold

import (
	"cmp"
	"context"
	"errors"
	"maps"
	"slices"
	"strings"
	"sync"
	"time"

	"ticketing/client"
	"ticketing/cmd/ticket/internal/input"
	"ticketing/internal/caller"
	"ticketing/internal/sleep"
)

const (
	// rereadEvery is how often a waiting job reads its pool's file, and checks a failed grant that it keeps.
	rereadEvery = 2 * time.Second
	// idleCheckEvery is how often a job for several devices looks for idle ones that it has not checked yet.
	idleCheckEvery = 30 * time.Second
)

// errMainEnded stops the check of a failed device, which would keep a good grant waiting.
var errMainEnded = errors.New("the request for good devices has ended")

// deviceSearch is ticket run --pool until it holds good devices.
//
// Its requests for good devices carry the stamp of the job's arrival, so asking again costs no position. The job therefore
// always asks for exactly the devices that it takes to be good. It sends a new request before it gives up anything,
// or a later job would get what it had reserved.
//
// That stamp buys one chance at each device. See health for what happens to a device that fails its check.
type deviceSearch struct {
	devices *deviceList
	wait    time.Duration // 0 tries each free device once
	arrival *caller.Arrival
	acquire func(ctx context.Context, a deviceAsk) (deviceGrant, error)
	ping    func(ctx context.Context) error // it tells arrival the time
	report  func(text string)

	began    time.Time
	main     *deviceRequest   // for the good devices; nil while there are too few
	rechecks []*deviceRequest // for the devices that are due for a check; one each, because their positions differ
	kept     []*candidate     // grants that the job cannot start on yet

	wasAdmitted bool      // a server has let one of its requests in
	wasBusy     bool      // the latest main request has met a quota or a cap
	recheckAt   time.Time // the end of the pause after the request for a recheck has failed
	idleCheckAt time.Time
	reportAt    time.Time // when it next says that it waits outside the queue
}

// candidate is a grant on which the job might start.
type candidate struct {
	deviceGrant
	purpose   purpose
	contended bool // its request had to wait, so another job has just had the devices
	outcome   outcome
	variables map[string]string // with which its checks began
	dueAt     time.Time         // if it is kept: when it is checked again, or is no longer too new
}

// outcome is what the examination of a candidate has found.
type outcome int

const (
	usable   outcome = iota // the job starts on it
	tooNew                  // a device has just come in, and an earlier job may not have read that yet
	failed                  // a device has failed its check, but it may only be rebooting
	unwanted                // it is of no further use
)

// run returns a grant of good devices, and leaves no other grant or request behind.
func (s *deviceSearch) run(ctx context.Context) (deviceGrant, error) {
	s.began = time.Now()
	s.idleCheckAt = s.began.Add(firstWaitReport)
	defer s.giveUpAll()
	for ; ; s.devices.readAgain() {
		if err := s.ask(ctx); err != nil {
			return nil, err
		}
		c, err := s.nextCandidate(ctx)
		if err != nil {
			return nil, err
		}
		if c == nil {
			continue
		}
		if c.outcome, err = s.examine(ctx, c); err == nil && c.outcome == usable {
			return c.deviceGrant, nil
		}
		s.kept = append(s.kept, c) // even an unwanted one, until the next request is on its way
		if err != nil {
			return nil, err
		}
	}
}

func (s *deviceSearch) waitLeft() time.Duration {
	if s.wait == input.Forever {
		return input.Forever
	}
	return max(s.wait-time.Since(s.began), 0)
}

// ask brings the job's requests and kept grants into line with what it knows about the devices.
func (s *deviceSearch) ask(ctx context.Context) error {
	if err := s.devices.checkCannotRun(); err != nil {
		return err
	}
	if s.waitLeft() == 0 {
		return s.askOnce(ctx)
	}
	var spent []*candidate
	s.kept = slices.DeleteFunc(s.kept, func(c *candidate) bool {
		if s.keeps(c) {
			return false
		}
		spent = append(spent, c)
		return true
	})
	s.updateMain(ctx)
	if !time.Now().Before(s.recheckAt) {
		s.updateRechecks(ctx)
	}
	giveBack(spent)
	if s.main == nil {
		s.fetchStamp(ctx)
	}
	s.reportIfOutside()
	return nil
}

// fetchStamp is for a job that arrives while too few devices are in. It sends no request that would fetch its stamp,
// so it would rank behind all who come before the repair. After an error, the next call tries again.
func (s *deviceSearch) fetchStamp(ctx context.Context) {
	if s.arrival.Stamp() != 0 {
		return
	}
	ctx, cancel := context.WithTimeout(ctx, s.waitLeft())
	defer cancel()
	_ = s.ping(ctx)
}

// reportIfOutside is silent while the job keeps a grant, or its log would deny that it is in the way of others.
func (s *deviceSearch) reportIfOutside() {
	switch now := time.Now(); {
	case s.devices.hasEnoughGood():
		s.reportAt = time.Time{}
	case len(s.kept) == 0 && !now.Before(s.reportAt):
		s.reportAt = now.Add(waitReportEvery)
		s.report(s.devices.withFaults("waiting outside the queue for " + s.devices.wanted() + ", because too few are good"))
	}
}

// askOnce is ask after the end of the wait. A single try cannot queue for what the job still has, so that goes first.
func (s *deviceSearch) askOnce(ctx context.Context) error {
	if s.main != nil { // it is about to end
		return nil
	}
	s.giveUpAll()
	if !s.devices.hasEnoughGood() {
		return s.devices.tooFewGood()
	}
	s.main = s.send(ctx, toRun, s.devices.good(), 0)
	return nil
}

// keeps reports whether the job holds on to a candidate for now.
func (s *deviceSearch) keeps(c *candidate) bool {
	keys := c.Keys()
	switch {
	case len(s.devices.find(keys)) < len(keys):
		return false
	case c.outcome == tooNew:
		return time.Now().Before(c.dueAt)
	case c.outcome == failed: // its good devices belong in the main request, if there is one
		return s.devices.mayBeRebooting(keys) && !(s.devices.hasEnoughGood() && overlap(keys, s.devices.good()))
	}
	return false
}

func (s *deviceSearch) isKept(key string) bool {
	return slices.ContainsFunc(s.kept, func(c *candidate) bool { return slices.Contains(c.Keys(), key) })
}

// notKept leaves out the devices of kept grants, for which a request would wait behind the job itself.
func (s *deviceSearch) notKept(keys []string) []string { return slices.DeleteFunc(keys, s.isKept) }

// keysToRunOn returns the keys for the main request. If an idle check has met a board that may be rebooting, and too few
// others are good, that board stays in the request. Otherwise a large job would have to withdraw, and later jobs would
// take the devices that it has spent hours reserving.
func (s *deviceSearch) keysToRunOn() []string {
	keys := s.notKept(s.devices.good())
	if s.main == nil || s.devices.hasEnoughGood() {
		return keys
	}
	for _, key := range s.main.keys {
		if s.isKept(key) && s.devices.mayBeRebooting([]string{key}) {
			keys = append(keys, key)
		}
	}
	return keys
}

// updateMain replaces the main request, unless that will do.
func (s *deviceSearch) updateMain(ctx context.Context) {
	old, keys := s.main, s.keysToRunOn()
	switch {
	case len(keys) < s.devices.take:
		s.main = nil
	case old != nil && sameKeys(old.keys, keys):
		return
	default:
		s.main = s.send(ctx, toRun, keys, s.waitLeft())
	}
	old.withdraw()
}

// updateRechecks asks for the devices that are due for a check. It asks for no more once it has got one, because it can
// check only one at a time, and would take the others from their users for nothing.
func (s *deviceSearch) updateRechecks(ctx context.Context) {
	old := s.rechecks
	s.rechecks = nil
	for _, key := range s.notKept(s.devices.dueForCheck()) {
		if i := slices.IndexFunc(old, func(r *deviceRequest) bool { return r.keys[0] == key }); i >= 0 {
			s.rechecks = append(s.rechecks, old[i])
			old = slices.Delete(old, i, i+1)
		} else if !slices.ContainsFunc(s.rechecks, (*deviceRequest).hasEnded) {
			s.rechecks = append(s.rechecks, s.send(ctx, toRecheck, []string{key}, s.waitLeft()))
		}
	}
	withdrawAll(old)
}

func (s *deviceSearch) send(ctx context.Context, p purpose, keys []string, wait time.Duration) *deviceRequest {
	ask := deviceAsk{purpose: p, keys: keys, take: 1, wait: wait, since: s.began, what: s.devices.withFaults(s.devices.wanted())}
	if p == toRun {
		ask.take = s.devices.take
	}
	ask.turn = s.turnFor(ask)
	return sendRequest(ctx, ask, s.acquire)
}

// turnFor says where a request belongs in the queues.
func (s *deviceSearch) turnFor(ask deviceAsk) *caller.Turn {
	turn := &caller.Turn{Ahead: ask.purpose != toRun} // a check must get a device that the main request has reserved
	switch {
	case s.wait == 0:
	case ask.purpose == toRecheck:
		turn.Arrival = cmp.Or(s.devices.healthOf(ask.keys[0]).position, s.arrival)
	default:
		turn.Arrival = s.arrival
	}
	return turn
}

// nextCandidate returns nil if it is time to read the file again.
func (s *deviceSearch) nextCandidate(ctx context.Context) (*candidate, error) {
	pause := rereadEvery
	if s.main == nil {
		pause = min(pause, s.waitLeft())
	}
	for _, c := range s.kept {
		pause = min(pause, time.Until(c.dueAt))
	}
	if !s.isIdleCheckDue() {
		awaitAny(ctx, pause, append([]*deviceRequest{s.main}, s.rechecks...))
	}
	ended := slices.IndexFunc(s.rechecks, (*deviceRequest).hasEnded)
	due := slices.IndexFunc(s.kept, func(c *candidate) bool { return c.outcome == failed && !time.Now().Before(c.dueAt) })
	switch {
	case ctx.Err() != nil:
		return nil, ctx.Err()
	case s.main.hasEnded():
		return s.endMain(ctx)
	case due >= 0: // before other rechecks, which may never cease, while later jobs wait for the kept devices
		c := s.kept[due]
		s.kept, c.purpose = slices.Delete(s.kept, due, due+1), toRecheck
		return c, nil
	case ended >= 0:
		return s.endRecheck(ended), nil
	case s.isIdleCheckDue():
		return s.tryIdleDevice(ctx), nil
	}
	s.wasAdmitted = s.wasAdmitted || s.main != nil
	return nil, nil
}

// endMain takes the result of the main request. A job that asks again has more than one request for a moment, which
// a quota may not allow. It then gives up the rest and asks once more, and goes on asking while others fill the quota.
func (s *deviceSearch) endMain(ctx context.Context) (*candidate, error) {
	r, wasBusy := s.main, s.wasBusy
	s.main, s.wasBusy = nil, errors.Is(r.err, client.ErrBusy)
	if !s.wasBusy || !s.wasAdmitted || r.wait == 0 {
		s.wasAdmitted = true
		return r.candidate(), r.err
	}
	s.giveUpAll()
	if wasBusy {
		sleep.For(ctx, min(rereadEvery, s.waitLeft()))
	}
	return nil, nil
}

// endRecheck takes the result of a recheck's request. An error ends no search, because the job may not need that device.
func (s *deviceSearch) endRecheck(i int) *candidate {
	r := s.rechecks[i]
	s.rechecks = slices.Delete(s.rechecks, i, i+1)
	if r.err != nil {
		s.recheckAt = time.Now().Add(rereadEvery)
	}
	return r.candidate()
}

// isIdleCheckDue is for a job that needs several devices. A dead device is idle, so it is the first that the job
// reserves. Unless the job finds that out, it keeps others from good devices for a grant that it cannot use.
// The check must end well within the wait, or the main request could time out behind it. Nor may it use up the
// rebootTime of a board on which that request depends.
func (s *deviceSearch) isIdleCheckDue() bool {
	return s.devices.take > 1 && s.main != nil && s.waitLeft() > 2*checkTimeLimit &&
		!time.Now().Before(s.idleCheckAt) && len(s.devices.unchecked()) > 0 && s.devices.hasEnoughGood()
}

// tryIdleDevice returns nil if no unchecked device is free for this job.
func (s *deviceSearch) tryIdleDevice(ctx context.Context) *candidate {
	r := s.send(ctx, toCheckIdle, s.devices.unchecked(), 0)
	if <-r.ended.Done(); r.err != nil {
		s.idleCheckAt = time.Now().Add(idleCheckEvery)
	}
	return r.candidate()
}

// examine reads the file and runs the checks. An error ends the search.
func (s *deviceSearch) examine(ctx context.Context, c *candidate) (outcome, error) {
	keys := c.Keys()
	s.devices.readAgain()
	granted := s.devices.find(keys)
	if len(granted) < len(keys) {
		return s.reject(c, unwanted, s.devices.faults(keys)...), nil
	}
	c.dueAt = s.devices.knownToAllAt(keys)
	if rest := time.Until(c.dueAt); rest > 0 && rest+rereadEvery < s.waitLeft() {
		return tooNew, nil
	}
	toCheck := slices.Clone(keys)
	if c.outcome == failed { // checking the good ones again would only keep other jobs waiting for longer
		toCheck = slices.DeleteFunc(toCheck, s.devices.hasPassed)
	} else {
		c.variables = granted.Variables()
	}
	began := time.Now()
	failures, err := s.check(ctx, c, toCheck)
	for _, key := range toCheck {
		if failure := failures[key]; err == nil || failure != nil && failure.isStuck {
			s.devices.record(key, failure)
			if s.wait > 0 {
				s.devices.allowReboot(key, began, c.contended)
				s.devices.giveUpUnlessInDoubt(key)
			}
		}
	}
	c.dueAt = s.devices.nextCheckAt(keys)
	switch {
	case errors.Is(err, errMainEnded):
		return c.outcomeWithoutCheck(), nil
	case errors.Is(err, client.ErrLost) && s.waitLeft() > 0:
		return s.reject(c, unwanted, err.Error()), nil
	case err != nil:
		return unwanted, err
	}
	if len(keys) == s.devices.take && len(s.devices.faults(keys)) == 0 {
		s.giveUpAll() // with a slow server that takes seconds, which must not come between the last reading and the start
	}
	s.devices.readAgain() // the checks may have taken minutes
	switch faults := s.devices.faults(keys); {
	case len(faults) > 0:
		return s.reject(c, failed, faults...), nil
	case !maps.Equal(c.variables, s.devices.find(keys).Variables()):
		return s.reject(c, unwanted, "a variable has changed in the file during the check"), nil
	case len(keys) < s.devices.take:
		return unwanted, nil
	}
	return usable, nil
}

// outcomeWithoutCheck leaves a kept grant as it was.
func (c *candidate) outcomeWithoutCheck() outcome {
	if c.outcome == failed {
		return failed
	}
	return unwanted
}

// check withdraws the requests for rechecks first. Checks run one at a time, so a device that they got would lie idle.
func (s *deviceSearch) check(ctx context.Context, c *candidate, keys []string) (map[string]*checkFailure, error) {
	withdrawAll(s.rechecks)
	s.rechecks = nil
	ctx, stop := context.WithCancelCause(ctx)
	defer stop(nil)
	if c.purpose == toRecheck && s.main != nil {
		defer context.AfterFunc(s.main.ended, func() { stop(errMainEnded) })()
	}
	return c.check(ctx, s.devices.find(keys))
}

// reject says why the job does not start on a grant, unless it has said so before, and returns o.
func (s *deviceSearch) reject(c *candidate, o outcome, faults ...string) outcome {
	if c.purpose != toRecheck {
		s.report(strings.Join(faults, "; ") + ", so this job does not start on " + strings.Join(c.Keys(), " "))
	}
	return o
}

func (s *deviceSearch) giveUpAll() {
	s.main.withdraw()
	withdrawAll(s.rechecks)
	giveBack(s.kept)
	s.main, s.rechecks = nil, nil
	s.kept = nil
}

// giveBack releases all at once, because each release waits for seconds if no server answers.
func giveBack(candidates []*candidate) {
	var releases sync.WaitGroup
	for _, c := range candidates {
		releases.Go(c.giveBack)
	}
	releases.Wait()
}

func sameKeys(a, b []string) bool {
	return slices.Equal(slices.Sorted(slices.Values(a)), slices.Sorted(slices.Values(b)))
}

func overlap(a, b []string) bool {
	return slices.ContainsFunc(a, func(key string) bool { return slices.Contains(b, key) })
}
