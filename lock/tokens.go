package lock

import (
	"cmp"
	"math"
)

// TokenMax is the highest token. The counter never wraps around, since fencing depends on
// its order: once this token is issued, whoever would be granted gets Busy instead.
const TokenMax = math.MaxUint64

// TokenSeed is the seed of the latest leader's settings, or a higher one that still applies.
func (t *Table) TokenSeed() uint64 { return t.settings.TokenSeed }

// TokensLeft is how many more grants the table can make.
func (t *Table) TokensLeft() uint64 { return TokenMax - t.tokenCounter() }

// raiseTokens puts all later tokens above floor.
func (t *Table) raiseTokens(floor uint64) {
	if t.grants.lastToken == 0 {
		t.settings.TokenSeed = max(t.settings.TokenSeed, floor)
	} else {
		t.grants.lastToken = max(t.grants.lastToken, floor)
	}
}

// tokenCounter is the number that the next token follows.
func (t *Table) tokenCounter() uint64 { return cmp.Or(t.grants.lastToken, t.settings.TokenSeed) }
