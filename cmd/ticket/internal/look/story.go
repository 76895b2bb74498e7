package look

import (
	"cmp"
	"fmt"
	"slices"
	"strconv"
	"strings"
	"time"

	"ticketing/cmd/ticket/internal/output"
	"ticketing/internal/api"
)

// storyLine is a hold or a refusal.
type storyLine struct {
	style        output.Style
	id           uint64
	began, ended time.Time // ended is zero for a lock that is still held
	key          string
	what, how    string
	seconds      float64
	token        uint64
	who          string
}

// storyTable has the latest end first. It has spaces only in its last column, for the sake of scripts.
func storyTable(s *api.Story, withKeys bool) *output.Table {
	var lines []storyLine
	for _, e := range s.Holds {
		lines = append(lines, holdLine(&e))
	}
	for _, r := range s.Refusals {
		lines = append(lines, refusalLine(&r))
	}
	slices.SortStableFunc(lines, func(a, b storyLine) int { return cmp.Or(b.ended.Compare(a.ended), cmp.Compare(b.id, a.id)) })
	var holders []storyLine
	for _, h := range slices.Backward(s.Holders) {
		if !slices.ContainsFunc(s.Holds, func(e api.EndedLock) bool { return e.Token == h.Token }) { // it may have just ended
			holders = append(holders, holderLine(&h))
		}
	}

	var t output.Table
	add := func(style output.Style, cells ...string) {
		if !withKeys {
			cells = slices.Delete(cells, 2, 3)
		}
		t.Add(style, cells...)
	}
	add(output.Bold, "BEGAN", "ENDED", "KEY", "WHAT", "FOR", "HOW", "TOKEN", "WHO")
	for _, l := range append(holders, lines...) {
		span, token := "-", "-"
		if l.what != "asked" {
			span = shortDuration(l.seconds)
		}
		if l.token != 0 {
			token = strconv.FormatUint(l.token, 10)
		}
		add(l.style, localTime(l.began), timeBeside(l.ended, l.began), output.Printable(l.key), l.what, span, strings.ReplaceAll(l.how, " ", "-"), token, l.who)
	}
	return &t
}

func clientName(c api.Client) string { return HeldLock{Client: c}.holder() }

func holderLine(h *api.Holding) storyLine {
	l := storyLine{style: output.Plain, began: h.GrantedAt, key: h.Key, what: "holds", how: "-", seconds: h.HeldS, token: h.Token}
	l.who = listedClient(h.Client, h.HasHolderID)
	if h.Done {
		l.how = "done"
	}
	if !h.GrantedAt.IsZero() {
		l.seconds = max(l.seconds, time.Since(h.GrantedAt).Seconds())
	}
	return l
}

func holdLine(e *api.EndedLock) storyLine {
	l := storyLine{output.Plain, e.ID, e.GrantedAt, e.EndedAt, e.Key, "held", e.Reason, e.HeldS, e.Token, listedClient(e.Client, e.HasHolderID)}
	if !e.GrantedAt.IsZero() { // HeldS leaves out the time without a leader
		l.seconds = max(l.seconds, e.EndedAt.Sub(e.GrantedAt).Seconds())
	}
	if e.Reason == "expired" || e.Reason == "forced" {
		l.style = output.Yellow
	}
	if e.InTheWay {
		l.who += "; turned somebody away"
	}
	if e.Waiters > 0 {
		l.who += fmt.Sprintf("; %d waiting at its end, the first for %s", e.Waiters, shortDuration(e.WaitedS))
	}
	return l
}

func refusalLine(r *api.Refusal) storyLine {
	l := storyLine{output.Yellow, r.ID, r.AskedAt, r.EndedAt, r.Key, "asked", r.Reason, r.WaitedS, 0, listedClient(r.Client, r.HasHolderID)}
	if r.WaitedS > 0 {
		l.what = "waited"
	}
	if r.Take > 0 {
		l.who += fmt.Sprintf(" (wanted %d of a pool)", r.Take)
	}
	obstacle := describeObstacle(r)
	if r.Count > 1 {
		l.who += fmt.Sprintf(", %d times", r.Count)
		if obstacle != "" {
			obstacle = "the last time, " + obstacle
		}
	}
	if obstacle != "" {
		l.who += "; " + obstacle
	}
	return l
}

func describeObstacle(r *api.Refusal) string {
	o := &r.Obstacle
	who := clientName(o.Client)
	if !o.Since.IsZero() {
		who += " since " + timeBeside(o.Since, r.AskedAt)
	}
	if o.Holders > 1 && o.Kind != api.ObstacleWaiter {
		who += fmt.Sprintf(", and by %d more", o.Holders-1)
	}
	switch o.Kind {
	case api.ObstacleHolder:
		return "held by " + who
	case api.ObstacleDone:
		return "held by " + who + " (done, and released with a delay)"
	case api.ObstacleWaiter:
		return "behind the waiter " + who
	case api.ObstacleOtherKey:
		if r.Take > 0 {
			return strings.TrimSuffix("kept out by other keys of its pool, such as "+output.Printable(o.Key), ", such as ")
		}
		return strings.TrimSuffix("kept out by another key of its set: "+output.Printable(o.Key), ": ")
	case api.ObstacleWaitingPeriod:
		return "in the server's waiting period"
	}
	return o.Kind
}

// storyRemarks says what a story leaves out, so that a gap does not read as "nothing happened".
func storyRemarks(s *api.Story, since time.Time) (remarks []string) {
	if s.MoreHolders {
		remarks = append(remarks, "the key has more holders; see ticket locks")
	}
	if s.MoreHolds {
		remarks = append(remarks, cutShort("holds", s.Holds[len(s.Holds)-1].EndedAt))
	}
	if s.MoreRefusals {
		remarks = append(remarks, cutShort("refusals", s.Refusals[len(s.Refusals)-1].EndedAt))
	}
	reach := s.CompleteSince
	if reach.Holds.IsZero() {
		return remarks
	}
	zoned := func(t time.Time) string { return localTime(t) + t.Local().Format(" MST") }
	text := "the records are complete since " + zoned(reach.Holds)
	if !since.IsZero() && since.Before(reach.Holds) {
		text = "the records are complete only since " + zoned(reach.Holds)
	}
	if !reach.Refusals.IsZero() && reach.Refusals.Before(reach.Holds) {
		text += "; refusals since " + localTime(reach.Refusals) + ", and the holds in their way since " + localTime(reach.HoldsInTheWay)
	}
	return append(remarks, text)
}

func cutShort(what string, oldest time.Time) string {
	return fmt.Sprintf("%s before %s are not shown; raise --limit, or use --until", what, localTime(oldest))
}
