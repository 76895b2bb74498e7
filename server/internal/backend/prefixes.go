package backend

import (
	"cmp"
	"context"
	"math"
	"slices"
	"strings"

	"ticketing/internal/api"
	"ticketing/node"
	"ticketing/server/internal/admin"
)

const (
	// sampledKeys is about how many held keys are looked at for the prefixes, however many there are.
	// The estimate for a prefix that has a tenth of them is then off by some 2 %.
	sampledKeys = 16 << 10
	// sampledOfPrefixMin keys in a sample give an estimate that is off by about a third.
	sampledOfPrefixMin = 10
	// visitGrantsMax bounds the grants that one visit passes over, which takes a few nanoseconds each.
	visitGrantsMax = 64 << 10

	prefixesMax      = 10 // in a response
	prefixesOfKeyMax = 6
	prefixSeparators = "/:.-_|#@=,"
	// A prefix is left out if a longer one has this share of its keys.
	sameKeysShare = 0.9
)

// topPrefixes returns the prefixes that have the most of the held keys that the caller may read.
func (b *Backend) topPrefixes(ctx context.Context, q *admin.Query) (top []api.PrefixUsage, estimated bool, err error) {
	var keys []string
	var held, sampled, every int
	add := func(key []byte) { keys = append(keys, string(key)) }
	counts := map[string]int{}
	for next, more := 0, true; more; more = next != 0 {
		err := b.inSlice(ctx, func(n *node.Node) {
			if next == 0 {
				held = n.Table().Keys()
				every = max(1, (held+sampledKeys-1)/sampledKeys)
			}
			next = n.Table().SampleKeys(next, min(every*visitLocks, visitGrantsMax), every, add)
		})
		if err != nil {
			return nil, false, err
		}
		for _, key := range keys {
			if q.MayRead(key) {
				countPrefixes(counts, key)
			}
		}
		sampled, keys = sampled+len(keys), keys[:0]
	}
	top = largestPrefixes(counts, min(q.Limit, prefixesMax))
	if every == 1 {
		return top, false, nil
	}
	return extrapolate(top, float64(held)/float64(sampled)), true, nil
}

// extrapolate turns counts in a sample into estimates. It claims no more than the sample shows: it keeps
// two digits, and drops the prefixes that were met too seldom.
func extrapolate(sample []api.PrefixUsage, factor float64) []api.PrefixUsage {
	sample = slices.DeleteFunc(sample, func(p api.PrefixUsage) bool { return p.Keys < sampledOfPrefixMin })
	for i := range sample {
		keys, unit := float64(sample[i].Keys)*factor, 1.0
		for keys >= 100*unit {
			unit *= 10
		}
		sample[i].Keys = int(math.Round(keys/unit) * unit)
	}
	return sample
}

// countPrefixes counts the prefixes of key that end with a separator, and the one before the number of a
// key such as "order123".
func countPrefixes(counts map[string]int, key string) {
	for i, n := 1, 0; i < len(key) && n < prefixesOfKeyMax; i++ {
		if strings.IndexByte(prefixSeparators, key[i-1]) >= 0 || n == 0 && '0' <= key[i] && key[i] <= '9' {
			counts[key[:i]]++
			n++
		}
	}
}

// largestPrefixes leaves out those that say little: that of a single key, and "jobs/" if nearly all
// its keys begin with "jobs/mail/".
func largestPrefixes(counts map[string]int, limit int) []api.PrefixUsage {
	var all []api.PrefixUsage
	for prefix, n := range counts {
		if n > 1 {
			all = append(all, api.PrefixUsage{Prefix: prefix, Keys: n})
		}
	}
	slices.SortFunc(all, func(a, b api.PrefixUsage) int { return cmp.Or(b.Keys-a.Keys, cmp.Compare(a.Prefix, b.Prefix)) })
	top := []api.PrefixUsage{}
	for i := 0; i < len(all) && len(top) < limit; i++ {
		if !hasLongerEqual(all[i], all[i+1:]) {
			top = append(top, all[i])
		}
	}
	return top
}

// hasLongerEqual reports whether one of the smaller prefixes, which are sorted, has nearly all keys of p.
func hasLongerEqual(p api.PrefixUsage, smaller []api.PrefixUsage) bool {
	for _, other := range smaller {
		if float64(other.Keys) < sameKeysShare*float64(p.Keys) {
			break
		}
		if strings.HasPrefix(other.Prefix, p.Prefix) {
			return true
		}
	}
	return false
}
