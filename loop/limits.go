package loop

import (
	"errors"
	"fmt"
	"math"
	"runtime"
	"time"

	"golang.org/x/sys/unix"

	"ticketing/consensus"
	"ticketing/loop/internal/socket"
	"ticketing/loop/transport"
	"ticketing/proto"
)

// Limits bound what a connection may cost. DefaultLimits are the promises of
// the protocol; tests shorten them.
type Limits struct {
	// Handshake is how long a connection may take to answer the challenge.
	Handshake time.Duration
	// AuthFailureDelay is how long auth_failed is held back, because third-party clients
	// reconnect at once after it. At most MaxDelayedRejections connections wait like that at a
	// time. Any further one is closed silently.
	AuthFailureDelay     time.Duration
	MaxDelayedRejections int
	// KeepAlive is the time without output after which a keep-alive is sent.
	KeepAlive time.Duration
	// Silence is longer than a healthy client's machine stays silent. In wire 2 it acknowledges each keep-alive,
	// and in wire 3 each of the kernel's probes (see clientTimeouts).
	Silence time.Duration
	// FollowerSilence is how long a follower may be silent before the leader ends the connections that it relays.
	FollowerSilence time.Duration
	// Linger is how long a connection stays for its last answer to be read.
	Linger time.Duration
	// OutboundBytes of unread output mark a slow reader, which the next answer disconnects.
	OutboundBytes int
	// Drain is how long a stopping server waits for the sequencer to answer what is in flight.
	// DrainFlush is how long it waits after that for the clients to take the answers. drain.go
	// describes the whole sequence.
	Drain      time.Duration
	DrainFlush time.Duration
	// DrainPause is how long wire 3 clients must be quiet before a stopping server ends their
	// connections, and how long clients then get to close their side. It covers two retries of
	// a third-party client.
	DrainPause time.Duration
	Peer       transport.Limits
}

// DefaultLimits returns the limits of a server in production.
func DefaultLimits() Limits {
	return Limits{
		Handshake:            10 * time.Second,
		AuthFailureDelay:     time.Second,
		MaxDelayedRejections: 1024,
		KeepAlive:            10 * time.Second,
		Silence:              13 * time.Second,
		FollowerSilence:      clientTimeouts.User,
		Linger:               time.Second,
		OutboundBytes:        4 << 20,
		Drain:                3 * time.Second,
		DrainPause:           250 * time.Millisecond,
		DrainFlush:           500 * time.Millisecond,
		Peer:                 transport.DefaultLimits(),
	}
}

