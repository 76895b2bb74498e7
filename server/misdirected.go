package server

import (
	"log/slog"
	"net"
	"net/http"
	"time"

	"github.com/VictoriaMetrics/metrics"
	"golang.org/x/time/rate"

	"ticketing/proto"
)

// warningInterval limits how often a warning that clients can cause is logged.
const warningInterval = 10 * time.Second

// httpPortLine is the rejection sent to a lock client on the HTTP port.
var httpPortLine = proto.AppendRejected(nil, proto.HTTPPort)

// logMisdirectedClient returns a function that warns about a lock client on the HTTP
// port.
func logMisdirectedClient(listen string, log *slog.Logger) func(from net.Addr) {
	line := rate.Sometimes{Interval: warningInterval}
	return func(from net.Addr) {
		line.Do(func() {
			log.Warn("a connection to the HTTP port sent nothing; if it is a lock client, it must use --listen", "from", from, "listen", listen)
		})
	}
}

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
