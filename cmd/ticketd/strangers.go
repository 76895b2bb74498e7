package main

import (
	"log/slog"
	"net"
	"net/http"
	"sync"
	"time"

	"github.com/VictoriaMetrics/metrics"

	"ticketing/proto"
)

// strangersInterval is the least time between two lines about strangers on the HTTP
// port that are of one kind.
const strangersInterval = 10 * time.Second

// httpPortLine is what a lock client is told that waits at the HTTP port.
var httpPortLine = proto.AppendTurnedAway(nil, proto.HTTPPort)

// seldom lets one call through in each interval. Any goroutine.
type seldom struct {
	mu   sync.Mutex
	last time.Time
}

func (s *seldom) now() bool {
	s.mu.Lock()
	defer s.mu.Unlock()
	if !s.last.IsZero() && time.Since(s.last) < strangersInterval {
		return false
	}
	s.last = time.Now()
	return true
}

// lostTeller returns what is told of those who say nothing on the HTTP port.
func lostTeller(listen string, log *slog.Logger) func(from net.Addr) {
	var line seldom
	return func(from net.Addr) {
		if line.now() {
			log.Warn("a lock client connected to the HTTP port; lock clients must use --listen",
				"from", from, "listen", listen)
		}
	}
}

// refusedTeller returns what is told of requests with a wrong admin token.
func refusedTeller(set *metrics.Set, log *slog.Logger) func(*http.Request) {
	count := set.NewCounter("ticketd_admin_token_failures_total")
	var line seldom
	return func(r *http.Request) {
		count.Inc()
		if line.now() {
			log.Warn("request rejected: wrong admin token", "from", r.RemoteAddr, "path", r.URL.Path)
		}
	}
}
