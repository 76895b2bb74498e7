package peer

import "time"

// Safeguards keep a new cluster from contradicting the one before it. Its first leader writes them into
// the log, so every founder must know those of all others.
type Safeguards struct {
	WaitingPeriod time.Duration // for which nothing is granted
	TokenFloor    uint64        // above which the tokens start
	// Rules are those of the cluster before, whose clients may rely on their features; 0: not known.
	// Only a cluster in memory has them.
	Rules uint32
}

// Max returns the longer waiting period, the higher floor and the newer rules.
func (s Safeguards) Max(other Safeguards) Safeguards {
	return Safeguards{max(s.WaitingPeriod, other.WaitingPeriod), max(s.TokenFloor, other.TokenFloor), max(s.Rules, other.Rules)}
}
