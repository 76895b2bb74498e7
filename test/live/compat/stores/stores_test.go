//go:build compat

package stores

import (
	"fmt"
	"maps"
	"math"
	"os"
	"regexp"
	"slices"
	"strings"
	"testing"
	"time"

	"ticketing/internal/api"
	"ticketing/lock"
	"ticketing/test/kit/cluster"
	"ticketing/test/kit/require"
)

const quickElections = "--election-timeout=300ms"

func today(t *testing.T) string { return cluster.Build(t, "ticketing/cmd/ticketd") }

func TestEveryReleaseIsArchived(t *testing.T) {
	if *record {
		recordMissing(t)
	}
	archived := map[string][]string{}
	for _, a := range readArchives(t) {
		archived[a.release] = append(archived[a.release], a.kind)
	}
	if got, want := archived[cluster.LastRelease.Name], slices.Sorted(maps.Keys(kinds)); !slices.Equal(got, want) {
		t.Errorf("the last release has the archives %q, want %q; see doc.go", got, want)
	}
	page, err := os.ReadFile("../../../../docs/UPGRADING.md")
	require.NoError(t, err)
	// A release that is being made has no hash in the table yet, and no commit to record from.
	var released []string
	for _, row := range regexp.MustCompile(`(?m)^\| (\d+\.\d+\.\d+) \| [0-9a-f]+ \|`).FindAllStringSubmatch(string(page), -1) {
		released = append(released, row[1])
	}
	slices.Sort(released)
	if got := slices.Sorted(maps.Keys(archived)); !slices.Equal(got, released) {
		t.Errorf("there are archives of %q, but UPGRADING.md lists the releases %q; see doc.go", got, released)
	}
}

func TestEveryArchiveOpensWhole(t *testing.T) {
	forEachArchive(t, today(t), func(s *site, a *archive) (mishap string) {
		if mishap := s.open(a); mishap != "" {
			return mishap
		}
		leader := s.leader()
		before := s.status(leader)
		if d := difference(s.answers(a.answers), a.answers); d != "" {
			if after := s.status(leader); after.Ballot != before.Ballot || after.Role != before.Role {
				return "the answers across an election:\n" + d
			}
			s.t.Fatalf("the answers:\n%s", d)
		}
		s.wantRisingToken(before.LastToken)
		return ""
	})
}

func TestTheLastReleaseRollsToTodayAndBackOnEveryArchive(t *testing.T) {
	last, today := cluster.LastRelease.Program(t, "ticketd"), today(t)
	forEachArchive(t, last, func(s *site, a *archive) (mishap string) {
		if mishap := s.open(a); mishap != "" {
			return mishap
		}
		if mishap := s.roll(today, a.rules, a.table, a.waiters); mishap != "" {
			return mishap
		}
		token := s.wantRisingToken(s.status(s.leader()).LastToken)
		s.settle()
		if mishap := s.roll(last, cluster.LastRelease.Rules, s.table(s.leader(), cluster.LastRelease.Rules), a.waiters); mishap != "" {
			return mishap
		}
		s.wantRisingToken(token)
		return ""
	})
}

// forEachArchive runs test on fresh copies of each archive. A mishap is a difference that a stalled machine can
// cause, so test may repeat it twice.
func forEachArchive(t *testing.T, program string, test func(*site, *archive) (mishap string)) {
	t.Parallel()
	for _, a := range readArchives(t) {
		t.Run(a.release+"/"+a.kind, func(t *testing.T) {
			t.Parallel()
			s := newSite(t, a.host, program)
			for range 3 {
				s.program, s.flags = program, []string{quickElections}
				s.unpack(a.file(".zip"))
				mishap := test(s, a)
				if mishap == "" {
					return
				}
				t.Log(mishap)
			}
			t.Fatal("that was the third mishap")
		})
	}
}

func (s *site) open(a *archive) (mishap string) {
	s.t.Helper()
	s.graceBegan = time.Now()
	kinds[a.kind].open(s)
	return s.compare(a.rules, a.table, a.waiters)
}

