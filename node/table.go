package node

import (
	"ticketing/consensus"
	"ticketing/lock"
)

// TableReader is the part of lock.Table that shows locks without changing them.
type TableReader interface {
	List(f func(*lock.LockInfo) bool)
	Step(s *lock.Scan, most int, f func(*lock.LockInfo) bool) (end bool)
	Contended(f func(*lock.LockInfo) bool)
	Find(key string) (h lock.LockInfo, held bool)
	Holders(key string, f func(*lock.LockInfo) bool)
	HoldersFrom(key string, from uint64, f func(*lock.LockInfo) bool)
	AppendCallTokens(tokens []uint64, key []byte, call lock.CallID, most int) []uint64
	EachReserved(from, most int, f func(key string, waiters int)) (next int)
	Queue(key string, f func(*lock.WaiterInfo) bool)
	WalkWaiters(from, most int, before lock.Rank, f func(*lock.WaiterWithKeys)) (next int)
	History(key string, f func(*lock.End) bool)
	Refusals(key string, f func(*lock.Refused) bool)
	Reach(key string, match func(key string) bool) lock.Reach
	Date(at lock.Time) int64
	Watch(key string, f func(lock.Change)) (cancel func())
	Keys() int
	Reserved() int
	Waiters() int
	WaitingAcquires() int
	LastToken() uint64
	Detached() int
	Stats() lock.Stats
	EachGrantTime(from, most int, f func(name string, granted lock.Time)) (next int)
	SampleKeys(from, most, every int, f func(key []byte)) (next int)
	UsageOf(name string) lock.Usage
	UsageByName(f func(name string, u lock.Usage))
	UsageByUser(from, most int, f func(lock.User, lock.Usage)) (next int)
}

// Table returns the lock table. It is valid until the next EndRound, in which a snapshot may
// replace it.
func (n *Node) Table() TableReader { return n.table }

// HoldsNothing reports whether no lease and no waiting period is running. It looks at every lock.
func (n *Node) HoldsNothing() bool { return n.table.LongestLease().Length == 0 }

// HasBoundLock reports whether closing a connection of this node would end a lock. A follower's
// table has the leader's connections, whose numbers may be the same.
func (n *Node) HasBoundLock(conn lock.Conn) bool { return n.isLeader() && n.table.HasBoundGrant(conn) }

// Consensus returns the state of the log. It is a part of Status, and costs far less.
func (n *Node) Consensus() consensus.State { return n.core.State() }
