// Package lock is the replicated lock table: who holds which key until when, and who
// waits for it. It applies the entries of the log in order, and reports the outcome of
// each request. docs/internals/TABLE.md defines its rules. It is not part of the Go API.
//
// # One rule
//
// A grant, with its token and deadline, holds 1 to 16 keys. A waiter wants to hold 1 to 16
// keys, and has a position in the queue of each key that it names. Both have a limit:
//
//	A key has room for an acquire if, with it, the number of holders exceeds
//	neither its own limit nor that of any holder.
//
// A lock has limit 1, a semaphore limit n, and a reader none. An acquire gets all its
// keys at once, when each has room and nobody waits ahead of it, so readers cannot starve
// a writer. Each grant gets the next token, and its lease runs from then. It holds until
// a command ends it, even past its deadline.
//
// The one exception to queue order is on a standalone server: an acquire takes over a key
// whose holders have all expired.
//
// # Three acquires
//
// When the leader changes, waiters are detached: they leave the queues, but keep their ranks.
// Only those for several keys still hold others up (keeper.go). A client that asks again within
// GracePeriod is back at its position. The commands differ in how it is recognised:
//
//	A  one key, limit 1: by key and owner, a number that need not be unique
//	Q  any keys and limit: by its unique request number and a higher try
//	a  any keys, limit 1 (wire 3): not at all, so its waiter is removed instead
//
// A repeated Q also replaces an attached waiter or a grant. A stale one gets TimedOut.
//
// # Jobs
//
// An S is a Q with two additions. It may name a pool of up to 64 keys, and take only some of
// them. And it may have a holder ID, by which any process finds its grant or waiter: a later S
// to replace it, a U to renew it, an O to release it. With a stamp, it joins the queues as if it
// had come at that time, so a job can ask again without losing its position.
//
// # Terms
//
//	hold      one holder's share of one key
//	place     the index of a hold in a semaphore, from 0
//	position  where a waiter stands in a queue
//	rank      what queues are ordered by: when the waiter or its job came, and then its arrival number
//	keeper    a detached waiter that keeps its keys from later ones
//	limit     a client's bound on the holders of a key
//	cap       the server's bound on holds or waiters, beyond which the answer is Busy
//	done      a grant that was released with a delay, and lasts until that is over
//	pinned    a grant on which a second call with its holder ID relies, so that it is not given back
//	term      the time from one leader's first entry to the next leader's
//	profile   a client's address and secret's name, limit and try, stored once for all acquires that agree in them
//
// # No clock
//
// Time and settings come with the entries, so equal logs give equal outcomes and an
// equal Digest on every machine. The table starts nothing by itself: NextWait and
// NextExpiry tell the leader when to propose an entry. That is at once if the last one
// stopped at one of the limits on its work, such as SharersPerEntry.
//
// # Where to start reading
//
// Seven files have the rules:
//
//	acquire.go  who is granted, waits or is refused; repeated requests; caps
//	handoff.go  the rule of room, and who is next
//	release.go  release, renewal, expiry, withdrawal
//	done.go     release later
//	closing.go  disconnect
//	pool.go     pools
//	holder.go   holder IDs
//
// table.go takes an entry through them, leadership.go has the change of leader, and
// waitingperiod.go the time in which no token is issued. The comment at the top of key.go
// explains the records and their links.
package lock
