package transport

import (
	"time"

	"ticketing/loop/internal/socket"
)

// Limits bound what another member may cost.
type Limits struct {
	// Handshake is how long it may take to reach a member and authenticate.
	Handshake time.Duration
	// Retry is how soon a member is dialled again. It doubles with each failure, up to RetryMax.
	Retry, RetryMax time.Duration
	// Linger is how long a rejected member has to read the reason.
	Linger time.Duration
	// OutboundBytes is how much may wait for a member before messages to it are dropped. A
	// member that answers never gets that far behind, since consensus sends at most 8 MiB of
	// entries and 4 chunks of a snapshot ahead of its answers.
	OutboundBytes int
}

// DefaultLimits returns the limits of a server in production.
func DefaultLimits() Limits {
	return Limits{
		Handshake:     2 * time.Second,
		Retry:         50 * time.Millisecond,
		RetryMax:      2 * time.Second,
		Linger:        time.Second,
		OutboundBytes: 32 << 20,
	}
}

// Valid reports whether a Transport can work with l.
func (l *Limits) Valid() bool {
	return l.Handshake > 0 && l.Retry > 0 && l.RetryMax >= l.Retry && l.OutboundBytes > 0
}

const (
	// HandshakesMax bounds the unauthenticated connections. One more ends the oldest.
	HandshakesMax = 64

	// IncomingMax bounds the connections from one member. One more ends the oldest that is
	// not in use, which is most likely dead.
	IncomingMax = 4

	// copiesRemembered is how many processes on copies of one member's store are kept from
	// becoming its fallback. A template can be cloned many times.
	copiesRemembered = 64

	// ReconnectPause is how soon a member is dialled after it has connected to this one.
	ReconnectPause = 20 * time.Millisecond

	// visitTimeout is how long a visitor and a member wait for each other's next step.
	visitTimeout = 5 * time.Second

	// joinPoll is how soon a request to join is repeated, and joinRetry how soon another member is
	// tried after one has not answered.
	joinPoll  = 20 * time.Millisecond
	joinRetry = 200 * time.Millisecond

	// distanceLife is how long the shortest round trip to a member counts, and so how soon a longer path is noticed.
	distanceLife = 3 * time.Second

	// distanceMax is more than a path takes, even through a satellite. A longer round trip comes from lost packets or a queue.
	// This also keeps an advised election timeout to about 5 s, so that a job with the default lease survives a failover.
	distanceMax = time.Second

	// nearbyRoundTrip is the round trip below which Reno replaces BBR. Above it, Reno saves no locks under heavy loss,
	// and a little loss would make it too slow for the log.
	nearbyRoundTrip = 10 * time.Millisecond

	// congestionReview is how often a connection to a member is checked for that.
	congestionReview = time.Second

	// snapshotPause is how long after its last chunk a snapshot counts as sent. A member that still needs chunks asks
	// for them sooner, and the entries that it needs next get a head start.
	snapshotPause = 5 * time.Second

	// stopFlush is how long a stopping server waits for its last messages to be taken.
	stopFlush = 250 * time.Millisecond

	// readBytes is the buffer for the reason of a rejection.
	readBytes = 1 << 10

	// batchKeepBytes is the largest send buffer that is kept for reuse.
	batchKeepBytes = 1 << 20

	// chunkReadsMax bounds the queued reads of snapshot chunks. A member repeats a dropped
	// request.
	chunkReadsMax = 64

	// logRepeatInterval is the least time between equal warnings about one subject, and
	// logChangeInterval between different ones. logSubjectsMax subjects are remembered.
	logRepeatInterval = time.Minute
	logChangeInterval = 5 * time.Second
	logSubjectsMax    = 256
)

// tcpOptions are for every connection to or from a port for members.
//
// The timeouts are short: what is written to a dead connection is lost, and a new one is cheap.
//
// With the kernel's default for Resend, two lost packets in a row stall a link for longer than the election timeout.
// The kernel refuses less than two of its ticks, and 12 ms are rounded up to that even at 100 ticks a second.
//
// A switch port or a tunnel with too small an MTU drops large packets in silence, and by default Linux does not search
// for a size that passes. Heartbeats would get through, so the link would seem sound until the first burst. With their
// headers, these segments fit into the 1,280 bytes that every path for IPv6 must carry.
var tcpOptions = socket.Options{User: 3 * time.Second, Idle: time.Second, Resend: 12 * time.Millisecond, SegmentBytes: 1200}
