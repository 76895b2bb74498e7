// Package external connects a run to what its user brings: a cluster that is already
// running, a script that injects faults, and a program that acts as a workload.
//
// It is not part of the Go API.
package external

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"net/url"
	"time"

	"ticketing/internal/api"
	"ticketing/internal/connection"
	"ticketing/internal/sleep"
	"ticketing/jepsen/workload"
)

const (
	attachTimeout = time.Minute      // for the checks of Attach, and to find a leader
	logInTimeout  = 10 * time.Second // a port for TLS never answers a client without it
	probeTimeout  = 2 * time.Second  // before Leader gives up on a node, which may be paused
)

// Options say how to get into a cluster.
type Options struct {
	Members []Member
	Folder  connection.Folder
	Files   connection.Files
	// TLS says whether the connections for locks use it. If it is nil, they do
	// if the folder has a CA, or if the members accept nothing else.
	TLS *bool
	// Clients is how many the run will have.
	Clients int
	// Note gets warnings, and what else the user should know.
	Note func(string)
}

// Attach checks that the members form one whole cluster in which a run can take locks.
// It returns when the cluster grants, which a new one does only after its waiting period.
func Attach(ctx context.Context, o Options) (*Cluster, error) {
	a, err := newAttacher(o)
	if err != nil {
		return nil, err
	}
	if err := a.examine(ctx); err != nil {
		return nil, a.advise(err)
	}
	if err := a.awaitGrants(ctx); err != nil {
		return nil, err
	}
	return a.cluster, nil
}

func (a *attacher) examine(ctx context.Context) error {
	ctx, cancel := context.WithTimeout(ctx, attachTimeout)
	defer cancel()
	given, err := a.givenServers()
	if err != nil {
		return err
	}
	first, err := a.logInOverHTTP(ctx, given[0])
	if err != nil {
		return fmt.Errorf("attach to %s: %w", a.Members[0].HTTP, err)
	}
	c := a.cluster
	if c.nodes, err = a.findNodes(ctx, given, &first); err != nil {
		return err
	}
	c.InMemory = first.Memory != nil
	if *cmp.Or(a.TLS, new(a.Folder.HTTPS || first.Settings[api.SettingSecretsDir] == api.Set)) {
		c.tls = a.tls.Clone() // the HTTP transport may add its protocols to its own
	}
	for n := 1; n <= c.Size(); n++ {
		if err := a.examineNode(ctx, n, first.Fingerprint); err != nil {
			return fmt.Errorf("attach to node %d with the HTTP address %s: %w", n, c.nodes[n-1].http.Host, err)
		}
	}
	a.warnOfSettings(first.Settings)
	return a.fitToRights(ctx, given[0])
}

func (a *attacher) givenServers() (servers []url.URL, err error) {
	for _, m := range a.Members {
		server, err := a.Folder.Server(m.HTTP)
		if err != nil {
			return nil, fmt.Errorf("--attach %q: %w", m.HTTP, err)
		}
		servers = append(servers, server)
	}
	return servers, nil
}

// findNodes returns the nodes with their HTTP addresses. Unless the user has numbered them, it takes those from
// the member list in first, because one name may stand for all members.
func (a *attacher) findNodes(ctx context.Context, given []url.URL, first *api.Status) (nodes []node, err error) {
	if a.Members[0].Node != 0 {
		for i, m := range a.Members {
			nodes = append(nodes, node{http: given[i], wire3: m.Wire3})
		}
		return nodes, nil
	}
	for _, server := range given[1:] {
		switch s, err := a.status(ctx, server); {
		case err != nil:
			return nil, fmt.Errorf("attach to %s: %w", server.Host, err)
		case s.Fingerprint != first.Fingerprint:
			return nil, fmt.Errorf("%s is not in the same cluster as %s", server.Host, given[0].Host)
		}
	}
	if size := len(first.Members); size != 3 && size != 5 {
		return nil, fmt.Errorf("a run needs a cluster of three or five members, and that of %s has %d", given[0].Host, size)
	}
	for i, m := range first.Members {
		listed := url.URL{Scheme: given[0].Scheme, Host: m.HTTP}
		switch {
		case m.Node != i+1:
			return nil, fmt.Errorf("a run needs members whose numbers have no gap, and there is no node %d", i+1)
		case m.HTTP == "" || connection.IsLocal(listed) && !connection.IsLocal(given[0]):
			return nil, fmt.Errorf("node %d lists no HTTP address that this machine can reach: give --attach N=HOST:PORT for each member", m.Node)
		}
		nodes = append(nodes, node{http: listed})
	}
	return nodes, nil
}

// examineNode fills in the other addresses of node n, and tries them.
func (a *attacher) examineNode(ctx context.Context, n int, fingerprint string) error {
	c := a.cluster
	addrs := &c.nodes[n-1]
	s, err := a.status(ctx, addrs.http)
	self := s.Self()
	limit := time.Duration(s.MaxLeaseS * float64(time.Second))
	switch {
	case err != nil:
		return err
	case self.Node != n || len(s.Members) != c.Size():
		return fmt.Errorf("it is node %d of %d", s.Node, len(s.Members))
	case s.Fingerprint != fingerprint:
		return errors.New("it is not in the same cluster as node 1")
	case limit != 0 && limit < workload.MaxLeaseLeast:
		return fmt.Errorf("its --max-lease is %v, and the workloads need at least %v", limit, workload.MaxLeaseLeast)
	}
	if limit != 0 {
		c.MaxLease = min(limit, cmp.Or(c.MaxLease, limit))
	}
	addrs.peer = self.Peer
	addrs.client = self.Client
	if c.UsesTLS() && self.TLS != "" {
		addrs.client = self.TLS
	}
	return a.probe(ctx, n, fingerprint)
}

// warnOfSettings names those under which right answers look wrong to the checks.
func (a *attacher) warnOfSettings(settings map[string]string) {
	if settings["wait-zero"] == "block" {
		a.Note("the members run with --wait-zero=block, so the checks may report violations that are none")
	}
	if settings["release-on-disconnect"] == api.Set {
		a.Note("the members run with --release-on-disconnect, so the checks may report violations that are none")
	}
}

// awaitGrants sits out a waiting period, in which free keys would look held.
func (a *attacher) awaitGrants(ctx context.Context) error {
	for {
		leader, err := a.cluster.leaderStatus(ctx)
		if err != nil || leader.GrantsInS == 0 {
			return err
		}
		left := time.Duration(leader.GrantsInS*float64(time.Second)).Truncate(time.Second) + time.Second
		a.Note(fmt.Sprintf("the cluster is in its waiting period, so the run begins in %v", left))
		if !sleep.For(ctx, left) {
			return ctx.Err()
		}
	}
}
