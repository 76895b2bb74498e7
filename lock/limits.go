package lock

// BaseVersion is the version of the rules that every released program knows.
const BaseVersion = 2

// versionOfSets brought key sets. Under version 1 a table answers as it always did.
const versionOfSets = 2

// SetMax is how many keys a set has at most. A set of one is that key.
const SetMax = 16

// KeyMax is the longest key, in bytes. The shortest has one.
const KeyMax = 128

// CommandMaxBytes is the longest command in a batch, ExpireMaxBytes the longest
// Expire.
const (
	CommandMaxBytes = releaseSetCountAt + 1 + SetMax*(1+KeyMax)
	ExpireMaxBytes  = expireLengthAt + 1 + KeyMax
)

// TimeoutsPerEntry is how many waiters whose wait is over one entry answers
// before its commands. The others keep until the next entry, so that however
// many waits end together, no request stands behind all of them.
const TimeoutsPerEntry = 4096

// CountMax is how many keys, and how many waiters, a table can hold: records
// are named by numbers of refBits bits. A cap in Settings above it means it.
const CountMax = refMask - 1

const (
	refBits    = 25
	setKeyBits = 4 // which key of a set
	refMask    = 1<<refBits - 1
	setKeyMask = 1<<setKeyBits - 1
)

// The two, and what hold.place says beside them, fit into 32 bits.
const (
	_ = uint(29 - refBits - setKeyBits)
	_ = uint(setKeyMask + 1 - SetMax)
)

// chunkLen is how many records are allocated together. With fewer, the table
// of chunks grows; with more, so does what a table with few keys costs.
const (
	chunkBits = 9
	chunkLen  = 1 << chunkBits
	chunkMask = chunkLen - 1
)

// sparesMax is how many empty chunks a container keeps before it gives them
// back, so that a load which swings a little allocates nothing.
const sparesMax = 16

// scratchMax is how many keys serve keeps room for from one time to the next.
const scratchMax = 4096
