package main

import (
	"cmp"
	"context"
	"fmt"
	"net/http"
	"net/url"
	"strconv"
	"strings"
	"time"

	"ticketing/internal/api"
	"ticketing/internal/dial"
)

// serverStatus is the part of /status that ticket uses.
type serverStatus struct {
	server url.URL
	body   []byte

	Version, Cluster, Role, Leader, Fingerprint string
	Node, Keys, Waiters, Conns                  int
	Ready, Durable                              bool

	LeaderHTTP string  `json:"leader_http"`
	NotReady   string  `json:"not_ready"`
	UptimeS    float64 `json:"uptime_s"`
	Members    []api.Member
	Rules      struct {
		Active, Newest int
		WaitingFor     string `json:"waiting_for"`
	}
	Places       *api.Places // nil from release 1.0.0
	SurvivesLoss *bool       `json:"survives_loss"` // nil from releases 1.0.0 and 1.1.0

	// hasUncheckedDisk is set by askUnreported if some member does not check its own disk.
	hasUncheckedDisk bool
}

// released reports whether the server runs release 1.0.0 or 1.1.0.
func (s *serverStatus) released() bool { return s.SurvivesLoss == nil }

func (s *serverStatus) leads() bool { return s.Role == "single" || s.Role == "leader" && s.Ready }

// Run shows the status of the only server given, or else of the leader.
func (f *statusFlags) Run(a *adminClient, out *output) (err error) {
	var s *serverStatus
	switch {
	case f.Ready:
		return checkReady(a, out)
	case len(a.servers) == 1:
		s, err = a.status(context.Background(), a.servers[0])
	default:
		s, err = a.findLeader()
	}
	if err != nil {
		return a.explain(err)
	}
	if out.json {
		a.announce(out, s.server)
		return out.print("%s", s.body)
	}
	if s.Cluster != "" && s.Ready {
		a.askUnreported(s)
	}
	parts := []string{out.paint.as(s.verdict()) + "\n"}
	if s.Cluster != "" {
		parts = append(parts, s.memberTable().render(out.paint))
	}
	return out.print("%s", strings.Join(append(parts, s.details().render(out.paint)), "\n"))
}

// checkReady succeeds if any of the servers is ready.
func checkReady(a *adminClient, out *output) error {
	_, server, err := dial.First(context.Background(), a.servers, func(ctx context.Context, server url.URL) ([]byte, error) {
		return a.ask(ctx, server, http.MethodGet, "/readyz", nil)
	}, nil)
	if err != nil {
		return a.explain(err)
	}
	a.announce(out, server)
	return nil
}

// verdict says in one line whether all is well.
func (s *serverStatus) verdict() (textStyle, string) {
	cluster := api.Assess(s.Members)
	switch {
	case !s.Ready:
		return red, "NOT READY: " + s.NotReady
	case s.Cluster == "":
		return green, "OK: the standalone server is ready"
	case cluster.Summary() != "":
		return yellow, fmt.Sprintf("DEGRADED: cluster %s has a leader, but %s", s.Cluster, cluster.Summary())
	}
	verdict := fmt.Sprintf("OK: cluster %s has a leader, and all %d members are up", s.Cluster, len(s.Members))
	if s.hasUncheckedDisk {
		return green, verdict + "; members of an older release do not check their disks"
	}
	return green, verdict + "; it would survive the loss of any one"
}

// memberState is the column STATE.
func (s *serverStatus) memberState(m *api.Member) (textStyle, string) {
	switch {
	case m.Condition == api.ConditionDiskHung, m.Condition == api.ConditionStoreLost:
		return red, m.Condition
	case !m.Up && m.Node == s.Node:
		return yellow, "unready"
	case !m.Up:
		return red, "down"
	case m.Condition != "" && m.Condition != m.Role:
		return yellow, m.Condition
	}
	return plain, "up"
}

func (s *serverStatus) memberTable() *table {
	var t table
	t.add(bold, "NODE", "ROLE", "STATE", "LAG", "ADDRESS", "HTTP")
	for _, m := range s.Members {
		seen, state := s.memberState(&m)
		lag, link := "-", "-"
		if m.Lag != nil {
			lag = strconv.FormatUint(*m.Lag, 10)
		}
		if m.HTTP != "" {
			link = "http://" + m.HTTP
		}
		t.add(seen, strconv.Itoa(m.Node), cmp.Or(m.Role, "-"), state, lag, m.Client, link)
	}
	return &t
}

// details uses the names in /status where it shows the same values.
func (s *serverStatus) details() *table {
	var t table
	add := func(name string, value any) { t.add(plain, name, fmt.Sprint(value)) }
	add("server", &s.server)
	add("role", s.Role)
	add("leader", s.Leader)
	for _, m := range s.Members {
		if m.Fallback != "" {
			add("fallback", fmt.Sprintf("node %d is dialled at %s, because its listed name does not answer", m.Node, m.Fallback))
		}
	}
	add("version", s.Version)
	if r := s.Rules; r.WaitingFor != "" {
		add("rules", fmt.Sprintf("version %d; the switch to version %d is waiting for %s", r.Active, r.Newest, r.WaitingFor))
	} else if r.Active != 0 { // release 1.0.0 does not report it
		add("rules", fmt.Sprint("version ", r.Active))
	}
	add("uptime", time.Duration(s.UptimeS)*time.Second)
	add("durable", s.Durable)
	add("keys", s.Keys)
	add("waiters", s.Waiters)
	if p := s.Places; p != nil {
		add("places", fmt.Sprintf("%d detached now; %d kept, %d resumed, %d given up", p.Detached, p.Kept, p.Resumed, p.GivenUp))
	}
	add("conns", s.Conns)
	add("fingerprint", s.Fingerprint)
	return &t
}
