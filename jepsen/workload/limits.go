package workload

import "time"

// MaxLeaseLeast is the lowest Options.MaxLease. The leases and delays in milliseconds are not shortened, and stay within it.
const MaxLeaseLeast = 2 * time.Second

const (
	// dialTimeout is for the connection and the handshake together.
	dialTimeout = time.Second
	// writeTimeout is how long a write may take before the connection is given
	// up.
	writeTimeout = 2 * time.Second
	// backoffMin and backoffMax bound the pause between connection attempts, which doubles
	// with each failure.
	backoffMin = 20 * time.Millisecond
	backoffMax = 500 * time.Millisecond

	// listenTime is how long a connection is listened to that nothing more is
	// asked on: long enough for a leader that was stopped or cut off to learn what
	// was chosen without it.
	listenTime = 10 * time.Second

	// One in so many clients of wire 2 roams, and so asks for relays.
	roamersOneIn = 3

	// wire3Early is how long before its time a wait may end in wire 3, so that the
	// answer is there in time.
	wire3Early = 100 * time.Millisecond

	// httpEarly allows for the rounding of what is left of a wait, when a node repeats an acquire.
	httpEarly = 10 * time.Millisecond

	// A client process works for longer than its lease, so it has to renew.
	childLease = 1 // second
	childWork  = 2 * time.Second
	childRenew = 300 * time.Millisecond

	// lateAnswer is when the answer to a request without a wait counts as late.
	lateAnswer = 250 * time.Millisecond

	// readBufferBytes holds many frames, and more than the longest one.
	readBufferBytes = 4 << 10
	// A key is replaced after this many requests, which keeps the linearizability search
	// short.
	keyUsesMin = 50
	keyUsesMax = 200
)

// span is a range that times are drawn from.
type span struct{ least, most time.Duration }

// secondsSpan is a range of waits or leases, in seconds as on the wire.
type secondsSpan struct{ least, most uint16 }

// answerTime is how long an answer may take beyond the wait. With a short one, a client
// looks for another leader while one is paused. With a long one, it records that
// leader's late answers.
var answerTime = span{1500 * time.Millisecond, 5 * time.Second}

// roamerStay is how long a roaming client sends new requests on one connection. It is shorter than the time between
// a fault and a calm phase.
var roamerStay = span{time.Second, 3 * time.Second}

// What paces the workloads. With four clients each they make about a thousand
// requests a second.
var (
	// afterTrouble is between the end of a turn by a failure and the next turn.
	afterTrouble = span{20 * time.Millisecond, 60 * time.Millisecond}

	contendThink = span{5 * time.Millisecond, 60 * time.Millisecond}
	contendHold  = span{0, 20 * time.Millisecond}
	contendWait  = secondsSpan{0, 3}
	contendLease = secondsSpan{2, 5}

	waitsThink = span{50 * time.Millisecond, 500 * time.Millisecond}
	waitsWait  = secondsSpan{1, 10}
	waitsLease = secondsSpan{12, 30}

	shortThink = span{10 * time.Millisecond, 200 * time.Millisecond}
	shortWait  = secondsSpan{0, 4}
	shortLease = secondsSpan{1, 2}
	// shortPast is how long beyond its lease a holder comes back.
	shortPast = span{0, 1500 * time.Millisecond}

	registerThink = span{10 * time.Millisecond, 80 * time.Millisecond}
	registerHold  = span{0, 10 * time.Millisecond}
	registerWait  = secondsSpan{2, 6}
	registerLease = secondsSpan{1, 4}
	// registerPast is how long after its lease has expired a slow holder writes.
	registerPast = span{200 * time.Millisecond, 1500 * time.Millisecond}

	handoffThink = span{20 * time.Millisecond, 100 * time.Millisecond}
	// handoffGather is how long the first of a line holds the key, so that
	// others queue behind it.
	handoffGather = span{30 * time.Millisecond, 100 * time.Millisecond}
	handoffWait   = secondsSpan{8, 12}
	handoffLease  = secondsSpan{4, 6}

	setsThink = span{0, 40 * time.Millisecond}
	// setsHold lets others queue behind a holder.
	setsHold = span{10 * time.Millisecond, 60 * time.Millisecond}
	// setsWait is longer than calm may take to hand a key on.
	setsWait  = secondsSpan{6, 8}
	setsLease = secondsSpan{1, 2}

	sharingThink = span{0, 30 * time.Millisecond}
	sharingHold  = span{0, 60 * time.Millisecond}
	sharingWait  = span{20 * time.Millisecond, 6 * time.Second}
	sharingLease = span{50 * time.Millisecond, 2 * time.Second}

	// No lease of a job is longer than the lowest --max-lease that a run accepts.
	jobsLease  = span{50 * time.Millisecond, 2 * time.Second}
	poolsThink = span{10 * time.Millisecond, 60 * time.Millisecond}
	// poolsWait is longer than calm may take to hand a key on.
	poolsWait = span{6 * time.Second, 8 * time.Second}
	idsThink  = span{5 * time.Millisecond, 40 * time.Millisecond}
	idsHold   = span{0, 40 * time.Millisecond}
	idsWait   = span{20 * time.Millisecond, 500 * time.Millisecond}

	laterDelay = span{time.Millisecond, 300 * time.Millisecond}

	httpThink = span{20 * time.Millisecond, 100 * time.Millisecond}
	httpHold  = span{0, 30 * time.Millisecond}
	// A call is given up before its lease could end, so the lease is well above the wait.
	httpWait  = secondsSpan{0, 1}
	httpLease = secondsSpan{5, 6}

	inspectThink = span{150 * time.Millisecond, 250 * time.Millisecond}

	soakThink = span{40 * time.Millisecond, 160 * time.Millisecond}
	soakLease = secondsSpan{5, 20}
)

