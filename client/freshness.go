package client

import (
	"time"

	"ticketing/proto"
)

// noToken never holds a lock: tokens start far above it.
const noToken = proto.ProbeToken

// probe is a request that has no effect, and that only a leader answers.
func probe(keys []string) request {
	return request{op: proto.OpRelease, keys: keys[:1], id: noToken, purpose: probing}
}

// freshnessInterval says how often to send a probe while r waits; usually never.
//
// The client must assume that a lease began when its request was sent, so after a long wait
// nothing would be left of it, and wire 3 has no renewal that could refresh it. But a server
// answers in the order in which it decides, so a grant is no older than the last probe that
// was answered before it.
func freshnessInterval(cn *conn, r *request) time.Duration {
	if cn.features.renewal || r.wait == 0 {
		return 2 * forever
	}
	return r.lease / probesPerLease
}
