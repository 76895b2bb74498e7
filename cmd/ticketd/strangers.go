package main

import (
	"log/slog"
	"net"
	"net/http"
	"time"

	"github.com/VictoriaMetrics/metrics"
	"golang.org/x/time/rate"

	"ticketing/proto"
)

// strangersInterval is the least time between two lines about strangers on the HTTP
// port that are of one kind.
const strangersInterval = 10 * time.Second

// httpPortLine is what a lock client is told that waits at the HTTP port.
var httpPortLine = proto.AppendTurnedAway(nil, proto.HTTPPort)

// lostTeller returns what is told of those who say nothing on the HTTP port.
func lostTeller(listen string, log *slog.Logger) func(from net.Addr) {
	line := rate.Sometimes{Interval: strangersInterval}
	return func(from net.Addr) {
		line.Do(func() {
			log.Warn("a lock client connected to the HTTP port; lock clients must use --listen", "from", from, "listen", listen)
		})
	}
}

// refusedTeller returns what is told of requests with a wrong admin token.
func refusedTeller(set *metrics.Set, log *slog.Logger) func(*http.Request) {
	count := set.NewCounter("ticketd_admin_token_failures_total")
	line := rate.Sometimes{Interval: strangersInterval}
	return func(r *http.Request) {
		count.Inc()
		line.Do(func() {
			log.Warn("request rejected: wrong admin token", "from", r.RemoteAddr, "path", r.URL.Path)
		})
	}
}
