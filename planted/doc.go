// Package planted lets a bug be planted in the server on purpose, so that the
// simulator can show that it would be found. Each place that can be broken asks
// Is. In an ordinary build Is is the constant false and costs nothing: a bug can
// be planted only in a build with the tag canary, which no release has.
package planted

// Bug names one bug.
type Bug uint8

// The bugs.
const (
	None Bug = iota
	// ForgottenPromise: a promise is answered and not written.
	ForgottenPromise
	// AckBeforeSync: a vote leaves, or counts, before its own write is durable.
	AckBeforeSync
	// AckOverHole: a follower acknowledges its last slot, whatever is below it.
	AckOverHole
	// ZombieCommand: a batch of an old leader takes effect.
	ZombieCommand
	// ZombieLeaderStart: a LeaderStart of an old leader takes effect.
	ZombieLeaderStart
	// StaleClockLent: a leader that the log knows nothing of lends its clock.
	StaleClockLent
	// ExpireWithoutToken: an Expire ends whoever holds the key.
	ExpireWithoutToken
	// ExpireTooEarly: an Expire does not look at the deadline.
	ExpireTooEarly
	// KeepAfterExpiry: a keep revives a lease that has ended.
	KeepAfterExpiry
	// TakeOverInCluster: an acquire takes an expired key over in cluster mode too.
	TakeOverInCluster
	// AnswerOfOldReign: a deposed leader goes on answering from the log.
	AnswerOfOldReign
	// NeverExpires: nobody proposes an Expire.
	NeverExpires
	// SelfVoteBeforeSync: a leader counts its own vote before its own disk has it.
	SelfVoteBeforeSync
	// PromiseLostAtStart: a restarted member does not know what it has promised.
	PromiseLostAtStart
	// LowestBallotRecovered: a new leader proposes the value of the lowest ballot again.
	LowestBallotRecovered
	// NothingRecovered: a candidate takes in no promise but its own.
	NothingRecovered
	// OldBallotCounted: acknowledgements of an earlier ballot count.
	OldBallotCounted
	// StampOfLastHeartbeat: entries are stamped with an old reading of the clock.
	StampOfLastHeartbeat
	// TimeRunsTwice: a new leader adds the time since it last heard of the old one to what the old one's entries say.
	TimeRunsTwice
	// LeaseFromLastGrant: a lease that follows another runs from when that one began.
	LeaseFromLastGrant
	// TimeOutOnFreeKey: an acquire of a free key is timed out now and then.
	TimeOutOnFreeKey
	// CounterNotInSnapshot: the token counter of a snapshot is that of its last holder.
	CounterNotInSnapshot
	// LastWaiterFirst: a key is handed to the waiter that came last.
	LastWaiterFirst
	// ReleaseByAnyToken: a release does not look at the token.
	ReleaseByAnyToken
	// WaitersOutliveReign: the waiters of an old reign stay in their queues.
	WaitersOutliveReign
	// FlagsInApply: the caps are this node's own and not the log's.
	FlagsInApply
	// AppliedTwice: the first batch after a restart is applied twice.
	AppliedTwice
	// AnsweredTwice: a release is answered twice now and then.
	AnsweredTwice
	// TimeOutNotTold: who waits in vain is not told.
	TimeOutNotTold
	// OpenNotRefused: who waits for an answer when a reign ends is not told.
	OpenNotRefused
	// NotGivenBack: a grant that could not be delivered is kept until its lease is over.
	NotGivenBack
	// SeedForgotten: the seed of tokens is that of the last start before the first
	// grant, and only a start on an empty log brings one.
	SeedForgotten
	// CopyLetIn: an old copy of a store is let in once it has been started often
	// enough.
	CopyLetIn
	// CommitOverOldBallot: a follower takes for chosen what an older ballot has left in its log.
	CommitOverOldBallot
	// PromiseCutBySnapshot: a member whose log begins above what a candidate asks for promises that it has accepted nothing.
	PromiseCutBySnapshot
	// GrantAfterTimeOut: a waiter is granted the key after its wait is over.
	GrantAfterTimeOut
	// MapOrderInApply: what a command does depends on the order of a map.
	MapOrderInApply
	// LearnerVotes: a new store in an old member's place votes at once.
	LearnerVotes
	// TokensGoBack: a new reign grants the last thousand tokens again.
	TokensGoBack
	// SetInPart: a set of keys is granted without its last one.
	SetInPart
	// SetLeavesAKey: the release of a set leaves its last key taken.
	SetLeavesAKey
	// SetExpiresInPart: an Expire of a set frees its first key alone.
	SetExpiresInPart
	// SetOvertakes: a set is granted as soon as its keys are free, whoever waits before it.
	SetOvertakes
	// ReservedTaken: an acquire gets a key that is reserved for a set.
	ReservedTaken
	// SetsBlockEachOther: a waiting set stands at the front of one queue and at the end of the others.
	SetsBlockEachOther
	// SetLeavesUnseen: when a waiting set leaves its queues, nobody looks who can go on.
	SetLeavesUnseen
	// PartFreesSet: the release of one key of a set frees all of it.
	PartFreesSet
	// CertainToldOpen: what was never proposed is told as indeterminate.
	CertainToldOpen
	// OpenToldCertain: what may have been proposed is told as without effect.
	OpenToldCertain
	// IDsMixedUp: on wire 3 an answer names the request before.
	IDsMixedUp
	// SilenceIgnored: a member never hangs up on a connection that has gone silent.
	SilenceIgnored
	// NewRulesAtOnce: a leader writes its newest rules with its first entry.
	NewRulesAtOnce
	count
)

