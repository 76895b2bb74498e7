package transport

import (
	"net"
	"strings"

	"ticketing/consensus"
	"ticketing/loop/internal/socket"
)

// Under heavy loss, the congestion control BBR holds back even a few small messages for seconds, and so costs locks. A
// connection between nearby members uses Reno in its place. But a little loss makes Reno too slow for a snapshot, so
// BBR returns while one is sent.

// avoidBBR returns the algorithm that it has replaced, such as bbr or bbr3, or "".
func avoidBBR(nc net.Conn) (replaced string) {
	algorithm, roundTrip := socket.CongestionOf(nc)
	if !strings.HasPrefix(algorithm, "bbr") || roundTrip >= nearbyRoundTrip {
		return ""
	}
	socket.SetCongestion(nc, "reno") // unlike CUBIC, it is in every kernel, and by default needs no privilege
	return algorithm
}

// reviewCongestion calls avoidBBR from time to time. Once is not enough, because loss or a queue can make the first few
// round trips too long.
func (o *outgoing) reviewCongestion(now consensus.MonotonicTime) {
	if o.replacedBBR == "" && now >= o.reviewAt {
		o.replacedBBR = avoidBBR(o.socket)
		o.reviewAt = now + consensus.MonotonicTime(congestionReview)
	}
}

// restoreBBR undoes avoidBBR for snapshotPause.
func (o *outgoing) restoreBBR(now consensus.MonotonicTime) {
	if o.replacedBBR != "" {
		socket.SetCongestion(o.socket, o.replacedBBR)
		o.replacedBBR = ""
	}
	o.reviewAt = now + consensus.MonotonicTime(snapshotPause)
}
