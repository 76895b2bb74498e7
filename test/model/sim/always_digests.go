package sim

import (
	"ticketing/consensus"
	"ticketing/node"
)

// alwaysEqualDigests checks that tables are equal at equal slots, across nodes, restarts and
// snapshots.
type alwaysEqualDigests struct {
	at0 map[consensus.Slot]firstDigest
}

type firstDigest struct {
	host *host
	hash uint64
}

func (a *alwaysEqualDigests) at(h *host, d node.Digest) {
	if a.at0 == nil {
		a.at0 = map[consensus.Slot]firstDigest{}
	}
	first, ok := a.at0[d.Slot]
	if !ok {
		a.at0[d.Slot] = firstDigest{h, d.Hash}
		return
	}
	if first.hash != d.Hash {
		checkDigests.failf("the lock table of %v after slot %d differs from the one that %v had there (digest %x, not %x)",
			h, d.Slot, first.host, d.Hash, first.hash)
	}
}
