package membership

import (
	"fmt"
	"log/slog"
	"net/http"
	"regexp"
	"slices"
	"strings"
	"sync"
	"testing"
	"time"

	"ticketing/consensus"
	"ticketing/jepsen/testbed"
	"ticketing/storage"
	"ticketing/test/kit/need"
)

// metMember is in the log of a process that has got as far as another member.
var metMember = regexp.MustCompile(`connected to cluster member|rejected by peer`)

// A cloned VM or a restore drill starts copies of stores while the originals run.
func TestCopiesBesideALoadedClusterLeaveNoTrace(t *testing.T) {
	t.Parallel()
	var all sync.WaitGroup
	defer all.Wait()
	for name, choose := range map[string]func(leader, second, third int) []int{
		"a follower":                func(_, second, _ int) []int { return []int{second} },
		"the leader and a follower": func(leader, second, _ int) []int { return []int{leader, second} },
		"all members":               func(leader, second, third int) []int { return []int{leader, second, third} },
	} {
		runAtOnce(t, &all, name, func(t *testing.T) {
			// No call may fail, so a busy machine must not cause an election.
			s := newScene(t, testbed.Options{Program: ticketd(t), Args: []string{"--election-timeout", "1s"}})
			s.must(s.StartAll())
			s.awaitWhole()
			s.runCopiesUnderLoad(choose(s.roles()))
			for n := 1; n <= members; n++ {
				s.checkNoTrace(n)
			}
			s.awaitWhole()

			before := s.grant()
			leader, _, _ := s.roles()
			s.must(s.Kill(leader))
			if after := s.grant(); after <= before {
				t.Errorf("token %d after %d", after, before)
			}
			// Its next process has the incarnation that its copy had.
			s.must(s.Start(leader))
			s.awaitWhole()
		})
	}
}

func (s *scene) runCopiesUnderLoad(nodes []int) {
	// The snapshots come before the load. No copy is behind then, which would give it away.
	for _, n := range nodes {
		s.must(s.Snapshot(n))
	}
	s.awaitWhole()
	for _, n := range nodes {
		s.must(s.StartCopy(n))
	}
	l := s.startLoad()
	for _, n := range nodes {
		s.await("a copy has reached a member", func() bool { return metMember.MatchString(s.CopyLog(n)) })
	}
	s.never("a copy is ready", need.Size(1500*time.Millisecond, 10*time.Second), func() bool {
		return slices.ContainsFunc(nodes, s.copyIsReady)
	})
	served := l.grants.Load()
	s.await("the clients are served beside the copies", func() bool { return l.grants.Load() > served })
	for _, n := range nodes {
		s.must(s.RemoveCopy(n))
	}
	if err := l.stop(); err != nil {
		s.t.Errorf("client calls failed: %v", err)
	}
}

func (s *scene) copyIsReady(n int) bool {
	resp, err := http.Get("http://" + s.Copy(n).HTTP + "/readyz")
	if err != nil {
		return false // a copy that has exited is turned away too
	}
	resp.Body.Close()
	return resp.StatusCode == http.StatusOK
}

// never fails the test if something happens while it is watched.
func (s *scene) never(what string, watched time.Duration, happens func() bool) {
	s.t.Helper()
	for end := time.Now().Add(watched); time.Now().Before(end); time.Sleep(10 * pollInterval) {
		if happens() {
			s.t.Fatal(what)
		}
	}
}

// checkNoTrace reads what node n has stored about the others. Each original has been
// started once, so a second incarnation can only be a copy.
func (s *scene) checkNoTrace(n int) {
	s.t.Helper()
	for i, seen := range s.storedMembership(n).LastSeen {
		if seen.Incarnation > 1 {
			s.t.Fatalf("node %d has recorded a copy of node %d: %+v", n, i+1, seen)
		}
	}
}

func (s *scene) storedMembership(n int) consensus.MembershipRecord {
	s.t.Helper()
	s.must(s.Snapshot(n))
	options := storage.Options{Logger: slog.New(slog.DiscardHandler)}
	store, err := storage.Inspect(s.SnapshotDir(n), options)
	s.must(err)
	options.Identity = store.Identity
	stored, err := storage.Membership(s.SnapshotDir(n), options)
	s.must(err)
	record, err := consensus.DecodeMembership(stored)
	s.must(err)
	return record
}

// The reverted leader and the lagging follower are a majority that lacks the last grants,
// and would issue their tokens again. Only the witness knows better.
func TestARevertedLeaderDoesNotServeWithALaggingFollower(t *testing.T) {
	t.Parallel()
	s := newScene(t, testbed.Options{Program: ticketd(t)})
	s.must(s.StartAll())
	s.awaitWhole()
	leader, lagging, witness := s.roles()
	s.must(s.Kill(lagging))
	s.must(s.Snapshot(leader))

	// The witness acknowledges each grant, so it gets the hello that the leader repeats
	// once a second between the first and the last of them.
	s.grant()
	for end := time.Now().Add(1500 * time.Millisecond); time.Now().Before(end); time.Sleep(20 * pollInterval) {
		s.grant()
	}
	last := s.grant()
	s.must(s.Revert(leader))

	s.must(s.Cut(lagging, witness))
	s.must(s.Cut(witness, lagging))
	s.must(s.Start(leader))
	rejected := func() bool { return strings.Contains(s.Log(leader), "stale copy of the store") }
	s.await("the witness has judged the reverted node", func() bool { return rejected() || s.status(leader).Ready })
	if !rejected() {
		t.Fatal("the reverted node was admitted")
	}
	s.must(s.Start(lagging))
	s.await("the lagging node has met the reverted one", func() bool {
		return strings.Count(s.Log(leader), fmt.Sprintf(`msg="connected to cluster member" node=%d`, lagging)) >= 2
	})
	s.never("the reverted node and the lagging one have elected a leader", 2*time.Second, func() bool {
		return s.status(leader).Role == "leader" || s.status(lagging).Role == "leader"
	})

	s.must(s.Heal(lagging, witness))
	s.must(s.Heal(witness, lagging))
	if next := s.grant(); next <= last {
		t.Errorf("token %d after %d", next, last)
	}
	s.must(s.Wipe(s.patiently(), leader))
	s.awaitWhole()
}
