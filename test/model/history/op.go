package history

import (
	"fmt"
	"math"
	"strings"
)

// Kind says what an Op asks for.
type Kind string

const (
	// Acquire has Owner, Wait and Lease; its Token is that of an A.
	Acquire Kind = "acquire"
	// Release and Keep have the Token that they name; Keep has Lease.
	Release Kind = "release"
	Keep    Kind = "keep"
	// Withdraw has Request, and one of its keys.
	Withdraw Kind = "withdraw"
	// Inspect has one Key, and Owner as its request number. Its answer has Holders.
	Inspect Kind = "inspect"
	// KeepByID is a U, and has Lease. FindByID is an O, the first step of a release by holder ID. Both have
	// Holder, and Owner as their request number. Their Token is that of their receipt.
	KeepByID Kind = "keep-by-id"
	FindByID Kind = "find-by-id"
	// AskTime has no key, and Owner as its request number. Its answer has Stamp.
	AskTime Kind = "ask-time"
	// Gone is the end of a connection, as early as the server can have
	// noticed it: Conn and Call. It matters only with Rules.ReleaseOnDisconnect.
	Gone Kind = "gone"
)

// Outcome is the answer of the server: its opcode on the wire.
type Outcome string

const (
	// Unknown: the client gave up, at Return, without knowing. That includes
	// no_leader, not_active and the end of the connection.
	Unknown   Outcome = ""
	Granted   Outcome = "A"
	TimedOut  Outcome = "T"
	Busy      Outcome = "B"
	Released  Outcome = "R"
	NotHeld   Outcome = "N"
	Kept      Outcome = "K"
	Withdrawn Outcome = "W"
	Inspected Outcome = "I"
	ToldTime  Outcome = "C"
	// Moved: the request never holds or ends a key. An acquire may have waited.
	Moved Outcome = "M"
	// Mismatched: the release named other keys than those that its token holds,
	// and has no effect. On the wire that is an error with a code of its own.
	Mismatched Outcome = "mismatch"

	// A receipt is recorded as Granted for an acquire, as Kept for a KeepByID, and as Found for a FindByID.
	Found Outcome = "found"
	// Superseded and Conflict are the refusals that only a holder ID meets. "Nothing held" is recorded as NotHeld.
	Superseded Outcome = "superseded"
	Conflict   Outcome = "conflict"
)

// Shared is the Limit of a reader: 0 in the frame.
const Shared = -1

// Op is one request of a client and what became of it. Call and Return are
// nanoseconds of one clock, that of the whole history, read before the first
// byte was sent and after the last byte of the answer was there.
type Op struct {
	Client int    `json:"client"`
	Conn   int    `json:"conn"` // no two connections of a history share one
	Kind   Kind   `json:"kind"`
	Key    string `json:"key,omitempty"`
	// Set, instead of Key, is several keys at once, in their order.
	Set   []string `json:"set,omitempty"`
	Owner uint64   `json:"owner,omitempty,string"`
	Token uint64   `json:"token,omitempty,string"`
	Wait  uint16   `json:"wait,omitempty"`  // seconds
	Lease uint16   `json:"lease,omitempty"` // seconds
	// WaitMillis and LeaseMillis take the place of Wait and Lease in a Q or P.
	WaitMillis  uint32 `json:"wait_ms,omitempty"`
	LeaseMillis uint32 `json:"lease_ms,omitempty"`
	// DelayMillis, if not 0, makes a Release a D.
	DelayMillis uint32 `json:"delay_ms,omitempty"`
	// Detailed makes a Q an X. Its H is recorded as TimedOut.
	Detailed bool `json:"detailed,omitempty"`
	// Request is the number of a Q or W, and not 0. Each try is an Op of its own.
	Request uint64 `json:"request,omitempty,string"`
	Try     uint16 `json:"try,omitempty"`
	Limit   int    `json:"limit,omitempty"`   // 0 stands for 1
	Place   *int   `json:"place,omitempty"`   // in the answer, if it has one
	Holders int    `json:"holders,omitempty"` // in the answer to an inspect
	// Take, if not 0, makes a Q an S. If it is less than the number of keys, they are a pool.
	Take int `json:"take,omitempty"`
	// Stamp is log time: that of an S, if it has one, or the answer to AskTime.
	Stamp uint64 `json:"stamp,omitempty,string"`
	// Holder is the holder ID of an S, U or O. SecretName matters only beside it, and only if the clients have several.
	Holder     string `json:"holder,omitempty"`
	SecretName string `json:"secret_name,omitempty"`
	// Got, RemainingMillis and Pinned are the receipt in the answer, if it has one. Got has all keys of the grant.
	Got             []string `json:"got,omitempty"`
	RemainingMillis uint32   `json:"remaining_ms,omitempty"`
	Pinned          bool     `json:"pinned,omitempty"`
	// Early is how many nanoseconds too soon a wait may end, as in wire 3.
	Early   int64   `json:"early,omitempty"`
	Call    int64   `json:"call"`
	Return  int64   `json:"return"`
	Outcome Outcome `json:"outcome,omitempty"`

	// These are set by link.
	sequel   *sequel
	named    []string // the keys in the request, if Key and Set have been changed to others
	baseless bool     // its answer blames another call with its holder ID, and there is none
}