var names = [count]string{
	ForgottenPromise:      "forgotten-promise",
	AckBeforeSync:         "ack-before-sync",
	AckOverHole:           "ack-over-hole",
	ZombieCommand:         "zombie-command",
	ZombieLeaderStart:     "zombie-leader-start",
	StaleClockLent:        "stale-clock-lent",
	ExpireWithoutToken:    "expire-without-token",
	ExpireTooEarly:        "expire-too-early",
	KeepAfterExpiry:       "keep-after-expiry",
	TakeOverInCluster:     "take-over-in-cluster",
	AnswerOfOldReign:      "answer-of-old-reign",
	NeverExpires:          "never-expires",
	SelfVoteBeforeSync:    "self-vote-before-sync",
	PromiseLostAtStart:    "promise-lost-at-start",
	LowestBallotRecovered: "lowest-ballot-recovered",
	NothingRecovered:      "nothing-recovered",
	OldBallotCounted:      "old-ballot-counted",
	StampOfLastHeartbeat:  "stamp-of-last-heartbeat",
	TimeRunsTwice:         "time-runs-twice",
	LeaseFromLastGrant:    "lease-from-last-grant",
	TimeOutOnFreeKey:      "time-out-on-free-key",
	CounterNotInSnapshot:  "counter-not-in-snapshot",
	LastWaiterFirst:       "last-waiter-first",
	ReleaseByAnyToken:     "release-by-any-token",
	WaitersOutliveReign:   "waiters-outlive-reign",
	FlagsInApply:          "flags-in-apply",
	AppliedTwice:          "applied-twice",
	AnsweredTwice:         "answered-twice",
	TimeOutNotTold:        "time-out-not-told",
	OpenNotRefused:        "open-not-refused",
	NotGivenBack:          "not-given-back",
	SeedForgotten:         "seed-forgotten",
	CopyLetIn:             "copy-let-in",
	CommitOverOldBallot:   "commit-over-old-ballot",
	PromiseCutBySnapshot:  "promise-cut-by-snapshot",
	GrantAfterTimeOut:     "grant-after-time-out",
	MapOrderInApply:       "map-order-in-apply",
	LearnerVotes:          "learner-votes",
	TokensGoBack:          "tokens-go-back",
	SetInPart:             "set-in-part",
	SetLeavesAKey:         "set-leaves-a-key",
	SetExpiresInPart:      "set-expires-in-part",
	SetOvertakes:          "set-overtakes",
	ReservedTaken:         "reserved-taken",
	SetsBlockEachOther:    "sets-block-each-other",
	SetLeavesUnseen:       "set-leaves-unseen",
	PartFreesSet:          "part-frees-set",
	CertainToldOpen:       "certain-told-open",
	OpenToldCertain:       "open-told-certain",
	IDsMixedUp:            "ids-mixed-up",
	SilenceIgnored:        "silence-ignored",
	NewRulesAtOnce:        "new-rules-at-once",
}

// Names lists the bugs that can be planted.
func Names() []string { return names[1:] }
