package rawclient

import (
	"bytes"
	"cmp"
	"fmt"
	"slices"
	"strings"

	"ticketing/proto"
	"ticketing/proto/wire3"
	"ticketing/test/model/history"
)

// Version is a version of the client protocol.
type Version int

const (
	V2 Version = 2
	V3 Version = 3
)

// Reply is one frame from a server. It does not point into a read buffer.
type Reply struct {
	Op       byte // as on the wire; 0 is a keep-alive
	Token    uint64
	Owner    uint64     // wire 2
	Text     string     // wire 2: a key, an address or a reason
	HasPlace bool       // wire 2
	Place    uint16     // wire 2
	Holders  int        // wire 2: of an inspection
	ID       uint64     // wire 3
	Slot     uint8      // wire 3
	Code     wire3.Code // wire 3

	// These are for the job requests of wire 2.
	Keys            string // of a receipt, separated by spaces
	RemainingMillis uint32
	Pinned          bool
	JobObstacle     proto.Obstacle // of a refusal, if it is one that only a holder ID meets
}

// String shows all fields.
func (r Reply) String() string {
	if r.HasPlace {
		r.Text += fmt.Sprint(" ", r.Place)
	}
	return fmt.Sprintf("%c token %d owner %d %q id %d slot %d code %d", r.Op, r.Token, r.Owner, r.Text, r.ID, r.Slot, r.Code)
}

// Inspected reports whether r answers an inspect. The same opcode means "indeterminate" in wire 3, where
// replies have no text.
func (r Reply) Inspected() bool { return r.Op == proto.ReplyInspected && r.Text != "" }

// HasReceipt reports whether r is a receipt. The same opcode answers the release of a set in wire 3.
func (r Reply) HasReceipt() bool { return r.Keys != "" }

// Parse decodes the first reply in b and returns its length, 0 if it is incomplete.
func (v Version) Parse(b []byte) (r Reply, n int, err error) {
	var ok bool
	if v == V3 {
		var f wire3.Reply
		n, ok = wire3.ParseReply(b, &f)
		r = Reply{Op: f.Op, Token: f.Token, ID: f.ID, Slot: f.Slot, Code: f.Code}
	} else {
		var f proto.Reply
		var found proto.Inspection
		var receipt proto.Receipt
		n, ok = proto.ParseWatchReply(b, &f, &found, &receipt)
		r = Reply{Op: f.Op, Token: f.Token, Owner: f.Owner, Text: string(f.Text), HasPlace: f.HasPlace, Place: f.Place}
		switch {
		case f.Op == proto.ReplyInspected:
			r.Holders = int(found.Holders)
		case f.Op == proto.ReplyRefused && found.Obstacle >= proto.ObstacleSuperseded:
			r.JobObstacle = found.Obstacle
		case f.Op == proto.ReplyReceipt:
			r.Keys = string(receipt.Keys)
			r.RemainingMillis = receipt.RemainingMillis
			r.HasPlace = receipt.HasPlace
			r.Place = receipt.Place
			r.Pinned = receipt.Pinned
		}
	}
	if !ok {
		return Reply{}, 0, fmt.Errorf("malformed reply %.200q", b)
	}
	return r, n, nil
}

// Append appends the request o to b. Only wire 3 sends id. It panics if the
// version has no such request.
func (v Version) Append(b []byte, id uint64, o *history.Op) []byte {
	var keys [][]byte
	for _, key := range o.Keys() {
		keys = append(keys, []byte(key))
	}
	switch set := o.Set != nil; {
	case v == V2 && o.Kind == history.Withdraw:
		return proto.AppendWithdraw(b, o.Request, keys[0])
	case v == V2 && o.Kind == history.Inspect:
		return proto.AppendInspect(b, o.Owner, keys[0])
	case v == V2 && o.Kind == history.AskTime:
		return proto.AppendAskTime(b, o.Owner)
	case v == V2 && o.Kind == history.KeepByID:
		return proto.AppendRenewHolder(b, o.Owner, o.LeaseMillis, []byte(o.Holder), bytes.Join(keys, []byte(" ")))
	case v == V2 && o.Kind == history.FindByID:
		return proto.AppendFindHolder(b, o.Owner, []byte(o.Holder), bytes.Join(keys, []byte(" ")))
	case v == V2 && o.Request != 0:
		limit := max(cmp.Or(o.Limit, 1), 0) // history.Shared is 0 in the frame
		acquire := proto.AppendAcquireExtended
		if o.Take > 0 {
			acquire = proto.AppendAcquireJob
		} else if o.Detailed {
			acquire = proto.AppendAcquireDetailed
		}
		return acquire(b, &proto.Request{
			WaitMillis: o.WaitMillis, LeaseMillis: o.LeaseMillis, Owner: o.Request, Limit: uint16(limit), Try: o.Try, Keys: bytes.Join(keys, []byte(" ")),
			Take: uint8(o.Take), HolderID: []byte(o.Holder), Stamp: o.Stamp,
		})
	case v == V2 && o.DelayMillis != 0:
		return proto.AppendReleaseLater(b, o.Token, o.DelayMillis, keys[0])
	case v == V2 && o.LeaseMillis != 0:
		return proto.AppendRenew(b, o.Token, o.LeaseMillis, keys[0])
	case v == V2 && o.Kind == history.Acquire:
		return proto.AppendAcquire(b, o.Wait, o.Lease, o.Owner, []byte(o.Key))
	case v == V2 && o.Kind == history.Release:
		return proto.AppendRelease(b, o.Token, []byte(o.Key))
	case v == V2 && o.Kind == history.Keep:
		return proto.AppendKeep(b, o.Token, o.Lease, []byte(o.Key))
	case o.Kind == history.Acquire && set:
		return wire3.AppendAcquireSet(b, id, uint8(o.Wait), uint8(o.Lease), keys)
	case o.Kind == history.Acquire:
		return wire3.AppendAcquire(b, id, uint8(o.Wait), uint8(o.Lease), keys[0])
	case o.Kind == history.Release && set:
		return wire3.AppendReleaseSet(b, id, o.Token, keys)
	case o.Kind == history.Release:
		return wire3.AppendRelease(b, id, o.Token, keys[0])
	}
	panic(fmt.Sprintf("BUG: protocol version %d has no request %q", v, o.Kind))
}

