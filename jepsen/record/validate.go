package record

import (
	"cmp"
	"errors"
	"fmt"
	"math"
	"slices"
	"time"

	"ticketing/test/model/history"
)

const (
	// maxTime catches times that count from 1970 instead of from the run's start.
	maxTime     = int64(365 * 24 * time.Hour)
	maxNodes    = 99
	maxAccounts = 10_000
)

// outcomes are the answers that each kind of request can get.
var outcomes = map[history.Kind][]history.Outcome{
	history.Acquire:  {history.Granted, history.TimedOut, history.Busy, history.Superseded, history.Conflict, history.Moved, history.Unknown},
	history.Release:  {history.Released, history.NotHeld, history.Mismatched, history.Moved, history.Unknown},
	history.Keep:     {history.Kept, history.NotHeld, history.Moved, history.Unknown},
	history.Withdraw: {history.Withdrawn, history.Moved, history.Unknown},
	history.Inspect:  {history.Inspected, history.Moved, history.Unknown},
	history.KeepByID: {history.Kept, history.NotHeld, history.Conflict, history.Busy, history.Moved, history.Unknown},
	history.FindByID: {history.Found, history.NotHeld, history.Conflict, history.Moved, history.Unknown},
	history.AskTime:  {history.ToldTime, history.Moved, history.Unknown},
	history.Gone:     {history.Unknown},
}

func (o *Op) validate() error {
	switch allowed := outcomes[o.Kind]; {
	case allowed == nil:
		return fmt.Errorf(`"kind" is %q: must be acquire, release, keep, withdraw, inspect, keep-by-id, find-by-id, ask-time or gone`, o.Kind)
	case !slices.Contains(allowed, o.Outcome):
		return fmt.Errorf(`"outcome" is %q: for %s it must be one of %q`, o.Outcome, o.Kind, allowed)
	case min(o.Client, o.Conn, o.Node) < 0 || o.Early < 0:
		return errors.New(`"client", "conn", "node" and "early" must not be negative`)
	case o.RelayedTo < 0:
		return errors.New(`"relayed_to" must not be negative`)
	case o.Wire != 0 && o.Wire != 2 && o.Wire != 3:
		return errors.New(`"wire" must be 2 or 3`)
	case o.Kind == history.Gone:
		return validSpan("call", o.Call, "return", o.Return)
	}
	return cmp.Or(validSpan("call", o.Call, "return", o.Return), o.validKeys(), o.validArguments(), o.validExtension(), o.validJob())
}

func (o *Op) validKeys() error {
	if o.Kind == history.AskTime {
		if o.Key != "" || o.Set != nil {
			return errors.New(`"key" and "set" are not allowed for ask-time`)
		}
		return nil
	}
	if (o.Key == "") == (o.Set == nil) {
		return errors.New(`exactly one of "key" and "set" is required`)
	}
	if o.Set != nil && (len(o.Set) < 2 || !isKeyList(o.Set)) {
		return errors.New(`"set" must be two or more different keys in byte order`)
	}
	return nil
}

// isKeyList reports whether keys are one or more different keys in byte order.
func isKeyList(keys []string) bool {
	return len(keys) > 0 && keys[0] != "" && slices.IsSorted(keys) && len(slices.Compact(slices.Clone(keys))) == len(keys)
}

func (o *Op) validArguments() error {
	switch acquire := o.Kind == history.Acquire; {
	case (o.LeaseTime() != 0) != (acquire || o.Kind == history.Keep || o.Kind == history.KeepByID):
		return errors.New(`"lease" is required for acquire and keep, also by ID, and not allowed otherwise`)
	case (o.Token != 0) != (o.Outcome == history.Granted || o.needsReceipt() || o.Kind == history.Release || o.Kind == history.Keep):
		return errors.New(`"token" is required for a grant, a receipt, a release and a keep, and not allowed otherwise`)
	case o.WaitTime() != 0 && !acquire:
		return errors.New(`"wait" is only allowed for acquire`)
	}
	return nil
}

// validExtension checks the fields of the extended requests.
func (o *Op) validExtension() error {
	switch acquire := o.Kind == history.Acquire; {
	case o.Wait != 0 && o.WaitMillis != 0 || o.Lease != 0 && o.LeaseMillis != 0:
		return errors.New(`"wait_ms" and "lease_ms" replace "wait" and "lease"`)
	case !acquire && (o.Request != 0) != (o.Kind == history.Withdraw):
		return errors.New(`"request" is required for withdraw, and not allowed for release, keep and inspect`)
	case (o.Try != 0 || o.Limit != 0) && (!acquire || o.Request == 0):
		return errors.New(`"try" and "limit" are only allowed for an acquire with "request"`)
	case o.Detailed && (!acquire || o.Request == 0):
		return errors.New(`"detailed" is only allowed for an acquire with "request"`)
	case o.DelayMillis != 0 && o.Kind != history.Release:
		return errors.New(`"delay_ms" is only allowed for release`)
	case o.Limit < history.Shared || o.Limit > math.MaxUint16:
		return errors.New(`"limit" must be from 1 to 65535, or -1 for a shared lock`)
	case o.Place != nil && (o.Outcome != history.Granted && !o.needsReceipt() || *o.Place < 0):
		return errors.New(`"place" is only allowed for a grant or a receipt, and must not be negative`)
	case o.Holders < 0 || o.Holders > 0 && o.Outcome != history.Inspected:
		return errors.New(`"holders" is only allowed for an answered inspect, and must not be negative`)
	case o.Kind == history.Inspect && o.Set != nil:
		return errors.New(`"set" is not allowed for inspect`)
	}
	return nil
}

