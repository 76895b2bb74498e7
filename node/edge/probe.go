package edge

import (
	"ticketing/lock"
	"ticketing/node/exchange"
)

// probes counts the probes of an edge, which serve to measure latency. A probe is a mark that
// belongs to no connection: the sequencer answers it when the commands before it are decided.
// So the frontend can time requests without keeping track of any.
type probes struct{ sent, returned uint64 }

// Probe sends a probe and returns its number, if requests are waiting for TakeSubmission.
func (e *Edge) Probe() (number uint64, sent bool) {
	if e.submission.Counts.Requests == 0 || len(e.submission.Commands) == 0 {
		return 0, false
	}
	e.submission.Marks = append(e.submission.Marks, e.probeID())
	e.probes.sent++
	return e.probes.sent, true
}

// LastProbe returns the number of the last probe that has come back.
func (e *Edge) LastProbe() uint64 { return e.probes.returned }

// probeID has generation 0, which no connection has.
func (e *Edge) probeID() lock.Conn { return exchange.ConnID(0, e.index, 0) }
