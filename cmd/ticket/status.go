package main

import (
	"cmp"
	"context"
	"fmt"
	"net/http"
	"net/url"
	"strconv"
	"strings"
	"sync"
	"time"

	"ticketing/internal/api"
	"ticketing/internal/dial"
)

// remarkPatience is how long status waits for a member that could only add a remark. Its HTTP
// port may well be closed to this machine.
const remarkPatience = time.Second

// serverStatus is a server's /status.
type serverStatus struct {
	server url.URL
	body   []byte

	api.Status
	// These hide fields of Status, to tell which releases lack them.
	Places       *api.Places `json:"places"`        // nil from release 1.0.0
	SurvivesLoss *bool       `json:"survives_loss"` // nil from releases 1.0.0 and 1.1.0

	// views are set by askMembers: the other members' own status, in the order of Members, or nil.
	views []*serverStatus
	// hasUncheckedDisk is set by completeUnreported if some member does not check its own disk.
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
		a.askMembers(s)
		s.completeUnreported()
		s.completeLearners()
	}
	parts := []string{out.paint.as(s.verdict()) + "\n"}
	if s.Cluster != "" {
		parts = append(parts, s.memberTable().render(out.paint))
	}
	if remarks := s.remarks(out.paint); remarks != "" {
		parts = append(parts, remarks)
	}
	return out.print("%s", strings.Join(append(parts, s.details().render(out.paint)), "\n"))
}

// askMembers fills in s.views, for what only each member itself knows.
func (a *adminClient) askMembers(s *serverStatus) {
	s.views = make([]*serverStatus, len(s.Members))
	var asking sync.WaitGroup
	for i, m := range s.Members {
		if !m.Up || m.Node == s.Node {
			continue
		}
		asking.Go(func() {
			patience := remarkPatience
			if m.Unreported || s.released() {
				patience = dialPatience // the verdict depends on it
			}
			ctx, cancel := context.WithTimeout(context.Background(), patience)
			defer cancel()
			if view := a.statusOfMember(ctx, s, m.HTTP); view != nil && view.Node == m.Node {
				s.views[i] = view
			}
		})
	}
	asking.Wait()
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
	cluster := api.Assess(s.Members, s.Change)
	switch {
	case !s.Ready:
		return red, "NOT READY: " + s.NotReady
	case s.GrantsInS > 0:
		return yellow, "DEGRADED: no lock is granted for another " + api.Seconds(s.GrantsInS) + ", so that the leases from before the recovery can end"
	case s.Cluster == "":
		return green, "OK: the standalone server is ready"
	case cluster.Summary() != "":
		return yellow, fmt.Sprintf("DEGRADED: cluster %s has a leader, but %s", s.Cluster, cluster.Summary())
	}
	voters := len(api.Voters(s.Members))
	if voters == 1 {
		return green, fmt.Sprintf("OK: cluster %s is ready; it has only one voter, and stops if that is lost", s.Cluster)
	}
	verdict := fmt.Sprintf("OK: cluster %s has a leader, and all %d voters are up", s.Cluster, voters)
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
	case m.Condition != "" && m.Condition != m.Role && m.Condition != m.Kind:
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
			link = s.server.Scheme + "://" + m.HTTP
		}
		role := cmp.Or(m.Role, "-")
		if !m.IsVoter() {
			role = m.Kind
		}
		t.add(seen, strconv.Itoa(m.Node), role, state, lag, m.Client, link)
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
