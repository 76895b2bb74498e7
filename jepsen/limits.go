package jepsen

import "time"

const (
	// roundTypical is how long a round is wanted to be. The length of a run is
	// divided by it, so that rounds last from about 24 to 40 seconds.
	roundTypical = 30 * time.Second
	// leadIn is between the begin of a round and its first fault.
	leadIn = time.Second
	// faultsLeast is the shortest part of a round in which faults are.
	faultsLeast = 10 * time.Second
	// settleFixed plus some election timeouts separate a round's last fault from its calm
	// phase: processes start, elect and catch up, and clients find the leader.
	settleFixed     = 4 * time.Second
	settleElections = 4
	// A calm phase is long enough to see leases and waits of a few seconds end
	// in it.
	calmLeast = 8 * time.Second
	calmMost  = 12 * time.Second
	// beatInterval is how often it is seen in calm that the machine goes on, and
	// standsStill for how long it may not: less than calmSlack by an election, and by
	// what clients need to find the next leader.
	beatInterval = 250 * time.Millisecond
	standsStill  = 2 * time.Second
	// stallLeast is the shortest stall that is recorded. With beatInterval it is below
	// an election timeout, so no stall that can cause an election is missed.
	stallLeast = 100 * time.Millisecond

	// apart is between two faults that can't be at the same time: a process that
	// was down needs a moment until it can be taken down again.
	apart = time.Second
	// pauseMargin is how far a pause outlasts an election and a lease.
	pauseMargin = 500 * time.Millisecond

	// togetherLeast and togetherMost are how many faults a round combines.
	togetherLeast = 2
	togetherMost  = 4
	// clientsAtOnce is how many clients one turn of KindClient disturbs.
	clientsAtOnce = 3
	// changesPerRound is how many changes one turn of KindMembers makes.
	changesPerRound = 3
	// kindsPerRound is how many kinds that stop nodes or links surely fit into a round.
	kindsPerRound = 5

	// A fault that clashes with others of its round is drawn again so often, and
	// the whole round so often; then it is left out.
	faultTries = 60
	roundTries = 40

	nodesLeast = 3
	nodesMost  = 5

	// wallStepLeast and wallStepMost are how far the wall clock is set off.
	wallStepLeast = time.Minute
	wallStepMost  = 24 * time.Hour
)

const (
	// watchInterval is how often each node is asked how it is.
	watchInterval = 100 * time.Millisecond
	// statusTimeout is when a node counts as not answering.
	statusTimeout = time.Second
	// effectPatience is by how much a fault is prolonged while it shows no effect.
	effectPatience = 4 * time.Second
	// repeatTries bounds the extra rounds for kinds without an effect, and calmTries
	// the attempts at one calm phase.
	repeatTries = 3
	calmTries   = 5
	// rejoinPatience is how long a rolling upgrade waits for a node to be ready. Another
	// fault may prevent that.
	rejoinPatience = 3 * time.Second
	// healthPatience is how long all nodes may take to be healthy, before a wipe or after
	// a copy, and how long the members may take to reject a reverted node.
	healthPatience = 15 * time.Second
	// redundancyPatience is how long an attached cluster may take until it can lose a member.
	redundancyPatience = 30 * time.Second
	// lateLeast is for how long answers must be late to be the effect of a script, and not of a short stall.
	lateLeast = 2 * time.Second
	// helloRepeated is a time in which a leader surely repeats its hello: twice the interval.
	helloRepeated = 2 * time.Second
	// electionsTried is how long a reverted node is left with the lagging ones: four
	// election time-outs.
	electionsTried = 2 * time.Second
	// repairTimeout bounds the replacement of a store, and a call of the user's script.
	repairTimeout = 5 * time.Minute
	// stepPatience bounds one step of a change of the members, with all its repetitions, and
	// stepPause lies between two of those.
	stepPatience = 2 * time.Minute
	stepPause    = 200 * time.Millisecond
	// interruptionLasts is how long a node stays dead or cut off in the middle of a change: the
	// others have elected a leader by then, which has to go on with the change.
	interruptionLasts = 1500 * time.Millisecond
	// changedFor is how long the clients work with the changed members before they are changed back.
	changedFor = time.Second
	// promiseMargin is how much longer than promised a cluster in memory is waited for.
	promiseMargin = 2 * time.Second
	// panicLines of a panic are recorded with an exit, or else the last exitLines.
	panicLines = 40
	exitLines  = 10
	// stopPatience is how long the clients wait for their last answers: longer
	// than any of them waits for a key.
	stopPatience = 20 * time.Second
	// comparePatience is how long the nodes may take to show equal states.
	comparePatience = 60 * time.Second

	// clockDrift bounds how far a node's clock rate differs from the harness's: the
	// supported drift, and as much again for a skewed clock.
	clockDrift = 0.002
	// calmSlack is how much longer than it must an answer may take in calm: more
	// than the clients' patience has no meaning.
	calmSlack = 4 * time.Second
	// searchTimeout bounds the search for an explanation of one key's answers.
	searchTimeout = time.Minute

	// What must happen at least for a run to mean anything.
	leastRequestsPerSecond = 20
	leastGrantsPerSecond   = 5
	leastEverySeconds      = 20 // hand-offs, expiries, time-outs, grants of sets
)

