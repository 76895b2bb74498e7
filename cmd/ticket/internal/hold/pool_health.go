package hold

import (
	"fmt"
	"slices"
	"time"

	"ticketing/cmd/ticket/internal/exit"
	"ticketing/internal/caller"
)

const (
	// rebootTime is how long a job keeps a device that has failed, so that a board which reboots after each job stays
	// with the first one. Only time tells such a board from a dead one.
	rebootTime = 22 * time.Second
	// patientCheckTime is how long a single check must take to fail to be the device's whole chance. Such a check has
	// waited for the boot itself, and a second one would only keep later jobs waiting for as long again.
	patientCheckTime = 20 * time.Second
	// rebootPauseMin is the least pause before a job keeps the same device again. With a short one, the jobs that have
	// found a device dead would hold it in turn, and a later job could not find that out.
	rebootPauseMin = 5 * time.Minute
	// recheckPauseMax bounds the pause between two checks of a failed device, which grows as it goes on failing.
	recheckPauseMax = 30 * time.Second
)

// health is what a job's checks have found out about one device. For that job, a device is in one of these states:
//
//	unchecked  The job asks for it with the stamp of its arrival.
//	good       It has passed its latest check, and the job asks for it in the same way.
//	in doubt   It has failed, but only within rebootTime. The job keeps it or asks for it as before, and checks it again.
//	given up   It has failed after that. Each recheck waits for checkAt, and then joins the back of the queue.
//
// A check that passes makes the device good. One that is taken out and put back is unchecked again.
type health struct {
	failure   *checkFailure   // of the latest check; nil if it has passed
	since     time.Time       // the first of its failures in a row
	checkAt   time.Time       // when it is due again
	keepUntil time.Time       // the end of the latest rebootTime
	position  *caller.Arrival // of the next recheck; nil until the job has given up on the device
}

// isInDoubt goes by the time of the failure, and not by the clock. A job checks one device at a time, so the checks of
// the others can use up rebootTime. A large job would then give up on a board that has booted since.
func (h health) isInDoubt() bool { return h.failure != nil && h.failure.at.Before(h.keepUntil) }

// healthOf returns the zero value for an unchecked device.
func (l *deviceList) healthOf(key string) health {
	if h := l.health[key]; h != nil {
		return *h
	}
	return health{}
}

// failureOf returns nil unless the device has failed its latest check.
func (l *deviceList) failureOf(key string) *checkFailure { return l.healthOf(key).failure }

// record takes the result of a check. failure is nil if it has passed.
func (l *deviceList) record(key string, failure *checkFailure) {
	if failure == nil || l.failureOf(key) == nil {
		l.health[key] = &health{since: time.Now()}
	}
	h := l.health[key]
	h.failure, h.checkAt = failure, time.Now().Add(min(max(time.Since(h.since)/4, rereadEvery), recheckPauseMax))
}

// allowReboot follows record. It gives a device rebootTime from the start of its first failed check.
//
// It does so again if another job has just had the device. Otherwise a repaired board would fail each check of
// this job, because a busy one is always rebooting when it is granted. The pauses between those times double,
// since the fault may lie with this job's check, which then keeps others from a good device.
func (l *deviceList) allowReboot(key string, began time.Time, contended bool) {
	h := l.health[key]
	if h.failure == nil || !h.failure.mayPass() {
		return
	}
	if h.keepUntil.IsZero() || contended && began.Sub(h.keepUntil) > max(h.keepUntil.Sub(h.since), rebootPauseMin) {
		h.keepUntil = began.Add(rebootTime)
		if h.failure.at.Sub(began) >= patientCheckTime {
			h.keepUntil = h.failure.at
		}
	}
}

// nextCheckAt says when a job that keeps these devices checks them again. The last pause ends with rebootTime, so that
// a board gets all of that time, and later jobs wait for no more than one check beyond it.
func (l *deviceList) nextCheckAt(keys []string) time.Time {
	at := time.Now().Add(rereadEvery)
	for _, key := range keys {
		if h := l.healthOf(key); h.isInDoubt() && h.keepUntil.Before(at) {
			at = h.keepUntil
		}
	}
	return at
}

