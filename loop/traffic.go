package loop

import (
	"time"

	"ticketing/consensus"
	"ticketing/internal/traffic"
	"ticketing/lock"
	"ticketing/node/edge"
)

// reportTraffic passes the edge's counts to the meter at the end of the second in which they began. So
// the event loops share nothing for each request, and an idle one is not woken.
func (f *frontend) reportTraffic() {
	const second = consensus.MonotonicTime(time.Second)
	switch {
	case !f.edge.HasTraffic():
		return
	case f.trafficDue == 0:
		f.trafficDue = f.now - f.now%second + second
	case f.now >= f.trafficDue:
		began := time.Duration(f.trafficDue - second)
		f.edge.TakeTraffic(func(t *edge.Traffic) {
			f.traffic.Add(began, lock.UserOf(t.Name, t.Address), traffic.Counts{Requests: t.Requests, Refusals: t.Refusals})
		})
		f.trafficDue = 0
	}
	f.timer.set(f.trafficDue, f.now)
}

// CountRefusedCall counts an HTTP caller's acquire that was refused before it could reach an edge.
// Any goroutine.
func (s *Server) CountRefusedCall(name, address string) {
	s.traffic.Add(time.Duration(s.cfg.Clock()), lock.UserOf(name, address), traffic.Counts{Requests: 1, Refusals: 1})
}

// TotalTraffic returns the counts of each name since the start. They lag by up to a second. Any goroutine.
func (s *Server) TotalTraffic() map[string]traffic.Counts { return s.traffic.Totals() }

// RecentTraffic returns the counts of the last traffic.Period. Any goroutine.
func (s *Server) RecentTraffic() (names map[string]traffic.Counts, users map[lock.User]traffic.Counts) {
	return s.traffic.Recent(time.Duration(s.cfg.Clock()))
}
