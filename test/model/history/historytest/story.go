package historytest

import (
	"cmp"
	"fmt"
	"math"
	"slices"
	"strconv"
	"strings"

	"ticketing/test/model/history"
)

// Second is nanoseconds of a story's time.
const Second = 1_000_000_000

// Story returns the history that a text tells, a request a line (see Line);
// empty lines are skipped.
func Story(text string) ([]history.Op, error) {
	var ops []history.Op
	for line := range strings.Lines(text) {
		if line = strings.TrimSpace(line); line == "" {
			continue
		}
		o, err := Line(line)
		if err != nil {
			return nil, fmt.Errorf("%q: %w", line, err)
		}
		ops = append(ops, o)
	}
	return ops, nil
}

// Line returns the request of one line, which people can read:
//
//	from to conn key request = answer
//
// Times are seconds, requests are A/wait/lease, R/token, K/token/lease, gone,
// Q/wait/lease/limit/request/try, P/token/lease, D/token/delay, W/request, I and C. Answers
// are those of the protocol, A with its token and place, I with its holders, C with the log time, mismatch, and ? for none.
// The job requests are S/wait/lease/limit/request/try/take/id/stamp, U/lease/id and O/id, where a stamp may be left out. An id may be
// empty, or begin with a secret's name and a colon. Their receipt is "G token keys remaining", perhaps with a place and the word pinned.
// A set is its keys with a plus between them. Owner and client are the connection's
// number.
func Line(line string) (o history.Op, err error) {
	request, answer, _ := strings.Cut(line, "=")
	f := strings.Fields(request)
	if len(f) != 5 {
		return o, fmt.Errorf("%d words before the answer, want 5", len(f))
	}
	o = history.Op{Call: Seconds(f[0], &err), Return: Seconds(f[1], &err), Conn: int(Number(f[2], &err)), Key: f[3]}
	o.Client, o.Owner = o.Conn, uint64(o.Conn)
	if strings.Contains(o.Key, "+") {
		o.Key, o.Set = "", strings.Split(o.Key, "+")
	}
	parts := append(strings.Split(f[4], "/"), make([]string, 8)...)
	millis := func(s string) uint32 { return uint32(Seconds(s, &err) / (Second / 1000)) }
	switch parts[0] {
	case "A":
		o.Kind, o.Wait, o.Lease = history.Acquire, uint16(Number(parts[1], &err)), uint16(Number(parts[2], &err))
	case "R":
		o.Kind, o.Token = history.Release, Number(parts[1], &err)
	case "K":
		o.Kind, o.Token, o.Lease = history.Keep, Number(parts[1], &err), uint16(Number(parts[2], &err))
	case "Q", "S":
		o.Kind, o.WaitMillis, o.LeaseMillis = history.Acquire, millis(parts[1]), millis(parts[2])
		o.Limit, o.Request, o.Try = cmp.Or(int(Number(parts[3], &err)), history.Shared), Number(parts[4], &err), uint16(Number(parts[5], &err))
		if parts[0] == "S" {
			o.Take = int(Number(parts[6], &err))
			setHolder(&o, parts[7])
			o.Stamp = Number(cmp.Or(parts[8], "0"), &err)
		}
	case "U":
		o.Kind = history.KeepByID
		o.LeaseMillis = millis(parts[1])
		setHolder(&o, parts[2])
	case "O":
		o.Kind = history.FindByID
		setHolder(&o, parts[1])
	case "P":
		o.Kind, o.Token, o.LeaseMillis = history.Keep, Number(parts[1], &err), millis(parts[2])
	case "D":
		o.Kind, o.Token, o.DelayMillis = history.Release, Number(parts[1], &err), millis(parts[2])
	case "W":
		o.Kind, o.Request = history.Withdraw, Number(parts[1], &err)
	case "I":
		o.Kind = history.Inspect
	case "C":
		o.Kind, o.Key = history.AskTime, ""
	case "gone":
		o.Kind = history.Gone
	default:
		return o, fmt.Errorf("unknown request %q", parts[0])
	}
	a := append(strings.Fields(answer), make([]string, 4)...)
	switch {
	case a[0] == "" || a[0] == "?":
	case a[0] == "A":
		o.Outcome, o.Token = history.Granted, Number(a[1], &err)
		if a[2] != "" {
			o.Place = new(int(Number(a[2], &err)))
		}
	case a[0] == "G":
		o.Outcome = history.ReceiptOutcome(o.Kind)
		o.Token = Number(a[1], &err)
		o.Got = strings.Split(a[2], "+")
		o.RemainingMillis = millis(a[3])
		o.Pinned = slices.Contains(a, "pinned")
		if a[4] != "" && a[4] != "pinned" {
			o.Place = new(int(Number(a[4], &err)))
		}
	case a[0] == "C":
		o.Outcome, o.Stamp = history.ToldTime, Number(a[1], &err)
	case a[0] == "I" && o.Kind == history.Inspect:
		o.Outcome, o.Holders = history.Inspected, int(Number(a[1], &err))
	default:
		o.Outcome = history.Outcome(a[0])
	}
	return o, err
}

func setHolder(o *history.Op, id string) {
	o.Holder = id
	if name, rest, named := strings.Cut(id, ":"); named {
		o.SecretName = name
		o.Holder = rest
	}
}

// Seconds reads a time, and leaves it to err to tell that it is none.
func Seconds(s string, err *error) int64 {
	f, e := strconv.ParseFloat(s, 64)
	if e != nil {
		*err = e
	}
	return int64(math.Round(f * Second))
}

// Number reads a number as Seconds does a time.
func Number(s string, err *error) uint64 {
	n, e := strconv.ParseUint(s, 10, 64)
	if e != nil {
		*err = e
	}
	return n
}