// Answers reports whether r can be the reply to the request o, sent with id.
func (v Version) Answers(r Reply, id uint64, o *history.Op) bool {
	if v == V3 {
		f := wire3.Reply{Op: r.Op, Code: r.Code}
		return r.ID == id && f.Answers(wire3.Op(v.Append(nil, id, o)[0])) // a frame starts with its opcode
	}
	if o.Kind == history.AskTime || r.Op == proto.ReplyTime {
		return o.Kind == history.AskTime && r.Op == proto.ReplyTime && o.Owner == r.Owner
	}
	if o.Take > 0 || o.ByID() {
		return answersJob(r, o)
	}
	if r.HasReceipt() {
		return false
	}
	if r.Op == proto.ReplyRefused { // its key is the one that was in the way
		return o.Detailed && o.Request == r.Owner && slices.Contains(o.Keys(), r.Text)
	}
	if r.Text != o.Keys()[0] || o.Set != nil && o.Request == 0 {
		return false
	}
	switch r.Op {
	case proto.ReplyAcquired, proto.ReplyTimedOut, proto.ReplyBusy:
		return o.Kind == history.Acquire && cmp.Or(o.Request, o.Owner) == r.Owner
	case proto.ReplyWithdrawn:
		return o.Kind == history.Withdraw && o.Request == r.Owner
	case proto.ReplyInspected:
		return o.Kind == history.Inspect && o.Owner == r.Owner
	case proto.ReplyReleased:
		return o.Kind == history.Release && o.Token == r.Token
	case proto.ReplyKept:
		return o.Kind == history.Keep && o.Token == r.Token
	case proto.ReplyWatched: // a history has no watches, although their answers have a key and a token
		return false
	}
	return o.Kind != history.Acquire && o.Kind != history.Inspect && o.Token == r.Token
}

// answersJob is Answers for an S, U or O.
func answersJob(r Reply, o *history.Op) bool {
	if r.Owner != cmp.Or(o.Request, o.Owner) {
		return false
	}
	switch r.Op {
	case proto.ReplyReceipt: // the history's checks judge its keys
		return true
	case proto.ReplyRefused:
		fitsKind := r.JobObstacle != proto.ObstacleNothingHeld
		if o.ByID() {
			fitsKind = r.JobObstacle == proto.ObstacleNothingHeld || r.JobObstacle == proto.ObstacleHolderConflict
		}
		return fitsKind && slices.Contains(o.Keys(), r.Text)
	case proto.ReplyTimedOut:
		return o.Kind == history.Acquire && r.Text == o.Keys()[0]
	case proto.ReplyBusy:
		return o.Kind != history.FindByID && r.Text == o.Keys()[0]
	}
	return false
}

// Record puts what r says into the request o, which it answers.
func (r Reply) Record(o *history.Op) {
	o.Outcome = r.Outcome()
	if o.Outcome == history.Granted {
		o.Token = r.Token
	}
	if o.Outcome == history.ToldTime {
		o.Stamp = r.Token
	}
	o.Holders = r.Holders
	if r.HasPlace {
		o.Place = new(int(r.Place))
	}
	if r.HasReceipt() {
		o.Outcome = history.ReceiptOutcome(o.Kind)
		o.Got = strings.Split(r.Keys, " ")
		o.RemainingMillis = r.RemainingMillis
		o.Pinned = r.Pinned
	}
}

// Outcome is what a history records for a reply that answers a request. It takes a receipt for the answer to an acquire.
func (r Reply) Outcome() history.Outcome {
	switch {
	case r.HasReceipt():
		return history.Granted
	case r.JobObstacle == proto.ObstacleSuperseded:
		return history.Superseded
	case r.JobObstacle == proto.ObstacleHolderConflict:
		return history.Conflict
	case r.JobObstacle == proto.ObstacleNothingHeld:
		return history.NotHeld
	case r.Op == proto.ReplyRefused:
		return history.TimedOut
	case r.Inspected():
		return history.Inspected
	case r.Op == wire3.ReplyAcquiredSet:
		return history.Granted
	case r.Op == wire3.ReplyReleasedSet:
		return history.Released
	case r.Op == wire3.ReplyIndeterminate:
		return history.Unknown
	case r.Op != wire3.ReplyError:
		return history.Outcome(rune(r.Op))
	case r.Code == wire3.GroupMismatch:
		return history.Mismatched
	}
	return history.Moved // rejected without effect
}
