package peer

import "time"

// Safeguards keep a new cluster from contradicting the one before it. Its first leader writes them into
// the log, so every founder must know those of all others.
type Safeguards struct {
	WaitingPeriod time.Duration // for which nothing is granted
	TokenFloor    uint64        // above which the tokens start
}

// Max returns the longer waiting period and the higher floor.
func (s Safeguards) Max(other Safeguards) Safeguards {
	return Safeguards{max(s.WaitingPeriod, other.WaitingPeriod), max(s.TokenFloor, other.TokenFloor)}
}