// span is a range that a length is drawn from.
type span struct{ least, most time.Duration }

// stallBefore is how long a disk is frozen before it loses power: too short for a leader
// to step down.
var stallBefore = span{20 * time.Millisecond, 150 * time.Millisecond}

// linkDelay is how late slow links deliver: at most, a question and its answer take
// longer than an election time-out.
var linkDelay = span{10 * time.Millisecond, 300 * time.Millisecond}

// lossPercents are the shares of packets that are lost: from what TCP hides to what causes elections.
var lossPercents = []int{1, 2, 5, 10, 20}

// interruptionDelay is how long after the leader has taken up a command, or a new member has
// started, an interruption comes. A step takes some milliseconds on an idle machine.
var interruptionDelay = span{0, 20 * time.Millisecond}

// lastComesAfter is how much later than the others a node starts that was the last
// to lose its power: they have elected and granted by then.
const lastComesAfter = 1500 * time.Millisecond

const (
	// backupAge is for how long the clients work between a backup and its restore.
	backupAge = 6 * time.Second
	// snapshotAge is the same for the snapshot of a disk. A server can notice a revert only after 30 s.
	snapshotAge = 31 * time.Second
	// headStart is how long a node that was away during a revert runs before the others. It campaigns by then.
	headStart = time.Second
	// restoredOutlast is by how much a restored lease may outlast the waiting period, since it stands still until there is a leader.
	restoredOutlast = 3 * time.Second
)

// lengths of faults, by kind. Those that are to outlast an election and a lease
// are in Limits.length.
var lengths = map[Kind]span{
	KindKill:       {2 * time.Second, 6 * time.Second},
	KindKillAll:    {2 * time.Second, 4 * time.Second},
	KindPartition:  {3 * time.Second, 9 * time.Second},
	KindSlowLinks:  {3 * time.Second, 9 * time.Second},
	KindResetLinks: {0, 0},
	KindSilentHop:  {6 * time.Second, 8 * time.Second}, // members wait longer after a large message
	KindWipe:       {2 * time.Second, 2 * time.Second}, // these four take as long as they need
	KindMembers:    {2 * time.Second, 2 * time.Second},
	KindCorrupt:    {2 * time.Second, 2 * time.Second},
	KindRevert:     {2 * time.Second, 2 * time.Second},
	KindCopy:       {3 * time.Second, 8 * time.Second},
	KindUpgrade:    {6 * time.Second, 10 * time.Second},
	KindScript:     {3 * time.Second, 6 * time.Second},
	KindPower:      {2 * time.Second, 5 * time.Second},
	KindDiskFull:   {3 * time.Second, 6 * time.Second},
	KindDiskFreeze: {3 * time.Second, 6 * time.Second},
	KindClock:      {4 * time.Second, 8 * time.Second},
	KindWallClock:  {3 * time.Second, 6 * time.Second},

	KindKillMajority: {2 * time.Second, 3 * time.Second}, // short, so that leases outlast the founding
	KindStop:         {2 * time.Second, 2 * time.Second}, // or as long as the nodes wait for each other

	KindLostPackets: {6 * time.Second, 9 * time.Second},

	KindWipeAll:         {2 * time.Second, 2 * time.Second}, // these four last until the waiting period is over
	KindRestoreAll:      {2 * time.Second, 2 * time.Second},
	KindRevertAll:       {2 * time.Second, 2 * time.Second},
	KindRevertAllButOne: {2 * time.Second, 2 * time.Second},
}