// needsReceipt reports whether o is a job request that has got or found a grant.
func (o *Op) needsReceipt() bool {
	return (o.Take > 0 || o.ByID()) && o.Outcome == history.ReceiptOutcome(o.Kind)
}

// validJob checks the fields of the job requests.
func (o *Op) validJob() error {
	switch {
	case o.Take != 0 && (o.Kind != history.Acquire || o.Request == 0):
		return errors.New(`"take" is only allowed for an acquire with "request"`)
	case o.Take < 0 || o.Take > len(o.Keys()):
		return errors.New(`"take" must be from 1 to the number of keys`)
	case o.Take > 0 && o.Take < len(o.Keys()) && !o.Exclusive():
		return errors.New(`"limit" must be 1 for a pool`)
	case o.Take == 0 && (o.Holder != "") != o.ByID():
		return errors.New(`"holder" is required for keep-by-id and find-by-id, and otherwise only allowed with "take"`)
	case o.Take == 0 && (o.Stamp != 0) != (o.Outcome == history.ToldTime):
		return errors.New(`"stamp" is required for an answered ask-time, and otherwise only allowed with "take"`)
	case o.SecretName != "" && o.Holder == "":
		return errors.New(`"secret_name" is only allowed with "holder"`)
	case (o.Outcome == history.Superseded || o.Outcome == history.Conflict) && o.Holder == "":
		return fmt.Errorf(`"outcome" is %q, which requires "holder"`, o.Outcome)
	case o.needsReceipt() && !isKeyList(o.Got):
		return errors.New(`"got" is required for a receipt, and must be different keys in byte order`)
	case !o.needsReceipt() && (o.Got != nil || o.RemainingMillis != 0 || o.Pinned):
		return errors.New(`"got", "remaining_ms" and "pinned" are only allowed for a receipt`)
	}
	return nil
}

func validTime(name string, t int64) error {
	if t < 0 || t > maxTime {
		return fmt.Errorf("%q is %d: must be nanoseconds since the start of the run, at most a year", name, t)
	}
	return nil
}

func validSpan(first string, from int64, last string, until int64) error {
	if until < from {
		return fmt.Errorf("%q is before %q", last, first)
	}
	return cmp.Or(validTime(first, from), validTime(last, until))
}

func validNodes(most int, nodes ...int) error {
	for _, n := range nodes {
		if n < 1 || n > most {
			return fmt.Errorf("node %d is not between 1 and %d", n, most)
		}
	}
	return nil
}

func (f *Fact) validate() error {
	if f.Kind != FactRead && f.Kind != FactWritten && f.Kind != FactRefused {
		return fmt.Errorf(`"kind" is %q: must be read, written or refused`, f.Kind)
	}
	return validTime("at", f.At)
}

func (l *LogLine) validate() error { return validNodes(maxNodes, l.Node) }

func (r *Run) validate() error {
	if r.Nodes < 0 || r.Nodes > maxNodes {
		return fmt.Errorf(`"nodes" must be from 0 to %d`, maxNodes)
	}
	if r.HighestNode < 0 || r.HighestNode > maxNodes {
		return fmt.Errorf(`"highest_node" must be from 0 to %d`, maxNodes)
	}
	if r.Accounts < 0 || r.Accounts > maxAccounts {
		return fmt.Errorf(`"accounts" must be from 0 to %d`, maxAccounts)
	}
	if _, err := time.Parse(time.RFC3339, r.Started); err != nil && r.Started != "" {
		return errors.New(`"started" must be an RFC 3339 time`)
	}
	for i := range r.Events {
		if err := r.validEvent(i); err != nil {
			return fmt.Errorf("event %d: %w", i+1, err)
		}
	}
	for i, d := range r.Digests {
		if err := validNodes(r.Highest(), d.Node); err != nil {
			return fmt.Errorf("digest %d: %w", i+1, err)
		}
	}
	for _, v := range r.Verdicts {
		if !slices.Contains(results[:], v.Result) {
			return fmt.Errorf(`"result" is %q: must be one of %q`, v.Result, results)
		}
	}
	return cmp.Or(validTime("end", r.End), validTime("max_lease_in_memory", r.MaxLease),
		validTime("waiting_period", r.WaitingPeriod), validTime("clock_skew", r.ClockSkew))
}

func (r *Run) validEvent(i int) error {
	e := &r.Events[i]
	touches := func(other Event) bool {
		return other.Kind == CalmKind && other.From <= e.Until && e.From <= other.Until
	}
	switch {
	case e.Kind == "":
		return errors.New(`"kind" is empty`)
	case e.Kind == CalmKind && slices.ContainsFunc(r.Events[:i], touches):
		return errors.New("calm phases must not overlap or touch")
	case slices.Contains([]string{LeaderKind, StartKind, ExitKind, MisjudgedKind, WaitKind, VoteKind}, e.Kind) && len(e.Nodes) != 1:
		return fmt.Errorf(`"nodes" must name one node for %s`, e.Kind)
	}
	return cmp.Or(validSpan("from", e.From, "until", e.Until), validNodes(r.Highest(), slices.Concat(e.Nodes, e.Silenced)...))
}