// giveUpUnlessInDoubt follows allowReboot. If rechecks had the job's own stamp, they would pass all later jobs, again
// and again. With a slow check one of them is always running, and a later job for all devices would never start.
//
// The new position gets its stamp with the first request, and lasts until the device has been checked. The job withdraws
// that request during each of its other checks. If that cost the position, it would never reach a busy device.
func (l *deviceList) giveUpUnlessInDoubt(key string) {
	if h := l.health[key]; h.failure != nil && !h.isInDoubt() {
		h.position = new(caller.Arrival)
	}
}

// mayBeRebooting reports whether it is worth keeping the failed ones among these devices.
//
// A job that depends on devices in doubt keeps them even after rebootTime, until it has checked them again. On a busy
// host each grant has a board that is rebooting, so a large job whose checks take 22 s together would never start.
func (l *deviceList) mayBeRebooting(keys []string) (isWorth bool) {
	dependsOnDoubt := l.dependsOnDoubt()
	for _, key := range keys {
		if h := l.healthOf(key); h.failure != nil {
			if !h.failure.mayPass() {
				return false
			}
			isWorth = isWorth || time.Now().Before(h.keepUntil) || dependsOnDoubt && h.isInDoubt()
		}
	}
	return isWorth
}

// dependsOnDoubt reports whether too few devices are good, but those in doubt would make up for it.
func (l *deviceList) dependsOnDoubt() bool {
	inDoubt := slices.DeleteFunc(l.in(), func(key string) bool { return !l.healthOf(key).isInDoubt() })
	good := len(l.good())
	return good < l.take && good+len(inDoubt) >= l.take
}

func (l *deviceList) hasPassed(key string) bool {
	return l.health[key] != nil && l.failureOf(key) == nil
}

// good returns the keys of the devices that are in, and have not failed their latest check.
func (l *deviceList) good() []string {
	return slices.DeleteFunc(l.in(), func(key string) bool { return l.failureOf(key) != nil })
}

func (l *deviceList) hasEnoughGood() bool { return len(l.good()) >= l.take }

// unchecked returns the keys of the devices that are in, and still lack their first check.
func (l *deviceList) unchecked() []string {
	return slices.DeleteFunc(l.in(), func(key string) bool { return !l.hasCheck || l.health[key] != nil })
}

// dueForCheck returns the keys of the devices that the job should check although it cannot run on them yet.
// The longest overdue comes first, or the slow checks of two dead devices would leave no time for a repaired one.
func (l *deviceList) dueForCheck() []string {
	in := l.in()
	// A user who has mistyped the check should get its exit code at once, and not after an hour's wait. That takes a
	// try on every device, but a job with too few good ones has no main request that would bring it the rest.
	wantsUnchecked := !l.hasEnoughGood() && slices.ContainsFunc(in, l.couldNotCheck)
	due := slices.DeleteFunc(in, func(key string) bool {
		h := l.health[key]
		if h == nil {
			return !wantsUnchecked
		}
		return h.failure == nil || h.failure.isStuck || time.Now().Before(h.checkAt) && !h.isInDoubt()
	})
	slices.SortStableFunc(due, func(a, b string) int { return l.healthOf(a).checkAt.Compare(l.healthOf(b).checkAt) })
	return due
}

func (l *deviceList) couldNotCheck(key string) bool {
	failure := l.failureOf(key)
	return failure != nil && failure.couldNotRun()
}

// checkCannotRun returns an error if the shell could not run the check for any device. With only some, the fault may
// be theirs, as when the check runs a program on the board.
func (l *deviceList) checkCannotRun() error {
	in := l.in()
	if len(in) == 0 || slices.ContainsFunc(in, func(key string) bool { return !l.couldNotCheck(key) }) {
		return nil
	}
	failure := l.failureOf(in[0])
	return exit.Error{Code: failure.exitCode, Err: fmt.Errorf("--check could not be run for any device (%s)", failure.text)}
}
