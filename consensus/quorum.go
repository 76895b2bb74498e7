package consensus

import "math/bits"

// votes is a set of members.
type votes uint8

func (v *votes) add(n NodeID) { *v |= 1 << n }

func (v *votes) remove(n NodeID) { *v &^= 1 << n }

func (v votes) has(n NodeID) bool { return v&(1<<n) != 0 }

func (v votes) count() int { return bits.OnesCount8(uint8(v)) }

// majority is what one member list demands of a quorum.
type majority struct {
	of   votes // the numbers whose answers come from the list's voters
	need int
}

// quorum is a majority of each of several lists (rule 2). It decides the pre-vote, phase
// one, the commit index and the leader's heartbeats alike.
type quorum []majority

// isMetBy reports whether the members in v are a quorum.
func (q quorum) isMetBy(v votes) bool {
	for _, m := range q {
		if (v & m.of).count() < m.need {
			return false
		}
	}
	return true
}

// reachedBy returns the highest value that a quorum has reached. values is by NodeID-1.
func reachedBy[T Slot | MonotonicTime](q quorum, values *[MaxMembers]T) T {
	reached := ^T(0)
	for _, m := range q {
		var counted [MaxVoters]T
		n := 0
		for rest := uint8(m.of); rest != 0; rest &= rest - 1 {
			counted[n] = values[bits.TrailingZeros8(rest)-1]
			n++
		}
		reached = min(reached, nthLargest(counted[:max(n, m.need)], m.need))
	}
	return reached
}

// nthLargest returns the n-th largest of values, counting from 1, and reorders them.
// That is the highest value that n members have reached.
func nthLargest[T Slot | MonotonicTime](values []T, n int) T {
	for i := 1; i < len(values); i++ {
		for j := i; j > 0 && values[j] > values[j-1]; j-- {
			values[j], values[j-1] = values[j-1], values[j]
		}
	}
	return values[n-1]
}
