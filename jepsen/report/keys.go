package report

import (
	"cmp"
	"slices"
	"strconv"

	"ticketing/jepsen/record"
	"ticketing/test/model/history"
)

// keyLane shows who held one key.
type keyLane struct {
	Key    string  `json:"key"`
	From   float64 `json:"from"`
	Until  float64 `json:"until"`
	Grants int     `json:"grants"`
	// Holds are [from, until, client, node, token]: fewer than Grants in a long run.
	Holds    [][5]any     `json:"holds,omitempty"`
	Overlaps [][2]float64 `json:"overlaps,omitempty"`

	rank int64
	span history.Interval
}

// Ranks of lanes. The first are drawn on top, and are the last to be left out.
const (
	rankFirstViolation = iota
	rankOverlap
	rankOther
)

func keyLanes(byKey map[string][]*hold, first record.Violation, end int64) []*keyLane {
	lanes, laneOf := []*keyLane{}, map[string]*keyLane{}
	for key, holds := range byKey {
		laneOf[key] = newKeyLane(key, holds, first)
		lanes = append(lanes, laneOf[key])
	}
	slices.SortFunc(lanes, func(a, b *keyLane) int {
		return cmp.Or(cmp.Compare(a.rank, b.rank), b.Grants-a.Grants, cmp.Compare(a.Key, b.Key))
	})
	lanes = nearest(lanes, keysMost, func(l *keyLane) int64 { return l.rank*end + gap(first.At, l.span) })
	var all []*hold
	for _, l := range lanes {
		all = append(all, byKey[l.Key]...)
	}
	for _, h := range nearest(all, holdsMost, func(h *hold) int64 { return laneOf[h.key].rank*end + gap(first.At, h.span()) }) {
		l, s := laneOf[h.key], h.span()
		l.Holds = append(l.Holds, [5]any{seconds(s.From), seconds(s.Until), h.grant.Client, h.grant.Node, strconv.FormatUint(h.grant.Token, 10)})
		if h.rival != nil {
			l.Overlaps = append(l.Overlaps, [2]float64{seconds(s.From), seconds(h.overlaps[0].Until)})
		}
	}
	return lanes
}

func newKeyLane(key string, holds []*hold, first record.Violation) *keyLane {
	l := &keyLane{Key: key, Grants: len(holds), rank: rankOther, span: holds[0].span()}
	for _, h := range holds {
		l.span.Until = max(l.span.Until, h.span().Until)
		if len(h.overlaps) > 0 {
			l.rank = rankOverlap
		}
	}
	if slices.Contains(first.Keys, key) {
		l.rank = rankFirstViolation
	}
	l.From, l.Until = seconds(l.span.From), seconds(l.span.Until)
	return l
}