func (o *Op) wait() int64 { return int64(o.Wait)*second + int64(o.WaitMillis)*millisecond }

// lease is the one that o asks for, or the longer one that its receipt tells of.
func (o *Op) lease() int64 {
	return int64(o.Lease)*second + int64(max(o.LeaseMillis, o.RemainingMillis))*millisecond
}

func (o *Op) limit() int {
	if o.Limit == Shared {
		return math.MaxUint16
	}
	return max(1, o.Limit)
}

// Keys are the keys that o is about, one or those of its set.
func (o *Op) Keys() []string {
	if o.Set != nil {
		return o.Set
	}
	return []string{o.Key}
}

// About is o about other keys: one, or a set of them in the order of their bytes.
func (o Op) About(keys []string) Op {
	o.Key, o.Set = keys[0], nil
	if len(keys) > 1 {
		o.Key, o.Set = "", keys
	}
	return o
}

// name is the key that o is about, or the keys of its set.
func (o *Op) name() string { return joinKeys(o.Keys()) }

func joinKeys(keys []string) string { return strings.Join(keys, " ") }

// String is the request and its answer in one line.
func (o *Op) String() string {
	s := fmt.Sprintf("[%.6fs, %.6fs] client %d %s %q", float64(o.Call)/1e9, float64(o.Return)/1e9, o.Client, o.Kind, joinKeys(o.namedKeys()))
	lease := float64(o.Lease) + float64(o.LeaseMillis)/1000
	switch o.Kind {
	case Acquire:
		if o.Request != 0 {
			s += fmt.Sprintf(" request %d try %d limit %d", o.Request, o.Try, o.limit())
		} else {
			s += fmt.Sprintf(" owner %d", o.Owner)
		}
		s += fmt.Sprintf(" wait %gs lease %gs", float64(o.wait())/second, lease)
		if o.Take > 0 {
			s += fmt.Sprintf(" take %d", o.Take)
		}
		if o.Stamp != 0 {
			s += fmt.Sprintf(" stamp %d", o.Stamp)
		}
	case Withdraw:
		s += fmt.Sprintf(" request %d", o.Request)
	case Release:
		s += fmt.Sprintf(" token %d", o.Token)
		if o.releasesLater() {
			s += fmt.Sprintf(" after %gs", float64(o.delay())/second)
		}
	case Keep:
		s += fmt.Sprintf(" token %d lease %gs", o.Token, lease)
	case KeepByID:
		s += fmt.Sprintf(" lease %gs", lease)
	}
	if o.Holder != "" {
		s += fmt.Sprintf(" holder %q", o.Holder)
	}
	if o.SecretName != "" {
		s += fmt.Sprintf(" of %q", o.SecretName)
	}
	return s + ": " + o.answer()
}

func (o *Op) answer() string {
	s := string(o.Outcome)
	switch {
	case o.Outcome == Unknown:
		return "no answer"
	case o.Outcome == ToldTime:
		return fmt.Sprintf("C time %d", o.Stamp)
	case o.Outcome == Inspected:
		return fmt.Sprintf("I holders %d", o.Holders)
	case o.Outcome == Granted || o.hasReceipt():
		s += fmt.Sprintf(" token %d", o.Token)
	}
	if o.Place != nil {
		s += fmt.Sprintf(" place %d", *o.Place)
	}
	if o.hasReceipt() {
		s += fmt.Sprintf(" keys %q for %gs", joinKeys(o.Got), float64(o.RemainingMillis)/1000)
	}
	if o.Pinned {
		s += " pinned"
	}
	return s
}

// known reports whether o was answered with what the log decided.
func (o *Op) known() bool { return o.Outcome != Unknown && o.Outcome != Moved && o.Kind != Gone }

// mayHaveActed reports whether o took effect for all that the client knows, and
// was not answered.
func (o *Op) mayHaveActed() bool { return o.Outcome == Unknown && o.Kind != Gone }

// mayKeepKeys reports whether o may have been left as a detached waiter for several keys, which under
// rules 6 keeps later acquires from them.
func (o *Op) mayKeepKeys() bool {
	return o.Kind == Acquire && o.Request != 0 && o.Set != nil && o.wait() > 0 && !o.known() && !o.hasReceipt()
}

// In nanoseconds.
const (
	second      = 1_000_000_000
	millisecond = second / 1000
)
