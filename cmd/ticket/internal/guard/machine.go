package guard

import (
	"math"
	"slices"
	"syscall"
	"time"
)

const (
	// signalWindow is how long the sightings of a signal count as one signal.
	signalWindow = 30 * time.Millisecond
	// killMargin lets SIGKILL take effect before the server can grant the key again.
	killMargin = 50 * time.Millisecond
	// resumeGrace is for a command that was suspended when its lease expired.
	resumeGrace = 2 * time.Second
	// revokeGrace is for a command whose lock another client has released.
	revokeGrace = 5 * time.Second
	// leftoverGrace is for processes that end with the command anyway, such as a tee that still has output to write.
	leftoverGrace = 500 * time.Millisecond
	// killGrace is how long SIGKILL may take to end a process, which may have much memory to free.
	killGrace = 5 * time.Second
	// clockCheck bounds every sleep: Go's timers stop while the machine is suspended.
	clockCheck = 100 * time.Millisecond

	never = time.Duration(math.MaxInt64)
)

// target selects among the command and its descendants.
type target int

const (
	everyone        target = iota // for SIGTERM, those that have not had it
	insideGroup                   // the command's process group
	inCharge                      // see family.inCharge
	inChargeOutside               // those of them that are not in the command's group, which has had the signal
	unaware                       // those of them that have not had SIGTERM, and are not handling SIGINT or SIGQUIT
	unsuspended                   // those that were not suspended with the command
)

// action is a signal to send.
type action struct {
	signal syscall.Signal
	to     target
}

// observers is a set of processes that received a signal. Go does not reveal the
// sender, but who else got a signal shows whether the command did.
type observers int

const (
	byTicket observers = 1 << iota
	byGuard
	byWitness
)

type sighting struct {
	signal syscall.Signal
	by     observers
	until  time.Duration
}

// machine makes the guard's decisions. It makes no system calls: events come in
// through its methods, and step returns what to do. Times are readings of Now.
type machine struct {
	settings
	leftovers Leftovers
	timeLimit time.Duration // when Job.TimeLimit is reached, or never

	limit     time.Duration // an end that renewals do not move, or never
	graceEnd  time.Duration // of resumeGrace, once granted
	exitTime  time.Duration
	stuckTime time.Duration // killGrace after everyone's first SIGKILL, or never
	sightings []sighting

	suspended   bool
	exited      bool
	failed      bool           // the command's exit code is not 0
	empty       bool           // the command and all its descendants have exited
	onlyDaemons bool           // all that are left have left the command's session, while sparesDaemons
	collected   bool           // a child of the guard has exited since drain, and may have left orphans
	diedOf      syscall.Signal // 0 if the command exited normally
	stop        syscall.Signal // the latest stop signal

	revoked    bool // the lock is lost, or no process is left to renew it
	abandoned  bool // ticket is dead
	terminated bool // everyone has had SIGTERM
	draining   bool // waiting for what the command left behind
	lost       bool // the command was stopped for lack of a lease
	timedOut   bool // everyone has had SIGKILL for the time limit
	stuck      bool // some process has outlived killGrace
	gotSIGINT  bool // the command had a chance to handle it
	done       bool
}

func newMachine(s settings) *machine {
	return &machine{settings: s, timeLimit: never, limit: never, stuckTime: never}
}

func (m *machine) renew(deadline time.Duration) { m.Deadline = max(m.Deadline, deadline) }

func (m *machine) revoke(now time.Duration) {
	m.revoked, m.limit = true, min(m.limit, now+revokeGrace)
}

func (m *machine) abandon() { m.revoked, m.abandoned = true, true }

func (m *machine) see(now time.Duration, s syscall.Signal, by observers) {
	if by == byWitness && m.Placement != sharedGroup && s == syscall.SIGTERM && m.draining {
		return // the guard's own signal to the leftovers is no request to stop
	}
	if IsStop(s) {
		m.stop = s
	}
	if by == byWitness && m.Placement != sharedGroup {
		return // typed at the terminal or sent by the guard: ticket has no copy
	}
	if i := slices.IndexFunc(m.sightings, func(g sighting) bool { return g.signal == s }); i >= 0 {
		m.sightings[i].by |= by
		return
	}
	m.sightings = append(m.sightings, sighting{s, by, now + signalWindow})
}

func (m *machine) resume(now time.Duration) {
	if m.suspended && !m.abandoned && m.graceEnd == 0 && now >= m.killTime() {
		m.graceEnd = now + resumeGrace
	}
	m.suspended = false
}

func (m *machine) exit(now time.Duration, diedOf syscall.Signal, failed bool) {
	m.resume(now) // wait reports only the latest change
	// After a pause of the whole machine, the exit can be the first thing that the guard sees.
	// The command may have worked beyond the deadline, and nobody can tell that it has not.
	m.lost = m.lost || now >= m.Deadline
	m.exited, m.exitTime, m.diedOf, m.failed = true, now, diedOf, failed
}

func (m *machine) exitedByItself() bool { return m.exited && m.stop == 0 && m.diedOf == 0 && !m.lost }

