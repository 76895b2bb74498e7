package main

import (
	"cmp"
	"log/slog"
	"sync"

	"github.com/VictoriaMetrics/metrics"
	"golang.org/x/time/rate"

	"ticketing/internal/credentials"
	"ticketing/loop"
	"ticketing/node/edge"
)

// readRights returns nil without --rights-file. With it, no port may be left open.
func (f *serveFlags) readRights() (*credentials.Reloadable[*credentials.Rights], error) {
	switch {
	case f.RightsFile == "":
		return nil, nil
	case f.Insecure:
		return nil, usage("--rights-file and --insecure are mutually exclusive")
	case f.Cluster != "" && f.ClusterSecretFile == "":
		return nil, usage("--rights-file requires --cluster-secret-file in a cluster, even on loopback")
	}
	rights, err := credentials.LoadRights("--rights-file", f.RightsFile)
	if err != nil {
		return nil, usageError{err}
	}
	return rights, nil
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
