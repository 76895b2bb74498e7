package report

import (
	"cmp"
	"math"
	"slices"
	"strings"

	"ticketing/jepsen/record"
	"ticketing/test/model/history"
)

// drawing is what the page's script draws. All times are in seconds.
type drawing struct {
	End    float64       `json:"end"`
	Nodes  int           `json:"nodes"`
	Events []event       `json:"events"`
	Lanes  []clientTrack `json:"lanes"`
	Cell   float64       `json:"cell"` // of a lane
	Curves curves        `json:"curves"`
	Marks  []mark        `json:"marks"`
	Keys   []*keyLane    `json:"keys"`
	Logs   []logLine     `json:"logs"`
	// First is when the first violation happened, if there is one.
	First *float64 `json:"first"`
}

// event is one of record.Run's, and where it is drawn.
type event struct {
	From  float64 `json:"from"`
	Until float64 `json:"until"`
	Kind  string  `json:"kind"`
	What  string  `json:"what"`
	Fault bool    `json:"fault"`
	// Nodes are those that it concerns, all of them written out. None: it concerns
	// clients, or the whole run.
	Nodes []int `json:"nodes"`
	// Row is the place among faults that overlap, of nodes or of clients: no two in
	// one row do.
	Row    int    `json:"row"`
	Effect string `json:"effect,omitempty"`
	Lane   string `json:"lane,omitempty"` // see ownLane
}

// mark is a request that a violated verdict names.
type mark struct {
	From  float64 `json:"from"`
	Until float64 `json:"until"`
	Lane  int     `json:"lane"`
	Op    int     `json:"op"` // its place in record.Run.Ops
	Text  string  `json:"text"`
}

// ownLane names the lane of an event that is not drawn on nodes, or returns "".
func ownLane(e *record.Event) string {
	switch e.Kind {
	case "client", "client-pause":
		return "clients"
	case "script":
		return "script"
	case record.LossKind:
		return "new cluster"
	case record.WaitKind:
		return "waiting period"
	case record.StallKind:
		return "test machine"
	}
	return ""
}

func draw(r *record.Run, checks []check, holds map[string][]*hold, first record.Violation) drawing {
	end := endOf(r)
	cell := max(end/cellsMost+1, 1e6)
	lanes, of := assign(r.Ops, end)
	fill(lanes, of, r.Ops, end, cell)
	d := drawing{
		End: seconds(end), Nodes: r.Highest(), Events: eventsOf(r, first.At), Lanes: lanes, Cell: seconds(cell),
		Curves: curvesOf(r.Ops, end), Marks: []mark{},
		Keys: keyLanes(holds, first, end), Logs: logsNear(r.Logs, first.At, logsMost/max(r.Highest(), 1)),
	}
	marked := map[int]bool{}
	for _, c := range checks {
		for _, q := range c.Requests {
			if c.Result != record.Violated || marked[q.Op] {
				continue
			}
			marked[q.Op] = true
			o := &r.Ops[q.Op]
			d.Marks = append(d.Marks, mark{
				From: seconds(clamp(o.Call, end)), Until: seconds(clamp(max(o.Call, o.Return), end)),
				Lane: of[o.Client], Op: q.Op, Text: q.Text,
			})
		}
	}
	slices.SortStableFunc(d.Marks, func(a, b mark) int { return cmp.Compare(a.From, b.From) })
	return d
}

// endOf is when the run ended: as it says, or with the last thing in it.
func endOf(r *record.Run) int64 {
	if r.End > 0 {
		return r.End
	}
	end := int64(1e9)
	for i := range r.Ops {
		end = max(end, r.Ops[i].Call)
		if r.Ops[i].Outcome != history.Unknown {
			end = max(end, r.Ops[i].Return)
		}
	}
	for i := range r.Events {
		end = max(end, r.Events[i].Until)
	}
	return end
}

func byTime(events []record.Event) []record.Event {
	return slices.SortedStableFunc(slices.Values(events), func(a, b record.Event) int { return cmp.Compare(a.From, b.From) })
}

// eventsOf returns the events that are nearest to a moment.
func eventsOf(r *record.Run, at int64) []event {
	list := []event{}
	var nodeRows, otherRows rows
	for _, e := range eventsNear(byTime(r.Events), at, eventsMost) {
		drawn := eventOf(&e, r.Nodes)
		switch {
		case drawn.Fault && drawn.Lane != "":
			drawn.Row = otherRows.place(&e)
		case drawn.Fault:
			drawn.Row = nodeRows.place(&e)
		}
		list = append(list, drawn)
	}
	return list
}

func eventOf(e *record.Event, nodes int) event {
	return event{
		From: seconds(e.From), Until: seconds(e.Until), Kind: e.Kind, What: cut(e.What),
		Fault: e.IsFault(), Nodes: nodesOf(e, nodes), Effect: cut(e.Effect), Lane: ownLane(e),
	}
}

// rows are when the last fault in each row of a lane ends.
type rows []int64

// place returns a row in which nothing overlaps with e, and puts it there.
func (r *rows) place(e *record.Event) int {
	row := slices.IndexFunc(*r, func(end int64) bool { return end <= e.From })
	if row < 0 {
		row, *r = len(*r), append(*r, 0)
	}
	(*r)[row] = max(e.Until, e.From+1)
	return row
}

// nodesOf writes out what an event concerns.
func nodesOf(e *record.Event, size int) []int {
	if len(e.Nodes) > 0 {
		return e.Nodes
	}
	all := []int{}
	for n := 1; n <= size && ownLane(e) == "" && e.Kind != record.CalmKind; n++ {
		all = append(all, n)
	}
	return all
}

// seconds are rounded to microseconds, which keeps the page small.
func seconds(ns int64) float64 { return math.Round(float64(ns)/1e3) / 1e6 }

// cut shortens a text that is too long to be shown.
func cut(s string) string {
	if len(s) <= wordsMost {
		return s
	}
	return strings.ToValidUTF8(s[:wordsMost], "") + " …"
}
