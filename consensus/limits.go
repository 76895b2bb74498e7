package consensus

// All limits of this package.
const (
	// MaxVoters and MaxLearners limit a member list.
	MaxVoters   = 5
	MaxLearners = 2

	// MaxMembers is the longest list, and the highest number of a member.
	MaxMembers = MaxVoters + MaxLearners

	// maxFounders is the largest cluster that has no list in its log. Hellos and records without
	// a list have room for no more.
	maxFounders = 5

	// maxAddressBytes fits the longest DNS name with a port.
	maxAddressBytes = 300

	// MaxMembershipRecord bounds the stored record, with two of the longest lists in it, in bytes.
	MaxMembershipRecord = 32 << 10

	// processHistoryLen is how many restarts of a member a peer can miss and still tell
	// it from a stale copy.
	processHistoryLen = 256

	// helloInterval is how often a member tells the others how far its store has come. An
	// older state of the store goes unnoticed if it is not older than this. Each hello
	// costs its receivers a write.
	helloInterval = oneSecond

	// answersAgainstNewcomer is how many pings in a row a member's process must answer to
	// show that another one, which has connected meanwhile, runs on a copy.
	answersAgainstNewcomer = 2

	// introductionElections is for how many elections a member goes by the list of a process that
	// has not named it. That leaves time to dial the process more than once.
	introductionElections = 8

	// electionsPerAddress is for how many elections a member dials one of two possible addresses
	// of another. The messages of the first election may be sent before the connection is up.
	electionsPerAddress = 2

	// maxSitOuts is how many elections in a row a voter leaves to the others because a pending list
	// would take its vote.
	maxSitOuts = 3

	// MaxPayload is the largest payload of one entry, in bytes.
	MaxPayload = 1 << 20

	// MaxChunk is the largest chunk of a snapshot, in bytes.
	MaxChunk = 1 << 20

	// MaxMessage is the largest body of a peer frame, in bytes.
	MaxMessage = 1<<20 + 1<<10

	// maxWriteBytes limits the entries of one Write. One entry always fits.
	maxWriteBytes = 4 << 20

	// entryOverhead is the size that limits assume for an entry without its payload.
	entryOverhead = 64

	// maxInflightAlone is how many entries a standalone server or a sole voter has in flight.
	// Requests that arrive during a write form the next entry.
	maxInflightAlone = 1

	// maxInflight is how many entries a leader with followers has in flight.
	maxInflight = 16

	// maxInflightBytes bounds the entries in flight.
	maxInflightBytes = 8 << 20

	// maxStreamMessages and maxStreamBytes limit the unacknowledged Accepts per
	// follower.
	maxStreamMessages = 64
	maxStreamBytes    = 8 << 20

	// maxUnsyncedBytes of entries waiting for a follower's disk stop the stream to it.
	maxUnsyncedBytes = 16 << 20

	// largeInflightBytes is enough unacknowledged data to delay the heartbeats behind
	// it.
	largeInflightBytes = 1 << 20

	// farBehind is the lag, in slots, from which a member is catching up.
	farBehind = 2 * maxInflight

	// laggardElectionDelay is for how many election timeouts without a leader a
	// candidate that is far behind is rejected.
	laggardElectionDelay = 8

	// A member that is catching up gets the log in pieces of at most maxPieceBytes, and
	// at least minPiecesPerSecond of them.
	maxPieceBytes      = 128 << 10
	minPiecesPerSecond = 64

	// downloadBurst is how far chunk requests may run ahead of the rate limit.
	downloadBurst = oneSecond / 100

	oneSecond = MonotonicTime(1_000_000_000)

	// snapshotGrowth is how many times the size of the last snapshot the log
	// may grow before the next is due, so that a large table is not written
	// out again after every few entries.
	snapshotGrowth = 4

	// maxChunksInFlight is how many chunks of a snapshot may wait for the
	// disk, or be on their way from another member.
	maxChunksInFlight = 4

	// defaultDriftPPM is the assumed maximum rate error of a clock, in parts per
	// million.
	defaultDriftPPM = 1000
)

// Limits are configurable so that small tests can reach them. Zero selects the default.
type Limits struct {
	// MessageBytes limits the entries of one message. One entry always fits. The maximum
	// and default is 1 MiB.
	MessageBytes uint64
	// LogBytes of log above the last snapshot, which a cluster keeps in memory, make the
	// next snapshot due whatever its size. Default 256 MiB.
	LogBytes uint64
	// AwaitedBytes is the size up to which the log in memory retains entries below the
	// snapshot that a live member still needs. Default 64 MiB.
	AwaitedBytes uint64
	// KeptBytes is the size up to which it retains them in any case, so that a member
	// that lags slightly needs no snapshot. Default 4 MiB.
	KeptBytes uint64
	// CatchUpRate limits the log and snapshot bytes per second for a member that is far
	// behind, while the others have a quorum. Twice the log's growth is sent in
	// addition. Default 4 MiB.
	CatchUpRate uint64
}

func (l Limits) withDefaults() Limits {
	set := func(field *uint64, to uint64) {
		if *field == 0 {
			*field = to
		}
	}
	set(&l.MessageBytes, 1<<20)
	set(&l.LogBytes, 256<<20)
	set(&l.AwaitedBytes, 64<<20)
	set(&l.KeptBytes, 4<<20)
	set(&l.CatchUpRate, 4<<20)
	return l
}

const (
	_ = uint(maxWriteBytes - MaxPayload - entryOverhead)
	_ = uint(MaxMessage - MaxPayload - entryOverhead - 128)
	_ = uint(MaxMessage - MaxChunk - 128)
	_ = uint(entryOverhead - entryBytes)
)
