package client

import (
	"slices"

	"ticketing/proto"
)

// This file has what is special about an acquire that takes only some of its keys. The manual calls those keys
// a pool. They have nothing to do with the type pool, which holds connections.

// PoolKeysMax is the maximum number of keys that an acquire with WithTake, KeepAs or ReleaseAs may name.
const PoolKeysMax = proto.PoolMaxKeys

// WithTake makes the keys of an acquire a pool: it locks any n of them, atomically. It may name up to
// PoolKeysMax keys, and n is from 1 to SetKeysMax, and at most their number. Set.Keys and Set.Names, or the
// Receipt, say which keys it got. The option cannot be combined with Shared, or with a limit above 1.
//
// Acquires are served in the order of their arrival, and one that waits reserves the free keys that it could
// have. So small jobs do not starve a large one. In return, a job that needs more keys than can become free blocks
// its whole pool until its wait ends.
func WithTake(n int) AcquireOption {
	return func(a *acquireOptions) {
		if n < 1 || n > SetKeysMax {
			a.reject("take %d is not from 1 to %d", n, SetKeysMax)
			n = 1 // so that the keys still count as a pool, and cause no second error
		}
		a.take = uint8(n)
	}
}

// checkTake is called once the keys and all options of a are known.
func (a *acquireOptions) checkTake() {
	switch {
	case a.take == 0:
	case a.limit != 1:
		a.reject("WithTake cannot be combined with Shared or a limit: each key of a pool has one holder")
	case a.keys != nil && int(a.take) > len(a.keys):
		a.reject("take %d is more than the %d different keys", a.take, len(a.keys))
	}
}

// keysToTake returns how many keys the acquire r locks.
func (r *request) keysToTake() int {
	if r.take == 0 {
		return len(r.keys)
	}
	return int(r.take)
}

// couldGet reports whether a server that keeps the rules could grant these keys to the acquire r.
func (r *request) couldGet(keys []string) bool {
	isStranger := func(key string) bool { return !slices.Contains(r.keys, key) }
	return len(keys) == r.keysToTake() && !slices.ContainsFunc(keys, isStranger)
}
