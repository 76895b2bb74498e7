package bank

import (
	"math/rand/v2"
	"time"
)

const (
	// A branch is a group of accounts under one lock. With three accounts, any two of its
	// transfers share one, so a stale write always overwrites a balance of its successor.
	branches          = 4
	accountsPerBranch = 3
	accounts          = branches * accountsPerBranch

	openingBalance = 1_000_000 // balances may go below 0
	// amountMost is so large that lost updates practically never cancel each other out.
	amountMost = 10_000

	// desksPerTeller is how many processes of each teller work at a time.
	desksPerTeller = 2

	lease = 2 * time.Second
	wait  = 5 * time.Second

	// pauseLength is for how long a teller is stopped at a random moment.
	pauseLength = lease + time.Second
	// successorPatience is for how long a stopped holder waits for the next one. An outage may outlast it.
	successorPatience = 15 * time.Second
	// answerPatience is when a teller counts as hung. It is far beyond the wait, the six seconds
	// for finding a leader and the ten for which a stopped transaction blocks the fence.
	answerPatience = 2 * time.Minute

	auditInterval = time.Second
	auditTimeout  = time.Minute

	// Between two disturbances, a teller makes this many transfers in peace.
	peaceLeast = 4
	peaceMost  = 12
)

// span is a range that times are drawn from.
type span struct{ least, most time.Duration }

func (s span) draw(r *rand.Rand) time.Duration {
	return s.least + time.Duration(r.Int64N(int64(s.most-s.least)+1))
}

var (
	// think is between two transfers of one process. It leaves the processors to the servers.
	think = span{500 * time.Millisecond, 1800 * time.Millisecond}
	// intoStep is how long after a line a teller is hit that is to be hit at a random moment.
	// It is about as long as an acquire or a transaction takes.
	intoStep = span{0, 4 * time.Millisecond}
)
