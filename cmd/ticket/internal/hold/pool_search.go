package hold

import (
	"context"
	"errors"
	"maps"
	"slices"
	"strings"
	"sync"
	"time"

	"ticketing/client"
	"ticketing/cmd/ticket/internal/input"
	"ticketing/cmd/ticket/internal/look"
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
// Each of its requests carries the stamp of the job's arrival, so asking again costs no position. The job therefore
// always asks for exactly the devices that it takes to be good. It sends a new request before it gives up anything,
// or a later job would get what it had reserved. Before rules 6 there are no stamps, and it asks again only if it must.
type deviceSearch struct {
	devices *deviceList
	wait    time.Duration // 0 tries each free device once
	acquire func(ctx context.Context, a deviceAsk) (deviceGrant, error)
	inspect func(ctx context.Context, keys []string) ([]*client.Inspection, error)
	report  func(text string)

	began   time.Time
	arrival caller.Arrival
	main    *deviceRequest // for the good devices; nil while there are too few
	side    *deviceRequest // for one device that is due for a check; nil if none is
	kept    []*candidate   // grants that the job cannot start on yet

	wasAdmitted bool      // a server has let one of its requests in
	wasBusy     bool      // the latest main request has met a quota or a cap
	sideAt      time.Time // the end of the pause after a side request that has failed
	idleCheckAt time.Time
	reportAt    time.Time // when it next says that it waits outside the queue
}

// candidate is a grant on which the job might start.
type candidate struct {
	deviceGrant
	purpose   purpose
	contended bool // its request had to wait, so another job has just had the devices
	outcome   outcome
	dueAt     time.Time // if it is kept: when it is checked again, or is no longer too new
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

func (s *deviceSearch) hasStamp() bool { return s.arrival.Stamp() != 0 }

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
	s.main = s.update(ctx, s.main, toRun, s.notKept(s.devices.good()))
	if !time.Now().Before(s.sideAt) {
		s.side = s.update(ctx, s.side, toRecheck, s.notKept(s.devices.dueForCheck()))
	}
	giveBack(spent)
	if s.devices.hasEnoughGood() {
		s.reportAt = time.Time{}
	} else if now := time.Now(); !now.Before(s.reportAt) {
		s.reportAt = now.Add(waitReportEvery)
		s.report(s.devices.withFaults("waiting outside the queue for " + s.devices.wanted() + ", because too few are good"))
	}
	return nil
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

// notKept leaves out the devices of kept grants, for which a request would wait behind the job itself.
func (s *deviceSearch) notKept(keys []string) []string {
	return slices.DeleteFunc(keys, func(key string) bool {
		return slices.ContainsFunc(s.kept, func(c *candidate) bool { return slices.Contains(c.Keys(), key) })
	})
}

// update returns the request for these keys that takes the place of old, or old if that will do. Either may be nil.
func (s *deviceSearch) update(ctx context.Context, old *deviceRequest, p purpose, keys []string) *deviceRequest {
	var next *deviceRequest
	switch {
	case len(keys) < s.takeFor(p):
	case old != nil && sameKeys(old.keys, keys):
		return old
	case old != nil && p == toRun && !s.hasStamp() && !s.isWorthItsPosition(ctx, old.keys, keys):
		return old
	default:
		next = s.send(ctx, p, keys, s.waitLeft())
	}
	old.withdraw()
	return next
}

// isWorthItsPosition reports whether a job without a stamp should go to the back of the queue to ask for the wanted keys.
// It should if too few of those that it has asked for are left, or if an added one is free and enough have no holder.
func (s *deviceSearch) isWorthItsPosition(ctx context.Context, asked, wanted []string) bool {
	added := slices.DeleteFunc(slices.Clone(wanted), func(key string) bool { return slices.Contains(asked, key) })
	if len(wanted)-len(added) < s.devices.take {
		return true
	}
	found, err := s.inspect(ctx, added)
	if err != nil || !slices.ContainsFunc(found, func(i *client.Inspection) bool { return look.StateOf(i) == look.StateFree }) {
		return false
	}
	found, err = s.inspect(ctx, wanted)
	unheld := slices.DeleteFunc(found, func(i *client.Inspection) bool { return i.Holders > 0 })
	return err == nil && len(unheld) >= s.devices.take
}

func (s *deviceSearch) takeFor(p purpose) int {
	if p == toRun {
		return s.devices.take
	}
	return 1
}

func (s *deviceSearch) send(ctx context.Context, p purpose, keys []string, wait time.Duration) *deviceRequest {
	turn := &caller.Turn{Ahead: p != toRun} // a check must get a device that the main request has reserved
	if s.wait > 0 {
		turn.Arrival = &s.arrival
	}
	ask := deviceAsk{purpose: p, keys: keys, take: s.takeFor(p), wait: wait, what: s.devices.withFaults(s.devices.wanted())}
	return sendRequest(ctx, turn, ask, s.acquire)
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
		select {
		case <-ctx.Done():
		case <-s.main.done():
		case <-s.side.done():
		case <-time.After(pause):
		}
	}
	due := slices.IndexFunc(s.kept, func(c *candidate) bool { return c.outcome == failed && !time.Now().Before(c.dueAt) })
	switch {
	case ctx.Err() != nil:
		return nil, ctx.Err()
	case s.main.hasEnded():
		return s.endMain(ctx)
	case s.side.hasEnded():
		return s.endSide(), nil
	case due >= 0:
		c := s.kept[due]
		s.kept, c.purpose = slices.Delete(s.kept, due, due+1), toRecheck
		return c, nil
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

// endSide takes the result of the side request. Its errors end no search, because the job may not need that device.
func (s *deviceSearch) endSide() *candidate {
	r := s.side
	if s.side = nil; r.err != nil {
		s.sideAt = time.Now().Add(rereadEvery)
	}
	return r.candidate()
}

// isIdleCheckDue is for a job that needs several devices. A dead device is idle, so it is the first that the job
// reserves. Unless the job finds that out, it keeps others from good devices for a grant that it cannot use.
// The check must end well within the wait, or the main request could time out behind it.
func (s *deviceSearch) isIdleCheckDue() bool {
	return s.devices.take > 1 && s.main != nil && s.hasStamp() && s.waitLeft() > 2*checkTimeLimit &&
		!time.Now().Before(s.idleCheckAt) && len(s.devices.unchecked()) > 0
}

// tryIdleDevice returns nil if no unchecked device is free for this job.
func (s *deviceSearch) tryIdleDevice(ctx context.Context) *candidate {
	r := s.send(ctx, toCheckIdle, s.devices.unchecked(), 0)
	if <-r.done(); r.err != nil {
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
	if rest := time.Until(c.dueAt); s.hasStamp() && rest > 0 && rest+rereadEvery < s.waitLeft() {
		return tooNew, nil
	}
	began := time.Now()
	failures, err := s.check(ctx, c)
	c.dueAt = time.Now().Add(rereadEvery)
	for _, key := range keys {
		if failure := failures[key]; err == nil || failure != nil && failure.isStuck {
			s.devices.record(key, failure)
			if s.hasStamp() {
				s.devices.allowReboot(key, began, c.contended)
			}
		}
	}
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
	case !maps.Equal(granted.Variables(), s.devices.find(keys).Variables()):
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

// check withdraws the side request first. Checks run one at a time, so a device that it got would lie idle.
func (s *deviceSearch) check(ctx context.Context, c *candidate) (map[string]*checkFailure, error) {
	s.side.withdraw()
	s.side = nil
	ctx, stop := context.WithCancelCause(ctx)
	defer stop(nil)
	if c.purpose == toRecheck && s.main != nil {
		defer context.AfterFunc(s.main.ended, func() { stop(errMainEnded) })()
	}
	return c.check(ctx, s.devices.find(c.Keys()))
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
	s.side.withdraw()
	giveBack(s.kept)
	s.main, s.side = nil, nil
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
