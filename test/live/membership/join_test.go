package membership

import (
	"os"
	"path/filepath"
	"strings"
	"testing"

	"ticketing/test/kit/cluster"
)

func TestJoinCanBeRepeatedAndARefusedOneChangesNothing(t *testing.T) {
	t.Parallel()
	s := runningSite(t, cluster.Options{Nodes: 1})
	m := s.newMachine()
	join := func(succeeds bool, want string, members int, args ...string) {
		t.Helper()
		cmd := s.JoinCommand(m, 1, 0)
		cmd.Args = append(cmd.Args, args...)
		out, err := cmd.CombinedOutput()
		if (err == nil) != succeeds || !strings.Contains(string(out), want) {
			t.Fatalf("%s: %v, want %q in:\n%s", args, err, want, out)
		}
		list, err := s.Members(s.ctx, 1)
		if err != nil || len(list.Members) != members {
			t.Fatalf("%s: the members are %+v, %v", args, list.Members, err)
		}
	}
	wrongSecret := t.TempDir() + "/secret"
	s.must(os.WriteFile(wrongSecret, []byte("not that of the cluster"), 0o600))
	join(false, "secret", 1, "--cluster-secret-file", wrongSecret)
	join(false, `belongs to cluster "fleet"`, 1, "--cluster", "other")
	join(false, "not part of a store", 1, "--data-dir", strings.TrimSuffix(wrongSecret, "secret"))
	join(false, "still answers", 1, "--replaces", "1")
	join(false, "node 1 still answers", 1, "--replaces", s.Machine(1).Peer)
	join(false, "typo.example is not a member", 1, "--replaces", "typo.example")
	join(false, "belongs to node 1", 1, "--address", s.Machine(1).Flag())

	join(true, "must add "+m.Client, 2)
	s.must(os.RemoveAll(m.Dir)) // as if it had been killed before it made the store
	join(true, "of node 2 in cluster fleet created", 2)
	join(true, "has already joined", 2)
	join(true, "could not check that this store is still a member", 2, "--cluster-secret-file", wrongSecret)
	join(false, "has joined as node 2, and not in the place of node 1", 2, "--replaces", "1")
	join(true, "has already joined", 2, "--replaces", "2")
	join(false, "not in the place of node 1", 2, "--replaces", s.Machine(1).Peer)
	manifests, _ := filepath.Glob(m.Dir + "/MANIFEST-*")
	s.must(os.Rename(manifests[0], wrongSecret))
	join(false, "join again with a new data directory and --replaces 2", 2, "--replaces", "2")
	s.must(os.Rename(wrongSecret, manifests[0]))

	_, err := s.Adopt(m)
	s.must(err)
	s.must(s.RemoveMembers(s.ctx, 2))
	join(false, "any more", 1)
}

// All four start before the first member, and a cluster has room for only two learners.
func TestJoinsWaitForALateClusterAndForEachOther(t *testing.T) {
	t.Parallel()
	s := newSite(t, cluster.Options{Nodes: 1})
	type result struct {
		machine *cluster.Machine
		code    int
		log     *cluster.Log
	}
	results := make(chan result, 4)
	for range cap(results) {
		m, log := s.newMachine(), new(cluster.Log)
		p, err := cluster.StartOn(m.Host, s.JoinCommand(m, 1, 0), log, nil)
		s.must(err)
		t.Cleanup(func() { _ = p.Kill() })
		go func() { results <- result{m, p.ExitCode(), log} }()
		s.await("the join waits", func() bool { return strings.Contains(log.String(), "waiting for an answer") })
	}
	s.must(s.Start(1))
	for range cap(results) {
		r := <-results
		if r.code != 0 {
			t.Fatalf("exit code %d:\n%s", r.code, r.log)
		}
		n, err := s.Adopt(r.machine)
		s.must(err)
		s.must(s.Start(n))
	}
	s.must(s.AwaitVoters(s.ctx, 5))
}

func TestAReplacementByAddressCanBeRepeated(t *testing.T) {
	t.Parallel()
	s := runningSite(t, cluster.Options{Nodes: 3})
	s.must(s.Stop(2))
	m := s.newMachine()
	join := func(want string) {
		t.Helper()
		cmd := s.JoinCommand(m, s.leader(), 0)
		cmd.Args = append(cmd.Args, "--replaces", s.Machine(2).Peer)
		if out, err := cmd.CombinedOutput(); err != nil || !strings.Contains(string(out), want) {
			t.Fatalf("%v, want %q in:\n%s", err, want, out)
		}
	}
	join("of node 2 in cluster fleet created")
	s.must(os.RemoveAll(m.Dir)) // as if it had been killed before it made the store
	join("of node 2 in cluster fleet created")
	join("has already joined")
}