// How many keys each workload uses at a time, and how many requests it puts on
// one connection at once.
const (
	contendKeys  = 3
	waitsKeys    = 2
	waitsAtOnce  = 3
	shortKeys    = 3
	registerKeys = 2
	handoffKeys  = 1
	setsGroup    = 4 // of so many clients all but one speak wire 3 for sure
	setsKeys     = 5
	setsLeast    = 2 // of them in a set
	setsMost     = 4
	sharingKeys  = 2
	httpKeys     = 2
	httpClients  = 3 // see deal
	soakKeys     = 256
	soakAtOnce   = 8
)

// The sizes of the workloads with pools and holder IDs.
const (
	poolsClients  = 4 // see deal
	poolsDevices  = 5
	poolsTakeMost = 4
	poolsAsksMost = 4 // with one stamp
	idsClients    = 6 // see deal
	idsJobs       = 3 // for each kind of lock
)

// How often their clients do something, in percent of the turns that get so far.
const (
	jobsTryPercent      = 15 // do not wait
	jobsWithdrawPercent = 10
	poolsPartPercent    = 25 // name only some of the devices
	poolsStampPercent   = 60
	idsStrangerPercent  = 10 // acquire without a holder ID
	idsReleasePercent   = 25
	idsRenewPercent     = 20
	idsConflictPercent  = 5  // ask for a semaphore as if it were a lock
	idsLeavePercent     = 40 // end with the lock still held
)

// A client of the workload inspect holds a key for inspectHeld turns, which outlasts a pause of a node.
const (
	inspectClients = 3 // see deal
	inspectHeld    = 40
	inspectLease   = 30 // seconds
)

// How often a client does what it need not, in percent of its grants.
const (
	contendForgetPercent   = 1 // never releases
	contendRenewPercent    = 15
	contendWrongPercent    = 10 // releases with another token first
	contendTwicePercent    = 10
	contendInsistPercent   = 50 // of the releases without an answer are sent again
	shortRenewPercent      = 25
	shortComeBackPercent   = 35 // of the holders come back after the lease
	shortLateRenewPercent  = 50 // of those renew, the others release
	registerLatePercent    = 4
	registerForgetsPercent = 1  // never writes nor releases
	setsSinglePercent      = 15 // of the clients that could have a set want one key
	setsTryPercent         = 15 // do not wait
	setsPartPercent        = 20 // releases one key of its set first
	sharingSetPercent      = 30 // pick a second key
	sharingTryPercent      = 15 // do not wait
	sharingWithdrawPercent = 15
	sharingRenewPercent    = 25
	sharingForgetPercent   = 2
	sharingDetailedPercent = 50
	laterPercent           = 15 // release later, in the workloads sharing and http
	laterFollowPercent     = 50 // of those send another request for the grant
	httpRawPercent         = 25 // acquire in wire 2 or wire 3
	httpRenewPercent       = 25
	httpTwicePercent       = 15
	httpForgetPercent      = 1
)
