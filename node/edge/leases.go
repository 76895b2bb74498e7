package edge

import (
	"math/bits"

	"ticketing/consensus"
	"ticketing/node/exchange"
	"ticketing/proto"
)

// leases tracks the leases that were granted or renewed on one connection, so that a full server does not evict a
// holder. To take constant time and memory, it may report that they end later than they do, but never earlier.
type leases struct {
	recent [4]lease // indexed by the last bits of the token
	// older stands for all running leases that were pushed out of recent. Its end is the latest of their ends, and its
	// token is the sum of the hashes of their tokens. A release subtracts its hash, so the sum is 0 when all are released.
	older lease
}

type lease struct {
	token uint64
	end   consensus.MonotonicTime // 0 once it is released
}

// LeaseEnd returns the latest end of the leases that were granted or renewed on c, and not released on c.
// It returns 0 if there are none.
func (c *Conn) LeaseEnd() consensus.MonotonicTime {
	l := &c.leases
	return max(l.recent[0].end, l.recent[1].end, l.recent[2].end, l.recent[3].end, l.older.end)
}

// started records a grant or a renewal.
func (l *leases) started(a *exchange.Answer, now consensus.MonotonicTime) {
	x := &l.recent[a.Token%4]
	old, token := *x, a.Token
	*x = lease{token, now + consensus.MonotonicTime(a.LeaseSeconds)*1e9}
	if old.end > now && old.token != token {
		if l.older.end <= now {
			l.older.token = 0
		}
		l.older.token += hashToken(old.token)
		l.older.end = max(l.older.end, old.end)
	}
}

// ended records that a token was released, or that the client was told that it does not hold it.
func (l *leases) ended(token uint64) {
	if x := &l.recent[token%4]; x.token == token {
		x.end = 0
	} else if token != proto.ProbeToken {
		l.older.token -= hashToken(token)
		if l.older.token == 0 {
			l.older.end = 0
		}
	}
}

// hashToken is not linear, so that different sets of neighbouring tokens have different sums.
func hashToken(token uint64) uint64 { return bits.ReverseBytes64(token*0x9e3779b97f4a7c15) * token }
