package consensus

// The tests that need a simulated cluster are in package consensus_test, because package
// logsim imports this one. This file shows them what they need of the inside.

const (
	FarBehind             = farBehind
	HelloInterval         = helloInterval
	IntroductionElections = introductionElections
	ElectionsPerAddress   = electionsPerAddress
	MaxChunksInFlight     = maxChunksInFlight
	MaxInflight           = maxInflight
	MaxInflightBytes      = maxInflightBytes
	MaxStreamBytes        = maxStreamBytes
	MaxStreamMessages     = maxStreamMessages
	MaxUnsyncedBytes      = maxUnsyncedBytes
	MaxWriteBytes         = maxWriteBytes
	MinPiecesPerSecond    = minPiecesPerSecond
	ProcessHistoryLen     = processHistoryLen
	SnapshotGrowth        = snapshotGrowth
)

var (
	ClusterOf         = clusterOf
	Rewrite           = rewrite
	EncodeReplacement = encodeReplacement
)

func (c *Core) Config() Config                     { return c.cfg }
func (c *Core) Clock() MonotonicTime               { return c.now }
func (c *Core) TermStart() MonotonicTime           { return c.leadership.clock.since }
func (c *Core) NewestWrite() uint64                { return c.barrier.newest }
func (c *Core) LastDurable() Slot                  { return c.barrier.last }
func (c *Core) LogCount() int                      { return c.log.count }
func (c *Core) LogBytes() uint64                   { return c.log.bytes }
func (c *Core) LogCapacity() int                   { return len(c.log.ring) }
func (c *Core) Piece() uint64                      { return c.piece() }
func (c *Core) TimeFor(bytes uint64) MonotonicTime { return c.timeFor(bytes) }
func (c *Core) IsLearner() bool                    { return c.awaitsMinBallot() }
func (c *Core) OnProbation() bool                  { return c.onProbation() }
func (c *Core) HasVoteOf(n NodeID) bool            { return c.election.votes.has(n) }
func (c *Core) VoteCount() int                     { return c.election.votes.count() }
func (c *Core) Record() *MembershipRecord          { return &c.membership.record }
func (c *Core) ApplyReplacement(e *Entry)          { c.applyReplacement(e) }
func (c *Core) Downloading() bool                  { return c.download.active() }
func (c *Core) ChunksReceived() uint32             { return c.download.next }
func (c *Core) ChunksRequested() uint32            { return c.download.asked }

// These do what would otherwise take a timeout.
func (c *Core) AbandonDownload()      { c.download.from = 0 }
func (c *Core) AbandonTransfer()      { c.leadership.transfer = leadershipTransfer{} }
func (c *Core) ForgetClusterCommits() { c.cluster.at = 0 }

func (c *Core) SetSnapshotPause(d MonotonicTime) { c.cfg.SnapshotPause = d }

func (r MembershipRecord) Formed() bool { return r.formed() }

// Progress is a leader's replication state for one member.
type Progress = progress

func (c *Core) Progress(n NodeID) *Progress { return &c.leadership.followers[n-1] }

func (f *Progress) Match() Slot    { return f.match }
func (f *Progress) Next() Slot     { return f.next }
func (f *Progress) Inflight() int  { return len(f.inflight) }
func (f *Progress) ForgetAnswers() { f.ackedAt = 0 }
