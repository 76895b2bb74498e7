package edge

import "ticketing/lock"

const millisecond lock.Time = 1e6

const (
	// DropFactor times the in-flight limit is how much a connection may have unanswered,
	// releases, renewals and inspects included, before it is dropped.
	DropFactor = 4

	// These bound the commands that wait for a stalled sequencer. From unfetchedBusyBytes on, acquires
	// are answered as busy, and other requests count as excess. From excessDropBytes on, each
	// excessStepBytes more end the connection that has the most. None of this applies to a connection
	// with at most lightInflight requests unanswered.
	unfetchedBusyBytes = 16 << 20
	excessDropBytes    = 16 << 20
	excessStepBytes    = 16 << 10
	lightInflight      = 64

	// rejectionsMax bounds the busy answers that are logged for the history while no request is admitted.
	rejectionsMax = 256
	// bufferKeepBytes is the largest buffer that a connection keeps for reuse.
	bufferKeepBytes = 64 << 10
	// trafficKeepLen is the most entries of Traffic for which an edge keeps room.
	trafficKeepLen = 4096

	// waitCutMillis is how much earlier than asked a wait ends in wire 3. The third-party
	// client gives up at the very end of its wait, and would otherwise miss the answer that it
	// timed out.
	waitCutMillis = 100
)