// roll restarts one node after the other with program, and then compares. It takes the leader whenever it can,
// because each change of leader keeps the waiters for another grace period.
func (s *site) roll(program string, rules int, table, waiters []string) (mishap string) {
	s.t.Helper()
	s.program = program
	for left := slices.Clone(s.nodes); len(left) > 0; {
		leader := s.leader()
		i, stopping := max(slices.Index(left, leader), 0), time.Now()
		s.stop(left[i])
		if left[i] == leader && s.isInGrace() {
			s.graceBegan = stopping
		}
		s.start(left[i])
		s.settle()
		left = slices.Delete(left, i, i+1)
	}
	return s.compare(rules, table, waiters)
}

// compare requires that every node lists the given table and waiters.
func (s *site) compare(rules int, table, waiters []string) (mishap string) {
	s.t.Helper()
	for _, n := range s.nodes {
		if d := difference(s.waiters(n), waiters); d != "" {
			mishap = fmt.Sprintf("the waiters of %s on %s:\n%s", s.program, n.dir, d)
			if s.isInGrace() {
				s.t.Fatal(mishap)
			}
		}
	}
	for _, n := range s.nodes {
		if d := difference(s.table(n, rules), table); d != "" {
			s.t.Fatalf("the table of %s on %s:\n%s", s.program, n.dir, d)
		}
	}
	return mishap
}

// isInGrace reports whether no waiter can have lapsed. Their clients are gone, so they stay only for the grace period
// after each change of leader.
func (s *site) isInGrace() bool { return time.Since(s.graceBegan) < time.Duration(lock.GracePeriod) }

func (s *site) wantRisingToken(last uint64) uint64 {
	s.t.Helper()
	token := s.grant()
	if last = max(last, tokenFloor); token <= last {
		s.t.Fatalf("token %d after %d", token, last)
	}
	return token
}

// Releases 1.0.0 and 1.1.0 took the highest token as a floor, logged an acquire, and then panicked at every start.
func TestAStoreThatWasRuinedByTheHighestFloorServesAgain(t *testing.T) {
	t.Parallel()
	// A store that had issued no token goes on from the clock.
	newStore := uint64(time.Now().UnixMicro())
	s := newSite(t, lastTokenHost, today(t))
	for name, last := range map[string]uint64{"1.0.0-ruined-new": newStore, "1.1.0-ruined-used": tokenFloor + 1} {
		s.unpack("testdata/last-token/" + name + ".zip")
		startAll(s)
		if last != newStore {
			s.wantOldestLock(last)
		}
		if token := s.grant(); token <= last {
			t.Errorf("%s: token %d, want one above %d", name, token, last)
		}
	}
}

// Tokens that were issued cannot be taken back, so these stores keep their locks and grant only what is left.
func TestAStoreNearTheLastTokenOpens(t *testing.T) {
	t.Parallel()
	const floor uint64 = math.MaxUint64 - 2
	s := newSite(t, lastTokenHost, today(t))
	s.flags = []string{quickElections, fmt.Sprint("--token-floor=", floor)} // it stays, as it would in a settings file
	for _, name := range []string{"1.0.0-exhausted-standalone", "1.0.0-exhausted-members"} {
		s.unpack("testdata/last-token/" + name + ".zip")
		for range 2 { // the second start applies the acquire that found no token
			s.kill(s.nodes...)
			startAll(s)
			require.Eventually(t, "an acquire to get busy", func() bool { return strings.HasPrefix(s.tryNewKey(), "B") })
			s.wantOldestLock(floor + 1)
			require.Eventually(t, "a warning", func() bool { return strings.Contains(s.nodes[0].Log.String(), "tokens are running out") })
		}
	}
}

const lastTokenHost = "127.82.25.9"

func (s *site) wantOldestLock(token uint64) {
	s.t.Helper()
	if locks := get[[]api.Lock](s, s.leader(), "/locks"); len(locks) == 0 || locks[0].Token != token {
		s.t.Errorf("the oldest lock of %+v does not have token %d", locks, token)
	}
}
