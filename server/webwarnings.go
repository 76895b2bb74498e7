package server

import (
	"log/slog"
	"net"
	"net/http"
	"time"

	"github.com/VictoriaMetrics/metrics"
	"golang.org/x/time/rate"
)

// warningInterval limits how often a warning that clients can cause is logged.
const warningInterval = 10 * time.Second

// logRefusedProxyHeader returns a function that warns about a PROXY header on an HTTP port.
func logRefusedProxyHeader(log *slog.Logger) func(warning string, from net.Addr, err error) {
	line := rate.Sometimes{Interval: warningInterval}
	return func(warning string, from net.Addr, err error) {
		attrs := []any{"client", from}
		if err != nil {
			attrs = append(attrs, "error", err)
		}
		line.Do(func() { log.Warn(warning, attrs...) })
	}
}

// logWrongAdminSecret returns a function that counts and logs a rejected request.
func logWrongAdminSecret(set *metrics.Set, log *slog.Logger) func(*http.Request) {
	count := set.NewCounter("ticketd_admin_token_failures_total")
	line := rate.Sometimes{Interval: warningInterval}
	return func(r *http.Request) {
		count.Inc()
		line.Do(func() {
			log.Warn("request rejected: wrong admin or client secret", "from", r.RemoteAddr, "path", r.URL.Path)
		})
	}
}
