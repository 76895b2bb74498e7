package memorycluster

import (
	"time"

	"ticketing/internal/bootstrap"
)

const (
	// TickInterval is the longest time between two calls of Process.Tick.
	TickInterval = 100 * time.Millisecond

	// StopDelayMax is how long a stop is held back at most.
	StopDelayMax = 30 * time.Second

	// listenTime is how long a process founds nothing after its start, and after it has heard of a member with
	// other settings.
	listenTime = instant(bootstrap.ListenTime)

	// paceMin is the default election timeout. A shorter one does not make handshakes or a server's start any faster.
	paceMin = 500 * time.Millisecond

	// The waiting period exceeds the longest lease by one part in marginParts, which is 0.2 %: the holder's clock may
	// be slow by 0.1 %, and the new leader's fast by as much.
	marginParts = 500
)

// limits are the times that grow with the election timeout, since that says how slow the links may be.
type limits struct {
	askInterval instant // from one question to a machine to the next
	answerLife  instant // for which an answer counts, from when it was asked for
	turn        instant // for which an applicant leaves the founding to each one before it; it covers a lost question
	stragglers  instant // for which founders wait for the machines that are missing
	election    instant // in which a quorum that can talk finds a leader
	leaderless  instant // for which a member without a leader stays in any case, however short the leases are
}

func limitsOf(c *Config) limits {
	pace := instant(max(c.ElectionTimeout, paceMin))
	return limits{askInterval: pace / 2, answerLife: 4 * pace, turn: 3 * pace, stragglers: pace, election: 10 * pace, leaderless: 6 * pace}
}