// sparesDaemons reports whether the leftovers are ended only because the command has failed.
func (m *machine) sparesDaemons() bool {
	return m.leftovers == EndAfterFailure && m.failed && m.exitedByItself()
}

func (m *machine) endsLeftovers() bool { return m.leftovers == EndLeftovers || m.sparesDaemons() }

// drainTime is when a signal that ended the command has been seen, or leftoverGrace is over.
func (m *machine) drainTime() time.Duration {
	if m.exitedByItself() {
		return m.exitTime + leftoverGrace
	}
	return m.exitTime + signalWindow
}

// killed reports whether everyone has had SIGKILL.
func (m *machine) killed() bool { return m.stuckTime != never }

func (m *machine) notice() time.Duration { return max(m.StopBefore, 2*killMargin) }

func (m *machine) termTime() time.Duration { return min(m.Deadline, m.limit) - m.notice() }

func (m *machine) killTime() time.Duration {
	return max(min(m.Deadline, m.limit)-killMargin, m.graceEnd)
}

// step returns the signals that are due. It is called after every event and at wake.
func (m *machine) step(now time.Duration) (due []action) {
	for len(m.sightings) > 0 && now >= m.sightings[0].until {
		due = append(due, m.forward(m.sightings[0])...)
		m.sightings = m.sightings[1:]
	}
	undecided := slices.ContainsFunc(m.sightings, func(g sighting) bool { return IsStop(g.signal) })
	if m.empty || m.exitedByItself() && (!m.endsLeftovers() || m.onlyDaemons) {
		m.done = !undecided && (m.empty || now >= m.exitTime+signalWindow)
		return due
	}
	m.stuck = now >= m.stuckTime
	// Without a time limit the guard waits on, because the survivor may still use what the lock protects.
	m.done = m.stuck && m.timeLimit != never
	if m.exited && (!m.draining || m.collected) && !undecided && now >= m.drainTime() {
		due = append(due, m.drain(now)...)
	}
	return append(due, m.enforce(now)...)
}

// forward sends a signal to those that have not received it.
func (m *machine) forward(g sighting) []action {
	broadcast := g.by&byTicket != 0 && g.by&byGuard != 0 // as by systemd
	witnessed := g.by&byWitness != 0
	if g.signal == syscall.SIGINT && (broadcast || witnessed || !m.exited) {
		m.gotSIGINT = true
	}
	term := g.signal == syscall.SIGTERM
	m.terminated = m.terminated || term && broadcast
	switch {
	case m.empty, broadcast, witnessed && !term:
		return nil
	case witnessed:
		return []action{{g.signal, inChargeOutside}}
	case goesToGroup(g.signal):
		return []action{{g.signal, insideGroup}}
	}
	return []action{{g.signal, inCharge}}
}

// drain gives the survivors of the command one lease to exit. Those that are
// already handling a stop signal are not disturbed by a second one, and nor are their children
// while they live. So it is repeated for each generation of orphans.
func (m *machine) drain(now time.Duration) []action {
	m.draining, m.collected, m.limit = true, false, min(m.limit, now+m.Lease)
	if m.diedOf == syscall.SIGINT {
		m.stop = m.diedOf // Ctrl-C, even if there was no witness
	}
	if m.terminated {
		return nil
	}
	return []action{{syscall.SIGTERM, unaware}}
}

func (m *machine) terminate() []action {
	if m.terminated || m.killed() {
		return nil
	}
	m.terminated = true
	return []action{{syscall.SIGTERM, everyone}}
}

// enforce applies the deadline and the time limit. SIGKILL is repeated until no process
// is left, which catches processes that were forked meanwhile.
func (m *machine) enforce(now time.Duration) (due []action) {
	if !m.exitedByItself() { // otherwise it has finished under the lock, and keeps its exit code
		m.lost = m.lost || m.revoked || now >= m.Deadline-m.notice()
	}
	if m.lost || now >= m.termTime() {
		due = m.terminate()
	}
	m.timedOut = now >= m.timeLimit
	switch expired := now >= m.killTime(); {
	case expired && m.suspended && !m.abandoned && !m.timedOut:
		return append(due, action{syscall.SIGKILL, unsuspended})
	case expired, m.timedOut:
		m.stuckTime = min(m.stuckTime, now+killGrace)
		return append(due, action{syscall.SIGKILL, everyone})
	case m.suspended && m.abandoned: // nobody can type fg any more
		m.suspended = false
		return append(due, action{syscall.SIGCONT, everyone})
	}
	return due
}

// wake returns when step is due if nothing happens.
func (m *machine) wake(now time.Duration) time.Duration {
	next := now + clockCheck
	if m.stuck || m.suspended && now >= m.killTime() {
		next = now + time.Second // this may last for days, and each step lists all processes
	}
	for _, t := range []time.Duration{m.termTime(), m.killTime(), m.exitTime + signalWindow, m.drainTime(), m.timeLimit, m.stuckTime} {
		if t > now {
			next = min(next, t)
		}
	}
	if len(m.sightings) > 0 {
		next = min(next, m.sightings[0].until)
	}
	return next
}