const (
	// keepAliveBeats is how often in Limits.KeepAlive the keep-alives that are due go out together.
	keepAliveBeats = 100

	// ConnsDefault bounds the client connections where the system allows more, unless the operator asks for more.
	ConnsDefault = 50_000
	// ConnsMax is the most that an operator can ask for. One event loop can number that many.
	ConnsMax = 1_000_000

	// descriptorsReserved are kept for all that is not a client: the store,
	// the log, HTTP, peers, pending connections, the reserve, and the second descriptor that a
	// connection has while it is enrolled.
	descriptorsReserved = 512

	// IOLoopsMax bounds the event loops. Each takes four of the reserved descriptors.
	IOLoopsMax = 32

	// The event loops come into use in groups of at least loopsPerGroupMin, one group for every connsPerLoopGroup
	// connections. Four loops keep the sequencer busy if requests are pipelined, and else have time for 64 busy clients.
	// A single new loop would get all the next connections, which may be those of one busy program.
	loopsPerGroupMin  = 4
	connsPerLoopGroup = 64

	// acceptors is the number of goroutines that accept on each port. One would be too slow,
	// since it waits for an event loop to take each connection.
	acceptors = 4

	// rejectTimeout bounds the writing of a line that fits into any socket.
	rejectTimeout = time.Second

	// readBytes is the most that one read takes from a socket: some hundred requests, so
	// that busy sockets do not hold up the others. Only the frame of a very large pool takes two reads.
	readBytes = 8 << 10

	// roundBytesMax is how much a loop reads before a turn, and how much a round collects
	// before it leaves the other mailboxes to the next.
	roundBytesMax = 1 << 20

	// mailboxBytesMax of unfetched answers stop the sequencer from taking a frontend's commands.
	mailboxBytesMax = 8 << 20

	// sliceTimePerRound is when a round leaves further slices of listings to the next.
	sliceTimePerRound = 500 * time.Microsecond

	// roundsInARow and turnsInARow bound what a goroutine does before it returns to its sockets.
	roundsInARow = 4
	turnsInARow  = 4

	// writesPerTurn bounds the connections that one turn writes answers to. A new leader is announced to every client,
	// and a loop that did so in one turn could miss the other members' heartbeats for longer than an election timeout.
	writesPerTurn = 256

	// deadlinesPerTurn bounds the deadlines of connections that one turn handles.
	deadlinesPerTurn = 256

	// silenceChecksPerTurn bounds the connections that CallRoll asks the kernel about between two turns.
	silenceChecksPerTurn = 1024

	// askWindowMin is how many bytes of room a client's machine must have to get the keep-alives of a roll call. They
	// would otherwise fill the socket of a client that does not read, and the kernel would end the connection.
	askWindowMin = 16 << 10

	// retriesPerTurn bounds the backlog that one turn looks at, and retryInterval is how
	// soon the next follows while there is any.
	retriesPerTurn = 1024
	retryInterval  = 2 * time.Millisecond

	// yieldInterval is how often a loop that waits by itself lets gnet yield. After 10 ms without that,
	// Go's monitor thread would take the processor from it, and then wake every 20 µs for a while.
	yieldInterval = 3 * time.Millisecond

	// sleepMax is the longest that a timer is set for. Go's timers stand still while the
	// machine is suspended, so a longer one could ring much too late.
	sleepMax = time.Second

	// authLogInterval is the least time between log lines about failed handshakes.
	authLogInterval = 5 * time.Second

	// admissionLogInterval is the least time between log lines about one name's evictions or refusals.
	admissionLogInterval = 10 * time.Second

	// pendingMax bounds the pending connections of a full server, and pendingStay is how long one of them may
	// take to authenticate before any newcomer may push it out.
	pendingMax  = 64
	pendingStay = time.Second

	// queuedBytesMax bounds the requests that a connection may send ahead while it waits for a slot or a tunnel.
	queuedBytesMax = 1 << 20

	// reserveMax is how many connections a full server keeps open beyond Config.MaxConns for holders. A server
	// with fewer than reserveMinSlots has no reserve.
	reserveMax      = 64
	reserveMinSlots = 4

	// trialTime is how long a rejected client has to ask for the reserve. It is also how long a connection in the
	// reserve, or beyond its name's quota, has to renew a lock.
	trialTime = time.Second

	// tlsEnrolmentsMax bounds the TLS clients that wait for a loop, with two descriptors each.
	tlsEnrolmentsMax = 16

	// relaysMax bounds the relays of a follower, with those that wait for a tunnel. Each takes two descriptors and about 100 KB.
	// The last reserveMax of them are for holders.
	relaysMax = 2000

	// relayDialsMax bounds the tunnels that a follower opens at a time. The followers of the largest cluster must leave
	// room among the leader's handshakes for the members' own connections.
	relayDialsMax = 8
	_             = uint(transport.HandshakesMax - (consensus.MaxMembers-1)*relayDialsMax - 1)

	// RelayPatience is how long a request for a relay waits for its turn to dial, and again for the leader's verdict.
	RelayPatience = 2 * time.Second

	// relayFailurePause keeps a turn from being used again, so that a leader that refuses is not kept busy.
	relayFailurePause = 100 * time.Millisecond

	// RelayRefusalLife is how long clients of one kind get the same refusal without another dial.
	RelayRefusalLife = time.Second

	// relayRefusalMax is how much of a leader's refusal fits into the frame for the client, beside any address.
	relayRefusalMax = proto.RelayReplyMaxBytes - proto.TextMaxBytes - len("Y \n")

	// RelayGrace is how long a relay stays when another member leads, for the last answers of the former leader.
	RelayGrace = 250 * time.Millisecond

	// RelayFarewell is how long a client gets to close its side after its relay has ended.
	RelayFarewell = 15 * time.Second

	// relayedHostLife is how long a host is reported after its last relay, so that one with short commands is seen too.
	relayedHostLife = time.Minute

	// slowWrite is when an unfinished write is logged.
	slowWrite = time.Second

	// notableSnapshotBytes is the size below which a snapshot is logged only for debugging. A busy server with few
	// locks takes several a second.
	notableSnapshotBytes = 4 << 20
)

// clientTimeouts, with the keep-alive frames, bound how long a vanished client goes unnoticed.
// Idle is above Limits.KeepAlive, so that the kernel probes only the connections that have no such frames.
var clientTimeouts = socket.Options{User: 15 * time.Second, Idle: 11 * time.Second}

// DefaultIOLoops returns the number of event loops for a GOMAXPROCS. It leaves two
// processors to the disk and the collector, and half of the rest to the network stack.
func DefaultIOLoops(procs int) int { return min(max((procs-2)/2, 1), IOLoopsMax) }

// ClientDescriptors returns how many connections fit into the limit on open files,
// after raising the soft limit to the hard one.
func ClientDescriptors() (int, error) {
	var l unix.Rlimit
	if err := unix.Getrlimit(unix.RLIMIT_NOFILE, &l); err != nil {
		return 0, fmt.Errorf("read the limit on open files: %w", err)
	}
	// On macOS the hard limit may be more than the kernel allows, and Go has set the most that it does.
	if l.Cur < l.Max && runtime.GOOS == "linux" {
		l.Cur = l.Max
		if err := unix.Setrlimit(unix.RLIMIT_NOFILE, &l); err != nil {
			return 0, fmt.Errorf("raise the limit on open files to %d: %w", l.Max, err)
		}
	}
	if l.Cur <= descriptorsReserved {
		return 0, fmt.Errorf("the limit on open files is %d: at least %d are needed (ulimit -n)", l.Cur, descriptorsReserved+1)
	}
	return int(min(l.Cur-descriptorsReserved, math.MaxInt32)), nil
}

func (l *Limits) check() error {
	if l.Handshake <= 0 || l.KeepAlive <= 0 || l.OutboundBytes <= 0 || l.Drain <= 0 || !l.Peer.Valid() {
		return errors.New("all limits must be positive")
	}
	return nil
}
