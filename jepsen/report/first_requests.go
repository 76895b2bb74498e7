package report

import (
	"cmp"
	"fmt"
	"math"
	"slices"
	"strings"

	"ticketing/jepsen/record"
	"ticketing/test/model/history"
)

// requestRow is a request around the first violation, in plain words.
type requestRow struct {
	Sent, Ended     float64
	Client, Node    int
	Request, Answer string
	Named           bool // by the violation
}

// requestsAround returns the requests that show a violation, and the nearest others
// about its keys, in the order of their answers.
func requestsAround(r *record.Run, v *record.Violation) (rows []requestRow) {
	named, tokens := v.Ops[:min(len(v.Ops), firstRequestsMost)], tokensOf(r, v)
	var about []int
	for i := range r.Ops {
		if slices.Contains(named, i) || slices.ContainsFunc(r.Ops[i].Keys(), func(key string) bool { return slices.Contains(v.Keys, key) }) {
			about = append(about, i)
		}
	}
	about = nearest(about, firstRequestsMost, func(i int) int64 {
		switch o := &r.Ops[i]; {
		case slices.Contains(named, i):
			return -2
		case tokens[o.Token] && o.Outcome != history.Kept && o.Outcome != history.Moved:
			return -1
		case o.Token == math.MaxUint64: // a client probing its connection
			return history.Never
		default:
			return causeDistance(v.At, o.Return)
		}
	})
	for _, i := range about {
		o := &r.Ops[i]
		rows = append(rows, requestRow{seconds(o.Call), seconds(o.Return), o.Client, o.Node, cut(asked(o)), cut(answered(o)), slices.Contains(named, i)})
	}
	slices.SortStableFunc(rows, func(a, b requestRow) int { return cmp.Compare(a.Ended, b.Ended) })
	return rows
}

// tokensOf are the tokens in the requests that show a violation.
func tokensOf(r *record.Run, v *record.Violation) map[uint64]bool {
	tokens := map[uint64]bool{}
	for _, i := range v.Ops {
		tokens[r.Ops[i].Token] = true
	}
	delete(tokens, 0)
	return tokens
}

func asked(o *record.Op) string {
	keys := strings.Join(o.Keys(), " + ")
	switch o.Kind {
	case history.Acquire:
		return fmt.Sprintf("acquire %s, wait %g s, lease %g s%s%s", keys, o.WaitTime().Seconds(), o.LeaseTime().Seconds(), extension(o), job(o))
	case history.KeepByID:
		return fmt.Sprintf("renew %s, lease %g s%s", keys, o.LeaseTime().Seconds(), job(o))
	case history.FindByID:
		return fmt.Sprintf("find the grant to release at %s%s", keys, job(o))
	case history.Keep:
		return fmt.Sprintf("renew %s, token %d, lease %g s", keys, o.Token, o.LeaseTime().Seconds())
	case history.Inspect:
		return "inspect " + keys
	case history.AskTime:
		return "ask for the log time"
	case history.Withdraw:
		return fmt.Sprintf("withdraw %s, request %d", keys, o.Request)
	}
	return fmt.Sprintf("%s %s, token %d", o.Kind, keys, o.Token)
}

// extension describes what only an extended acquire has.
func extension(o *record.Op) string {
	switch {
	case o.Request == 0:
		return ""
	case o.Limit == history.Shared:
		return fmt.Sprintf(", shared, request %d, try %d", o.Request, o.Try)
	}
	return fmt.Sprintf(", limit %d, request %d, try %d", max(o.Limit, 1), o.Request, o.Try)
}

// job describes a pool, a stamp and a holder ID, if o has them.
func job(o *record.Op) (text string) {
	if o.Take > 0 && o.Take < len(o.Set) {
		text = fmt.Sprint(", take ", o.Take)
	}
	if o.Stamp != 0 {
		text += fmt.Sprint(", stamp ", o.Stamp)
	}
	if o.Holder != "" {
		text += ", holder ID " + o.Holder
	}
	if o.SecretName != "" {
		text += " of " + o.SecretName
	}
	return text
}

var answers = map[history.Outcome]string{
	history.Unknown: "unknown", history.TimedOut: "timed out", history.Busy: "busy", history.Released: "released",
	history.NotHeld: "not held", history.Kept: "renewed", history.Moved: "redirected", history.Mismatched: "wrong key set",
	history.Withdrawn: "withdrawn", history.Granted: "granted", history.Found: "found",
	history.Superseded: "superseded", history.Conflict: "holder conflict",
}

// grantOf describes the grant that the answer to o tells of.
func grantOf(o *record.Op) string {
	text := fmt.Sprint(", token ", o.Token)
	if o.Place != nil {
		text += fmt.Sprint(", place ", *o.Place)
	}
	if o.Got != nil {
		text += fmt.Sprintf(", %s for %g s", strings.Join(o.Got, " + "), float64(o.RemainingMillis)/1000)
	}
	if o.Pinned {
		text += ", pinned"
	}
	return text
}

func answered(o *record.Op) string {
	switch {
	case o.Outcome == history.Granted || o.Got != nil:
		return answers[o.Outcome] + grantOf(o)
	case o.Outcome == history.ToldTime:
		return fmt.Sprint("log time ", o.Stamp)
	case o.Outcome == history.Inspected:
		return fmt.Sprintf("holders: %d", o.Holders)
	case o.Rejection != "":
		return "rejected: " + o.Rejection
	}
	return answers[o.Outcome]
}
