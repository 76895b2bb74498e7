package server

import (
	"cmp"
	"crypto/tls"
	"log/slog"
	"sync"

	"github.com/VictoriaMetrics/metrics"
	"golang.org/x/time/rate"

	"ticketing/internal/credentials"
	"ticketing/loop"
	"ticketing/node/edge"
)

// Credentials are the server's secrets and certificates. Any field may be nil.
type Credentials struct {
	Clients        *credentials.Clients
	AdminSecrets   *credentials.Reloadable[[][]byte]
	ClusterSecrets *credentials.Reloadable[[][]byte]
	TLS            *credentials.Reloadable[*credentials.Certificate]
	PeerTLS        *credentials.Reloadable[*credentials.Certificate]
}

// configOf returns a getter for the current TLS configuration, or nil without a
// certificate.
func configOf(c *credentials.Reloadable[*credentials.Certificate]) func() *tls.Config {
	if c == nil {
		return nil
	}
	return func() *tls.Config { return c.Get().Config }
}

// watcher registers the credentials' metrics and returns the watcher that reloads them.
func (k *Credentials) watcher(set *metrics.Set, log *slog.Logger) *credentials.Watcher {
	w := credentials.NewWatcher(log)
	staleGauge := func(flag string, of interface{ Stale() bool }) {
		set.NewGauge(`ticketd_credentials_outdated{flag="`+flag+`"}`, func() float64 {
			if of.Stale() {
				return 1
			}
			return 0
		})
	}
	for _, s := range []struct {
		flag  string
		value *credentials.Reloadable[[][]byte]
	}{{"auth-token-file", k.Clients.Unnamed}, {"admin-token-file", k.AdminSecrets}, {"cluster-secret-file", k.ClusterSecrets}} {
		if s.value != nil {
			w.Secrets(s.value)
			staleGauge(s.flag, s.value)
		}
	}
	k.Clients.Denied = logDenied(set, log)
	if rights := k.Clients.Rights; rights != nil {
		w.Rights(rights)
		staleGauge("rights-file", rights)
	}
	for _, c := range []struct {
		flag  string
		value *credentials.Reloadable[*credentials.Certificate]
	}{{"tls-cert", k.TLS}, {"peer-tls-cert", k.PeerTLS}} {
		if c.value != nil {
			w.Certificate(c.value)
			staleGauge(c.flag, c.value)
			set.NewGauge(`ticketd_certificate_expiry_timestamp_seconds{flag="`+c.flag+`"}`, func() float64 {
				return float64(c.value.Get().Leaf.NotAfter.Unix())
			})
		}
	}
	return w
}

// loopAuth gives connections rights only if there is a file of them.
func loopAuth(clients *credentials.Clients) loop.Auth {
	auth := loop.Auth{Secrets: clients.Secrets}
	if clients.Rights != nil {
		auth.Rights = func(secret []byte, address string) edge.Rights {
			session, _ := clients.Authenticate(secret, address) // if it was just removed, it has no rights
			return session
		}
	}
	return auth
}

// logDenied returns a function that counts and logs a missing right. Each name has its
// own rate limit, so that one misconfigured team does not hide another.
func logDenied(set *metrics.Set, log *slog.Logger) func(*credentials.DeniedError) {
	count := set.NewCounter("ticketd_denied_requests_total")
	var limits sync.Map
	return func(e *credentials.DeniedError) {
		count.Inc()
		limit, _ := limits.LoadOrStore(e.Name, &rate.Sometimes{Interval: warningInterval})
		limit.(*rate.Sometimes).Do(func() {
			log.Warn("request denied: missing right", "name", cmp.Or(e.Name, "(removed secret)"), "right", e.Right, "key", e.Key, "from", e.Address)
		})
	}
}
