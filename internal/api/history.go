package api

import "time"

// EndedLock is a record in the history of notable locks. Its times are zero if no leader has
// given its wall clock for them.
type EndedLock struct {
	// ID is the record's number, which is the same on all members.
	ID        uint64    `json:"id,string"`
	Key       string    `json:"key"`
	Token     uint64    `json:"token,string"`
	Owner     uint64    `json:"owner,string"`
	Reason    string    `json:"reason"`
	GrantedAt time.Time `json:"granted_at,omitzero"`
	EndedAt   time.Time `json:"ended_at,omitzero"`
	// HeldS leaves out any time without a leader.
	HeldS float64 `json:"held_s"`
	// Waiters is the length of the queue at the end, WaitedS how long its first had waited.
	Waiters int     `json:"waiters"`
	WaitedS float64 `json:"waited_s"`
	// InTheWay means that somebody went without the key because of this lock.
	InTheWay bool `json:"in_the_way"`
	// HasHolderID is as in a Lock. A holder that was done had no ID any more.
	HasHolderID bool `json:"has_holder_id,omitzero"`
	Client
}

// Refusal is a record of a client that went without a key, Count times in a row.
type Refusal struct {
	ID      uint64    `json:"id,string"` // see EndedLock
	Key     string    `json:"key"`
	Reason  string    `json:"reason"`
	Count   uint64    `json:"count"`
	AskedAt time.Time `json:"asked_at,omitzero"` // the first time
	EndedAt time.Time `json:"ended_at,omitzero"` // the last time
	WaitedS float64   `json:"waited_s"`          // the longest wait
	// These are as in a Waiter.
	Take        int  `json:"take,omitzero"`
	HasHolderID bool `json:"has_holder_id,omitzero"`
	Client
	// Obstacle is that of the last time. It is zero if the key itself was to be had.
	Obstacle Obstacle `json:"obstacle,omitzero"`
}

// The kinds of Obstacle.
const (
	ObstacleHolder        = "holder"      // the oldest of them
	ObstacleDone          = "done holder" // it had released with a delay
	ObstacleWaiter        = "waiter"      // the key had room, but this one had asked earlier
	ObstacleOtherKey      = "other key"   // of the same set or pool
	ObstacleWaitingPeriod = "waiting period"
)

// Obstacle is what was in the way of an acquire. Only a holder, done or not, and a waiter come with
// a Client, Since and the number of Holders, and only a holder with a Token.
type Obstacle struct {
	Kind string `json:"kind"`
	// Key is the other key, if the caller may read it.
	Key     string    `json:"key,omitzero"`
	Holders int       `json:"holders,omitzero"`
	Token   uint64    `json:"token,string,omitzero"`
	Since   time.Time `json:"since,omitzero"` // the holder's grant, or the beginning of the waiter's wait
	Client
}

// Holding is a lock that has not ended.
type Holding struct {
	Lock
	GrantedAt time.Time `json:"granted_at,omitzero"`
}

// Story is all that the history knows about some keys in some period. Each list has its own
// limit, so that many holds do not hide a refusal.
type Story struct {
	Holders  []Holding   `json:"holders"` // oldest first, and only if one key was asked for
	Holds    []EndedLock `json:"holds"`   // newest first, like the refusals
	Refusals []Refusal   `json:"refusals"`
	// These say that the limit has cut a list short.
	MoreHolders  bool `json:"more_holders"`
	MoreHolds    bool `json:"more_holds"`
	MoreRefusals bool `json:"more_refusals"`

	CompleteSince Reach `json:"complete_since"`
}

// Reach says for each kind of record from when on none has been dropped. A time is zero if the
// active rules keep no such records.
type Reach struct {
	Refusals      time.Time `json:"refusals,omitzero"`
	HoldsInTheWay time.Time `json:"holds_in_the_way,omitzero"`
	Holds         time.Time `json:"holds,omitzero"`
}
