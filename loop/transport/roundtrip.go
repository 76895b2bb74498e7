package transport

import (
	"fmt"
	"time"

	"github.com/VictoriaMetrics/metrics"

	"ticketing/consensus"
	"ticketing/internal/recent"
	"ticketing/loop/internal/latency"
)

// advisedRoundTrips is how many round trips an election timeout should last.
const advisedRoundTrips = 5

// roundTrips watches how long a member takes to answer.
type roundTrips struct {
	seconds    *metrics.PrometheusHistogram
	lately     *recent.Durations
	distance   distance
	slowSince  consensus.MonotonicTime // 0: its last answer was in time
	quietUntil consensus.MonotonicTime
}

// distance is the shortest recent round trip to a member. Queues and pauses only ever add to it.
type distance struct {
	shortest time.Duration // 0: the member has never answered within distanceMax
	expires  consensus.MonotonicTime
}

// note takes a round trip that has ended at now. queued says that messages to the member wait on this machine. A narrow
// link then delays every answer for as long as the load lasts, so the figure from before must not expire.
func (d *distance) note(now consensus.MonotonicTime, took time.Duration, queued bool) {
	renewed := now + consensus.MonotonicTime(distanceLife)
	if queued {
		d.expires = renewed
	}
	if took <= distanceMax && (d.shortest == 0 || took < d.shortest || now >= d.expires) {
		d.shortest, d.expires = took, renewed
	}
}

func newRoundTrips(set *metrics.Set, to consensus.NodeID) roundTrips {
	return roundTrips{seconds: latency.NewHistogram(set, roundTripMetric(to)), lately: new(recent.Durations)}
}

func roundTripMetric(to consensus.NodeID) string {
	return fmt.Sprintf(`ticketd_peer_round_trip_seconds{peer="%d"}`, to)
}

// timeAnswer measures round trips by the messages that echo this node's clock, and warns if
// they are too long. A promise includes two syncs, so it stays out of the histogram. It counts
// for the warning and for Link, because there are no heartbeats if no election ever succeeds.
func (t *Transport) timeAnswer(from *member, m *consensus.Message) {
	if m.Type != consensus.MsgHeartbeatResponse && m.Type != consensus.MsgPromise {
		return
	}
	route := from.route.Load()
	if route == nil {
		return // it has become a contact in this very round, and has no histogram yet
	}
	now := t.driver.Clock()
	if m.Sent > now {
		return // it answers a process from before a reboot
	}
	took := time.Duration(now - m.Sent)
	if m.Type == consensus.MsgHeartbeatResponse {
		from.roundTrips.seconds.Update(took.Seconds())
	}
	from.roundTrips.lately.Add(time.Duration(now), took)
	from.roundTrips.distance.note(now, took, from.out != nil && from.out.writer.HasQueue())
	if from.roundTrips.warningDue(m.Sent, now, t.cfg.ElectionTimeout) {
		t.warnOfRoundTrips(from, route.address, took)
	}
}

// warnOfRoundTrips advises a longer election timeout only for a member that is far away. It would not shorten a queue, and
// would make every failover last as long.
func (t *Transport) warnOfRoundTrips(m *member, address string, took time.Duration) {
	shortest := m.roundTrips.distance.shortest
	log := t.driver.Log.With("node", m.id, "address", address, "round_trip", took.Round(time.Millisecond).String(),
		"shortest", shortest.Round(time.Microsecond).String(), "election_timeout", t.cfg.ElectionTimeout.String())
	if advised := advisedRoundTrips * shortest; advised > t.cfg.ElectionTimeout {
		log.Warn("round trips are too long for --election-timeout: a leader steps down unless a majority answers "+
			"within it; raise it on all members, or check the link and that member's load", "advised", advised.Round(10*time.Millisecond).String())
		return
	}
	log.Warn("messages to a member wait in a queue: the link is too narrow for the load or loses packets, or that member is too busy")
}

// warningDue notes an answer. One pause delays many answers at once, so a member counts
// as slow only if a message that was sent after a late answer is answered late too.
func (r *roundTrips) warningDue(sent, now consensus.MonotonicTime, electionTimeout time.Duration) bool {
	switch {
	case time.Duration(now-sent) <= electionTimeout/2:
		r.slowSince = 0
	case r.slowSince == 0:
		r.slowSince = now
	case sent >= r.slowSince && now >= r.quietUntil:
		r.quietUntil = now + consensus.MonotonicTime(logRepeatInterval)
		return true
	}
	return false
}
