package admin

import "time"

const (
	// answerTimeout is how long a request may wait for the event loop.
	answerTimeout = 2 * time.Second

	// locksTimeout is how long a list may take; it can scan a million keys.
	locksTimeout = 10 * time.Second

	// readHeaderTimeout runs from the moment that a caller connects. It is as long as that of nginx, because browsers
	// and pools connect ahead of time, and a program with a busy event loop sends its request late.
	// Silent connections keep nobody out meanwhile, since a full listener closes an old connection for each new one.
	readHeaderTimeout = time.Minute

	// These bound the cost of a client that does not finish its request, or sends too much.
	readBodyTimeout = 5 * time.Second
	headerMaxBytes  = 16 << 10

	// A caller is disconnected once it has taken nothing of an answer for stallTimeout, or for
	// crowdedStallTimeout if it holds a slot that another waits for. stallPoll is how often that is checked.
	stallTimeout        = 30 * time.Second
	crowdedStallTimeout = 5 * time.Second
	stallPoll           = time.Second

	// idleTimeout outlasts those of common balancers, which are up to ten minutes. If the server
	// closed first, a request that a balancer was just sending would fail with 502.
	idleTimeout = 11 * time.Minute

	// emptyBodyMaxBytes is how much of a body is read to see that it says nothing.
	emptyBodyMaxBytes = 64

	// ConnsReserved connections come out of the file descriptors that the server
	// does not give to lock clients.
	ConnsReserved = 100
	// watchersUnborrowed watchers do too, and so do the watchersReserve that only operators
	// can add to the limit. Each further watcher borrows a descriptor.
	watchersUnborrowed = 128
	watchersReserve    = 8
	// WatchersDefault is the default of Config.MaxWatchers.
	WatchersDefault = 10_000
	// connsMax bounds a listener that can borrow more descriptors.
	connsMax = 4096

	// A wrong secret is refused after refusalDelay, or at once if delayedRefusalsMax
	// others are being delayed.
	refusalDelay       = time.Second
	delayedRefusalsMax = 64

	// rowsDefault is the length of a list if the request names none.
	rowsDefault = 100

	// An answer with more than smallListRows needs one of largeListsMax slots, for which it waits up to
	// listSlotTimeout. The rows of the longest take about 4 MB. A story of the default length needs none.
	smallListRows   = 3 * rowsDefault
	largeListsMax   = 16
	listSlotTimeout = 30 * time.Second
	listBufferBytes = 16 << 10
	// lookupsMax is how many stories, or lists of one key's holders, are collected at a time.
	lookupsMax = 4

	// bulkReleasesMax bulk releases may run at a time. Each writes a line every bulkProgressInterval.
	bulkReleasesMax      = 4
	bulkProgressInterval = 200 * time.Millisecond

	// watchBacklog is how many events a watcher may fall behind before it skips to the
	// current state.
	watchBacklog = 256
	// streamTurns is how many streams may wait for a processor in order to write.
	streamTurns = 8
	// watchHeartbeat is how often a stream checks the node's health and writes a line.
	watchHeartbeat = time.Second
	// freshnessLife is for how long one such check serves all streams.
	freshnessLife = 100 * time.Millisecond

	// A guess at a secret can be tested by having it blinded, so that is rationed. One request must
	// hold a value for each file of each other member.
	blindedPerSecond     = 100
	blindedPerRequestMax = 32

	// A Monitor takes a sample each sampleInterval, keeps an hour of them, and
	// condenses them to at most ratesMax points.
	sampleInterval = time.Second
	samplesKept    = 3600
	ratesMax       = 360
)
