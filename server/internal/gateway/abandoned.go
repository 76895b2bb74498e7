package gateway

import (
	"context"
	"encoding/hex"
	"slices"
	"strconv"
	"strings"
)

// A caller that has lost the answer to an acquire may hold a lock without knowing its token. If
// it gave that call an ID, a later call tells it the token, so that it can release the lock.
//
// It must never use that lock instead. The node that served the first call may yet notice that
// its caller has gone, and release or withdraw the grant. For the same reason the ID is not the
// request number of the acquire: a repeat would take over the grant, and that node's withdrawal
// would then end it under its holder.
//
// Nor is there an Idempotency-Key header that hands the lock to a repeated call. The server could
// not tell a delayed copy of a call from a new call, and two hosts that both used their job's name
// as that key would both get the lock.

// CallID names one call of /acquire. Zero is none.
type CallID = [16]byte

const callIDForm = "32 random hexadecimal digits"

// parseCallID also refuses all zeros, which nobody draws at random.
func parseCallID(text string) (id CallID, ok bool) {
	b, err := hex.DecodeString(text)
	copy(id[:], b)
	return id, err == nil && len(b) == len(id) && id != CallID{}
}

// parseCallIDs reads IDs that are separated by commas. The result is not nil, even without any.
func parseCallIDs(text string) (ids []CallID, ok bool) {
	ids = []CallID{}
	if text == "" {
		return ids, true
	}
	for part := range strings.SplitSeq(text, ",") {
		id, ok := parseCallID(part)
		if !ok || len(ids) == abandonedMax {
			return nil, false
		}
		ids = append(ids, id)
	}
	return ids, true
}

// abandonedTokens returns the tokens with which the caller's abandoned calls hold the key, as far
// as this node knows. It is nil if the caller has not asked.
func (c *call) abandonedTokens(ctx context.Context) []string {
	if c.abandoned == nil {
		return nil
	}
	texts := []string{}
	if len(c.abandoned) == 0 {
		return texts
	}
	ctx, cancel := context.WithTimeout(ctx, abandonedLookupTimeout)
	defer cancel()
	tokens, _ := c.g.cfg.Node.TokensOf(ctx, c.key, c.abandoned) // what is not found ends with its lease
	slices.Sort(tokens)
	for _, token := range slices.Compact(tokens) {
		texts = append(texts, strconv.FormatUint(token, 10))
	}
	return texts
}
