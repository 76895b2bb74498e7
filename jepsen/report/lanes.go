package report

import (
	"cmp"
	"slices"

	"ticketing/jepsen/record"
	"ticketing/test/model/history"
)

// clientTrack is a line of the picture that clients of one workload share, one after the
// other: when a client is given up another takes its place.
type clientTrack struct {
	Workload string `json:"workload"`
	// Cells are a byte each, from '0' on: the sum of what was under way then.
	Cells string `json:"cells"`

	cells []byte
	until int64 // when the last client of the lane has ended
}

// What a request under way becomes, for clientTrack.Cells.
const (
	cellAnswered = 1
	cellTimedOut = 2
	cellUnknown  = 4
)

// life is when a client was at work.
type life struct {
	client      int
	workload    string
	from, until int64
}

// assign gives each client a lane. It returns the lanes, those of a workload
// together, and the place of each client among them.
func assign(ops []record.Op, end int64) ([]clientTrack, map[int]int) {
	lanes := []clientTrack{}
	of := map[int]int{}
	workload, first := "", 0 // of whose lanes the first is lanes[first]
	for _, l := range lives(ops, end) {
		if len(lanes) == 0 || l.workload != workload {
			workload, first = l.workload, len(lanes)
		}
		at := first
		for i := first; i < len(lanes); i++ {
			if lanes[i].until < lanes[at].until {
				at = i
			}
		}
		if at == len(lanes) || lanes[at].until > l.from && len(lanes) < lanesMost {
			at = len(lanes)
			lanes = append(lanes, clientTrack{Workload: l.workload})
		}
		lanes[at].until = max(lanes[at].until, l.until)
		of[l.client] = at
	}
	return lanes, of
}

// lives are sorted by workload and then by time.
func lives(ops []record.Op, end int64) []life {
	byClient := map[int]*life{}
	for i := range ops {
		o := &ops[i]
		l := byClient[o.Client]
		if l == nil {
			l = &life{o.Client, o.Workload, o.Call, 0}
			byClient[o.Client] = l
		}
		l.from = min(l.from, o.Call)
		l.until = max(l.until, min(o.Return, end))
	}
	var list []life
	for _, l := range byClient {
		list = append(list, *l)
	}
	slices.SortFunc(list, func(a, b life) int {
		return cmp.Or(cmp.Compare(a.workload, b.workload), cmp.Compare(a.from, b.from), cmp.Compare(a.client, b.client))
	})
	return list
}

// fill enters all requests into their lanes. The cell width is in nanoseconds.
func fill(lanes []clientTrack, of map[int]int, ops []record.Op, end, cell int64) {
	for i := range lanes {
		lanes[i].cells = make([]byte, end/cell+1)
	}
	for i := range ops {
		o := &ops[i]
		if o.Kind == history.Gone {
			continue
		}
		became := byte(cellAnswered)
		switch o.Outcome {
		case history.TimedOut:
			became = cellTimedOut
		case history.Unknown:
			became = cellUnknown
		}
		cells := lanes[of[o.Client]].cells
		for c := clamp(o.Call, end) / cell; c <= clamp(o.Return, end)/cell; c++ {
			cells[c] |= became
		}
	}
	for i := range lanes {
		for c := range lanes[i].cells {
			lanes[i].cells[c] += '0'
		}
		lanes[i].Cells = string(lanes[i].cells)
	}
}

// clamp brings a time into the run.
func clamp(at, end int64) int64 { return max(0, min(at, end)) }
