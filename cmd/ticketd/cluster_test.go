package main

import (
	"fmt"
	"path/filepath"
	"strings"
	"testing"
)

// docs/internals/SPEC.md D23, D25: three members with new stores form a cluster. The leader answers, and
// followers redirect.
func TestThreeMembersFormAClusterAndServe(t *testing.T) {
	t.Parallel()
	secret := filepath.Join(t.TempDir(), "secret")
	write(t, secret, "one\ntwo\n")
	c := servingTrio(t, "--cluster-secret-file", secret)
	c.grant("k")
	c.settle(func() error {
		leader := c.leader()
		for n := 1; n <= 3; n++ {
			if err := c.knowsLeader(n, leader); err != nil {
				return err
			}
		}
		return nil
	})
	for n := 1; n <= 3; n++ {
		c.must(c.Stop(n))
		_, stdout, stderr := outcome(t, command("version", "--data-dir", c.Dir(n)))
		if !strings.Contains(stdout, "standing voter, after 1 starts\n") || strings.Count(stdout, "\nknows ") != 3 {
			t.Errorf("version of node %d: %q, %q", n, stdout, stderr)
		}
	}
}

// knowsLeader checks that a node names the leader to clients and operators.
func (c *trio) knowsLeader(n, leader int) error {
	role, addr := "follower", c.Addrs()[leader-1]
	if n == leader {
		role = "leader"
	} else if got, err := c.ask(n, acquire(0, 600, 1, "k")); err != nil || got.Op != 'M' || got.Text != addr {
		return fmt.Errorf("node %d answers %+v (%v), and node %d at %s leads", n, got, err, leader, addr)
	}
	s, err := c.Status(c.t.Context(), n)
	if err != nil || s.Mode != "cluster" || s.Cluster != "fleet" || s.Node != n || s.Role != role || s.Leader != addr ||
		s.Ballot == "0.0" || !s.Durable {
		return fmt.Errorf("node %d, a %s, reports %+v, %v", n, role, s, err)
	}
	page := c.metrics(n)
	for _, want := range []string{`ticketd_role{role="` + role + `"} 1`, "ticketd_peers_connected 2", "ticketd_ballot_round ",
		"ticketd_log_commit_slot ", "ticketd_leader_changes_total "} {
		if !strings.Contains(page, want) {
			return fmt.Errorf("node %d: no %q in /metrics", n, want)
		}
	}
	return nil
}

// docs/internals/SPEC.md D23: no member votes or is ready until all have connected.
func TestTwoOfThreeFreshMembersDoNothing(t *testing.T) {
	c := newTrio(t)
	c.must(c.Start(1))
	c.must(c.Start(2))
	c.wait("they have met", func() bool { return strings.Contains(c.metrics(1), "ticketd_peers_connected 1") })
	if s := c.status(1); s.Role != "learner" || s.Leader != "" || c.ready(1) || c.ready(2) {
		t.Errorf("node 1 reports %+v", s)
	}
	if got := must(t)(c.ask(1, acquire(0, 60, 1, "k"))); got.Op != 'E' || got.Text != "no_leader" {
		t.Errorf("it answers %+v", got)
	}
	c.must(c.Start(3))
	c.grant("k")
}
