package node

import (
	"ticketing/consensus"
	"ticketing/lock"
	"ticketing/node/exchange"
)

// expiresDoublings is how often a slice of Expires doubles, from expiresPerEntry on, while
// slices are full.
const expiresDoublings = 4

// The largest slice must fit into an entry behind its commands.
const _ = uint(consensus.MaxPayload - entryBytes - exchange.BatchBytes - lock.CommandMaxBytes - lock.ExpiresBytes - lock.ExpireMaxBytes)

// An Expire is shorter than its acquire, and one slice must be able to end the grants of
// the two entries that expiryThrottle lets through.
const _ = uint(lock.ExpiresBytes - 2*(entryBytes+exchange.BatchBytes+lock.CommandMaxBytes))
