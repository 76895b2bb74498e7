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
	// Moved: the request never holds or ends a key. An acquire may have waited.
	Moved Outcome = "M"
	// Mismatched: the release named other keys than those that its token holds,
	// and has no effect. On the wire that is an error with a code of its own.
	Mismatched Outcome = "mismatch"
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
	// Early is how many nanoseconds too soon a wait may end, as in wire 3.
	Early   int64   `json:"early,omitempty"`
	Call    int64   `json:"call"`
	Return  int64   `json:"return"`
	Outcome Outcome `json:"outcome,omitempty"`

	sequel *sequel // set by link
}

func (o *Op) wait() int64  { return int64(o.Wait)*second + int64(o.WaitMillis)*millisecond }
func (o *Op) lease() int64 { return int64(o.Lease)*second + int64(o.LeaseMillis)*millisecond }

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
func (o *Op) name() string { return strings.Join(o.Keys(), " ") }

// String is the request and its answer in one line.
func (o *Op) String() string {
	s := fmt.Sprintf("[%.6fs, %.6fs] client %d %s %q", float64(o.Call)/1e9, float64(o.Return)/1e9, o.Client, o.Kind, o.name())
	switch o.Kind {
	case Acquire:
		if o.Request != 0 {
			s += fmt.Sprintf(" request %d try %d limit %d", o.Request, o.Try, o.limit())
		} else {
			s += fmt.Sprintf(" owner %d", o.Owner)
		}
		s += fmt.Sprintf(" wait %gs lease %gs", float64(o.wait())/second, float64(o.lease())/second)
	case Withdraw:
		s += fmt.Sprintf(" request %d", o.Request)
	case Release:
		s += fmt.Sprintf(" token %d", o.Token)
		if o.releasesLater() {
			s += fmt.Sprintf(" after %gs", float64(o.delay())/second)
		}
	case Keep:
		s += fmt.Sprintf(" token %d lease %gs", o.Token, float64(o.lease())/second)
	}
	switch o.Outcome {
	case Unknown:
		return s + ": no answer"
	case Inspected:
		return s + fmt.Sprintf(": I holders %d", o.Holders)
	case Granted:
		if o.Place != nil {
			return s + fmt.Sprintf(": A token %d place %d", o.Token, *o.Place)
		}
		return s + fmt.Sprintf(": A token %d", o.Token)
	}
	return s + ": " + string(o.Outcome)
}

// known reports whether o was answered with what the log decided.
func (o *Op) known() bool { return o.Outcome != Unknown && o.Outcome != Moved && o.Kind != Gone }

// mayHaveActed reports whether o took effect for all that the client knows, and
// was not answered.
func (o *Op) mayHaveActed() bool { return o.Outcome == Unknown && o.Kind != Gone }

// In nanoseconds.
const (
	second      = 1_000_000_000
	millisecond = second / 1000
)
