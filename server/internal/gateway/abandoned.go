package gateway

import (
	"context"
	"encoding/hex"
	"maps"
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

// abandonedReport says what the caller's abandoned calls hold. It is empty if the caller has not asked.
type abandonedReport struct {
	Tokens []string `json:"abandoned_tokens,omitzero"`
	// Grants is for a call with keys or names. The token alone is of no use for a pool, because a release must name the keys that were granted.
	Grants []abandonedGrant `json:"abandoned_grants,omitzero"`
}

type abandonedGrant struct {
	Token string   `json:"token"`
	Keys  []string `json:"keys"`
}

// findAbandoned returns what the caller's abandoned calls hold of the keys, as far as this node knows.
func (c *call) findAbandoned(ctx context.Context) abandonedReport {
	if c.abandoned == nil {
		return abandonedReport{}
	}
	keysByToken := c.lookUpAbandoned(ctx)
	report := abandonedReport{Tokens: []string{}, Grants: []abandonedGrant{}}
	for _, token := range slices.Sorted(maps.Keys(keysByToken)) {
		text := strconv.FormatUint(token, 10)
		report.Tokens = append(report.Tokens, text)
		report.Grants = append(report.Grants, abandonedGrant{text, slices.Compact(keysByToken[token])})
	}
	if c.keys == nil {
		report.Grants = nil
	}
	return report
}

// lookUpAbandoned asks for one key at a time, so that no single question keeps the node from its requests for long.
func (c *call) lookUpAbandoned(ctx context.Context) (keysByToken map[uint64][]string) {
	if len(c.abandoned) == 0 {
		return nil
	}
	ctx, cancel := context.WithTimeout(ctx, lookupTimeout)
	defer cancel()
	keysByToken = map[uint64][]string{}
	for _, key := range c.allKeys() {
		tokens, _ := c.g.cfg.Node.TokensOf(ctx, key, c.abandoned) // what is not found ends with its lease
		for _, token := range tokens {
			keysByToken[token] = append(keysByToken[token], key)
		}
	}
	return keysByToken
}
