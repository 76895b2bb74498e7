package report

import (
	"cmp"
	"fmt"
	"math"
	"slices"

	"ticketing/jepsen/record"
	"ticketing/test/model/history"
)

// holders is a small chart of who held the keys of the first violation.
type holders struct {
	From, Until float64 // seconds
	Moment      float64 // of the violation, in percent of the width
	Rows        []holderRow
	Clash       string // the overlap that is the violation, if it is one
}

type holderRow struct {
	Key         string
	Grant       *record.Op
	From, Until float64
	Released    bool // or else the lease ended
	Named       bool // by the violation
	Bar         bar
	Overlaps    []bar
}

// bar is a stretch of the chart, in percent of its width.
type bar struct{ Left, Width float64 }

func holdersAround(r *record.Run, v *record.Violation, byKey map[string][]*hold) holders {
	tokens := tokensOf(r, v)
	var holds []*hold
	for key, list := range byKey {
		for _, h := range list {
			if tokens[h.grant.Token] || slices.Contains(v.Keys, key) && h.grant.Call <= v.At {
				holds = append(holds, h)
			}
		}
	}
	slices.SortStableFunc(holds, func(a, b *hold) int {
		return cmp.Or(cmp.Compare(a.grant.Return, b.grant.Return), cmp.Compare(a.key, b.key))
	})
	holds = nearest(holds, firstHoldersMost, func(h *hold) int64 {
		switch named := tokens[h.grant.Token]; {
		case named && slices.Contains(v.Keys, h.key):
			return -2
		case named:
			return -1
		}
		return gap(v.At, h.span())
	})
	window := history.Interval{From: v.At, Until: v.At + 1}
	for _, h := range holds {
		window = history.Interval{From: min(window.From, h.span().From), Until: max(window.Until, h.span().Until)}
	}
	chart := holders{From: seconds(window.From), Until: seconds(window.Until), Moment: percent(window, v.At-window.From)}
	for _, h := range holds {
		s := h.span()
		row := holderRow{
			Key: cut(h.key), Grant: h.grant, From: seconds(s.From), Until: seconds(s.Until),
			Released: h.released < h.expires, Named: tokens[h.grant.Token], Bar: barIn(window, s),
		}
		for _, overlap := range h.overlaps {
			row.Overlaps = append(row.Overlaps, barIn(window, overlap))
		}
		if h.rival != nil && chart.Clash == "" && (s.From == v.At || h.rival.grant.Return == v.At) {
			chart.Clash = cut(clash(h))
		}
		chart.Rows = append(chart.Rows, row)
	}
	return chart
}

func clash(h *hold) string {
	old := h.rival.grant
	who := fmt.Sprint("Client ", old.Client)
	if old.Client == h.grant.Client {
		who = "Locks are not reentrant, and the same client"
	}
	return fmt.Sprintf("Client %d was granted %s at %.3f s. %s had held it since %.3f s, had not released it, and had at least %.3f s of its lease left.",
		h.grant.Client, h.key, seconds(h.grant.Return), who, seconds(old.Return), seconds(h.rival.expires-h.grant.Return))
}

func barIn(window, s history.Interval) bar {
	return bar{percent(window, s.From-window.From), percent(window, s.Until-s.From)}
}

func percent(window history.Interval, length int64) float64 {
	return math.Round(1e4*float64(length)/float64(window.Until-window.From)) / 100
}
