package storage

import (
	"time"

	"ticketing/consensus"
)

const (
	// maxRecordBytes bounds the payload of an entry and a chunk of a
	// snapshot. The consensus core stays far below it.
	maxRecordBytes = 32 << 20

	// maxMembershipBytes bounds the membership record.
	maxMembershipBytes = consensus.MaxMembershipRecord

	// maxMembersBytes and maxClusterBytes bound what an Identity carries.
	maxMembersBytes = 64 << 10
	maxClusterBytes = 255

	// memTableBytes is the size of a memtable, and roughly of a log file. Memtables are on
	// the Go heap, so each costs about twice its size; smaller ones make writes wait for
	// log rotation more often.
	memTableBytes = 16 << 20

	// logFillBytes is how many zeros are appended to a log file at a time.
	logFillBytes = 256 << 10

	// largeWriteBytes is the size from which a write would use up the zeros too quickly
	// to repay them.
	largeWriteBytes = 16 << 10

	// A compaction may write compactionBytesPerSecond, and compactionBytesPerLogByte for
	// each byte that the log takes in meanwhile. If it is ahead, it pauses for compactionPause.
	compactionBytesPerSecond  = 8 << 20
	compactionBytesPerLogByte = 2
	compactionPause           = 10 * time.Millisecond

	// maxMemTables is how many write buffers may wait to be flushed before
	// writes wait for them.
	maxMemTables = 4

	// blockCacheBytes is small because nothing is read after the start but
	// a snapshot on its way to another member.
	blockCacheBytes = 1 << 20

	// maxOpenTables bounds the file descriptors of the engine.
	maxOpenTables = 200
)
