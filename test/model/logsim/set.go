package logsim

import (
	"math/bits"

	"ticketing/consensus"
)

// Set is a set of members, by their IDs up to 15.
type Set uint16

// Add puts n into the set.
func (s *Set) Add(n consensus.NodeID) { *s |= 1 << n }

// Has reports whether n is in the set.
func (s Set) Has(n consensus.NodeID) bool { return s&(1<<n) != 0 }

// Count returns the size of the set.
func (s Set) Count() int { return bits.OnesCount16(uint16(s)) }
