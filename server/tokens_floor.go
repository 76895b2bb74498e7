package server

import (
	"fmt"
	"log/slog"

	"ticketing/consensus"
	"ticketing/lock"
)

// TokenFloorMax leaves about 2^53 tokens, which last 35 years at eight million grants a second.
// A counter never comes down again, so a floor that left fewer could ruin a store.
const TokenFloorMax uint64 = 1<<64 - 1<<53

// usableFloor returns the part that --token-floor has in the seed. It refuses a floor above
// TokenFloorMax. But a store of release 1.0.0 or 1.1.0 may have run with one, and must
// still open, so such a floor only gets a warning where it can do no more harm.
func (c *Config) usableFloor(recovered consensus.Recovered, chunks [][]byte, log *slog.Logger) (uint64, error) {
	floor := c.TokenFloor
	switch {
	case floor <= TokenFloorMax:
		return floor, nil
	case c.Member != nil && !isEmpty(recovered):
		log.Warn("--token-floor leaves too few tokens and is ignored; remove it", "floor", floor, "highest", TokenFloorMax)
		return 0, nil
	case floor < lock.TokenMax && floor <= highestSeed(recovered, chunks):
		log.Warn("--token-floor leaves too few tokens, but this store has been started with it before; remove it",
			"floor", floor, "highest", TokenFloorMax)
		return floor, nil
	}
	return 0, ConfigError{fmt.Errorf("--token-floor %d leaves too few tokens: it must be at most %d", floor, TokenFloorMax)}
}

// highestSeed returns the highest seed that a store still has a record of. It passes over
// what it can't read, which the node reports when it reads the same.
func highestSeed(recovered consensus.Recovered, chunks [][]byte) (seed uint64) {
	if table, err := lock.Restore(chunks); err == nil {
		seed = table.TokenSeed()
	}
	for _, e := range recovered.Entries {
		kind, payload := e.Plain()
		if kind != consensus.KindLeaderStart {
			continue
		}
		if s, err := lock.DecodeSettings(payload); err == nil {
			seed = max(seed, s.TokenSeed)
		}
	}
	return seed
}
