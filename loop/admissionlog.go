package loop

import (
	"cmp"
	"fmt"
	"log/slog"
	"sync"

	"golang.org/x/time/rate"

	"ticketing/lock"
	"ticketing/loop/internal/admission"
)

// admissionLog says who is evicted and who is refused. Each message has a rate limit for each name, so
// that one team's leak does not hide what happens to another. Any goroutine may use it.
type admissionLog struct {
	log      *slog.Logger
	metrics  *loopMetrics
	registry *admission.Registry
	limits   sync.Map // of *rate.Sometimes, by message and name
}

const (
	logEvicted   = "--max-conns is reached: closed an idle connection to make room for another client"
	logRefused   = "--max-conns is reached: refused a connection"
	logOverQuota = "max_connections is reached: further connections of this name cannot acquire locks, and are closed when idle"
)

func (a *admissionLog) sometimes(message, name string, f func()) {
	limit, _ := a.limits.LoadOrStore([2]string{message, name}, &rate.Sometimes{Interval: admissionLogInterval})
	limit.(*rate.Sometimes).Do(f)
}

func shownName(name string) string { return cmp.Or(name, "(none)") }

func (a *admissionLog) evicted(v admission.Victim, newcomer *conn) {
	if v.Unwanted {
		return // it has been reported for its quota or its secret
	}
	name := v.Account.Name
	a.metrics.set.GetOrCreateCounter(fmt.Sprintf("ticketd_connections_evicted_total{name=%q}", name)).Inc()
	a.sometimes(logEvicted, name, func() {
		a.log.Warn(logEvicted, "name", shownName(name), "client", connOf(v.Conn).link.remote(), "revoked", v.Account.Revoked,
			"name_connections", v.NameConns, "host_connections", v.HostConns,
			"for_name", shownName(newcomer.account.Name), "for_host", hostOf(newcomer.client.Address))
	})
}

// refusedName reports a client that has authenticated.
func (a *admissionLog) refusedName(c *conn) {
	a.metrics.set.GetOrCreateCounter(fmt.Sprintf("ticketd_connections_refused_total{name=%q}", c.account.Name)).Inc()
	a.refused(shownName(c.account.Name), c.link.remote())
}

func (a *admissionLog) refused(name, client string) {
	a.sometimes(logRefused, name, func() {
		counts, largest := a.registry.Counts(), lock.User{}
		for u, conns := range counts.ByHost {
			if cmp.Or(counts.ByName[u.Name]-counts.ByName[largest.Name], conns-counts.ByHost[largest]) > 0 {
				largest = u
			}
		}
		a.log.Warn(logRefused, "name", name, "client", client, "largest_name", shownName(largest.Name),
			"name_connections", counts.ByName[largest.Name], "largest_host", largest.Host, "host_connections", counts.ByHost[largest])
	})
}

func (a *admissionLog) overQuota(c *conn) {
	a.sometimes(logOverQuota, c.account.Name, func() {
		a.log.Warn(logOverQuota, "name", c.account.Name, "client", c.link.remote(), "max_connections", c.account.MaxConns)
	})
}
