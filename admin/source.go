package admin

import (
	"context"
	"io"
	"time"
)

// Source is where the answers come from. Its functions may be called by any
// number of goroutines, and return soon after ctx ends.
type Source struct {
	// Ready returns nil if requests for locks are answered, else why not.
	Ready func(ctx context.Context) error
	// Metrics writes the Prometheus text.
	Metrics func(ctx context.Context, w io.Writer)
	Status  func(ctx context.Context) (Status, error)
	// Locks lists held keys, those with the oldest grants first.
	Locks func(ctx context.Context, q Query) ([]Lock, error)
	// Waiters lists who waits for a key, the next to be granted first, at most
	// limit of them. A key that nobody holds has none.
	Waiters func(ctx context.Context, key string, limit int) ([]Waiter, error)
	// Release releases a key in its holder's place, through the log, and returns
	// when that has taken effect. Its errors are those of Replace.
	Release func(ctx context.Context, r Release) error
	// Replace puts a store (by its id) in a member's place, through the log,
	// and returns when that is chosen. Its error is an *ElsewhereError, a
	// *RefusedError, or says that the outcome is not known. Nil for a server on
	// its own.
	Replace func(ctx context.Context, r Replacement) error
	// Upgrade activates the newest rules, and returns when that has taken effect.
	// Its errors are those of Replace.
	Upgrade func(ctx context.Context) error
}

// Replacement says which store is to take a member's place.
type Replacement struct {
	Node  int
	Store string
	Force bool // even if it looks like a typo
}

// Rules says which version of the log's rules is in use.
type Rules struct {
	Active uint32 `json:"active"`
	Newest uint32 `json:"newest"` // that this program knows
	// WaitingFor is what holds up the switch to Newest; empty if that is active.
	WaitingFor string `json:"waiting_for"`
}

// Status is what a server says of itself.
type Status struct {
	Version string `json:"version"`
	Mode    string `json:"mode"` // single or cluster
	Cluster string `json:"cluster"`
	Node    int    `json:"node"`
	// Role is single, leader, follower, candidate or learner.
	Role string `json:"role"`
	// Leader is the address at which clients reach whoever leads, LeaderHTTP
	// that of its HTTP side. Empty: not known, or it has none.
	Leader     string `json:"leader"`
	LeaderHTTP string `json:"leader_http"`
	// Ready is what /readyz says, NotReady why not.
	Ready    bool   `json:"ready"`
	NotReady string `json:"not_ready"`
	Ballot   string `json:"ballot"`
	// Commit and Applied are slots of the log.
	Commit  uint64 `json:"commit"`
	Applied uint64 `json:"applied"`
	// Digests of the lock table after the last multiples of 1,024 slots,
	// oldest first. Equal logs give equal digests.
	Digests  []Digest `json:"digests"`
	LogTimeS float64  `json:"log_time_s"`
	Keys     int      `json:"keys"`
	// Reserved keys are held by nobody, and kept for a set that waits for another.
	Reserved int `json:"reserved"`
	Waiters  int `json:"waiters"`
	Conns    int `json:"conns"`
	// LastToken rises by one with each grant, WaitsTotal with each acquire that
	// begins to wait: all of the log's, as this node has applied it.
	LastToken  uint64  `json:"last_token,string"`
	WaitsTotal uint64  `json:"waits_total"`
	UptimeS    float64 `json:"uptime_s"`
	// Durable says whether what is acknowledged survives the process.
	Durable bool `json:"durable"`
	// Fingerprint is what clients on wire 3 are to know this server, or its cluster,
	// by: 64 hexadecimal digits.
	Fingerprint string `json:"fingerprint"`
	// Members are the nodes, this one included, as this one knows them.
	Members []Member `json:"members"`
	Rules   Rules    `json:"rules"`
}

// Member is one node as another knows it.
type Member struct {
	Node   int    `json:"node"`
	Client string `json:"client"` // where clients connect
	HTTP   string `json:"http"`   // empty: nowhere
	// Role is what Status.Role may be. Empty: not known here, which only a
	// leader is sure of others' to know.
	Role string `json:"role"`
	// Up: it has answered this node lately. This node itself is up if it is ready.
	Up bool `json:"up"`
	// Lag is how many chosen log entries it lacks. Nil: not known here.
	Lag *uint64 `json:"lag"`
}

// Digest is the hash of the lock table after the entry at Index.
type Digest struct {
	Index uint64 `json:"index"`
	Hash  string `json:"hash"` // 16 hexadecimal digits
}

// Lock is one held key. Token and Owner are text, since they need all 64 bits.
type Lock struct {
	Key   string  `json:"key"`
	Token uint64  `json:"token,string"`
	Owner uint64  `json:"owner,string"`
	HeldS float64 `json:"held_s"`
	// RemainingS is 0 for a lease that is over and not cleared away.
	RemainingS float64 `json:"remaining_s"`
	Waiters    int     `json:"waiters"`
	// Keys are held under this token: 1, or as many as the set has.
	Keys int `json:"keys"`
}

// Waiter is one acquire that waits.
type Waiter struct {
	Owner uint64 `json:"owner,string"`
	// RemainingS is how long it will go on waiting. Nil: without limit.
	RemainingS *float64 `json:"remaining_s"`
}

// Query says which held keys are wanted.
type Query struct {
	Prefix   string
	Contains string
	HeldFor  time.Duration // at least
	Waited   bool          // only those that somebody waits for
	Limit    int           // at most
	// AfterToken and AfterKey are the last lock of the previous page, if any.
	AfterToken uint64
	AfterKey   string
}

// Release says which key is to be released.
type Release struct {
	Key   string
	Token uint64 // only if it is held under this one; 0: under any
	By    string // who asks, for the log
}
