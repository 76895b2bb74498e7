package edge

import (
	"ticketing/lock"
	"ticketing/node/exchange"
)

// probes counts marks that belong to no connection. A probe follows the requests before
// it through the log, so the driver can time them without tracking any.
type probes struct{ sent, returned uint64 }

// Probe sends a probe and returns its number, if requests are waiting for TakeSubmission.
func (e *Edge) Probe() (number uint64, sent bool) {
	if e.up.Counts.Requests == 0 || len(e.up.Commands) == 0 {
		return 0, false
	}
	e.up.Marks = append(e.up.Marks, e.probeID())
	e.probes.sent++
	return e.probes.sent, true
}

// LastProbe returns the number of the last probe that has come back.
func (e *Edge) LastProbe() uint64 { return e.probes.returned }

// probeID has generation 0, which no connection has.
func (e *Edge) probeID() lock.Conn { return exchange.ConnID(0, e.index, 0) }
