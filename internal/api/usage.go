package api

import (
	"cmp"
	"slices"

	"ticketing/internal/quota"
)

// Usage is the response of /usage: who uses a server, and how much.
type Usage struct {
	Node int `json:"node"` // that has answered
	// PeriodS is the time over which the rates are averaged.
	PeriodS float64 `json:"period_s"`
	// Names has a row for each secret's name, and Hosts one for each name at each host.
	Names []UsageRow `json:"names"`
	Hosts []UsageRow `json:"hosts"`
	// Prefixes are the ten with the most held keys, the largest first.
	Prefixes []PrefixUsage `json:"prefixes"`
	// PrefixesEstimated means that there were too many keys to look at all.
	PrefixesEstimated bool `json:"prefixes_estimated"`
}

// UsageRow is what a name uses, at one host or at all. Keys and Waiters are those of the cluster, and
// count a key set once for each key. The other figures are those of one member. An HTTP call counts at the leader.
type UsageRow struct {
	Name         string  `json:"name"`
	Host         string  `json:"host,omitzero"`
	Keys         int     `json:"keys"`
	Waiters      int     `json:"waiters"`
	Connections  int     `json:"connections"`
	RequestsPerS float64 `json:"requests_per_s"`
	RefusalsPerS float64 `json:"refusals_per_s"`
	quota.Quota          // only in Usage.Names
}

// PrefixUsage is how many held keys begin with a prefix.
type PrefixUsage struct {
	Prefix string `json:"prefix"`
	Keys   int    `json:"keys"`
}

// UsageOrders are the figures by which rows can be sorted. The first is the default.
var UsageOrders = []string{"keys", "waiters", "connections", "requests", "refusals"}

// figures are in the order of UsageOrders.
func (r *UsageRow) figures() [5]float64 {
	return [...]float64{float64(r.Keys), float64(r.Waiters), float64(r.Connections), r.RequestsPerS, r.RefusalsPerS}
}

// TopUsage sorts rows by one of UsageOrders, the largest first, and returns at most limit of them. The
// other figures decide between equal ones.
func TopUsage(rows []UsageRow, order string, limit int) []UsageRow {
	i := slices.Index(UsageOrders, order)
	slices.SortFunc(rows, func(a, b UsageRow) int {
		x, y := a.figures(), b.figures()
		if order := cmp.Or(cmp.Compare(y[i], x[i]), slices.Compare(y[:], x[:])); order != 0 {
			return order
		}
		return cmp.Or(cmp.Compare(a.Name, b.Name), cmp.Compare(a.Host, b.Host))
	})
	return rows[:min(len(rows), limit)]
}
