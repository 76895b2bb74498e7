package membership

import (
	"errors"
	"fmt"
	"io/fs"
	"os"
	"os/exec"
	"regexp"
	"slices"
	"strings"
	"sync"
	"testing"

	"ticketing/client"
	"ticketing/internal/api"
	"ticketing/test/kit/cluster"
)

// reimage gives a stopped node an empty directory, and repeats the first command of the setup on it.
func (s *site) reimage(n int) {
	s.t.Helper()
	m := s.Machine(n)
	s.must(os.RemoveAll(m.Dir))
	_, err := cluster.Run(m.Command.Program, "init", "--data-dir", m.Dir, "--cluster", cluster.Name, "--address", m.Flag())
	s.must(err)
}

func (s *site) each(do func(int) error, numbers ...int) {
	s.t.Helper()
	for _, n := range numbers {
		s.must(do(n))
	}
}

// setProgram takes effect at the node's next start.
func (s *site) setProgram(n int, program string) {
	s.SetCommand(n, cluster.Command{Program: program, Args: s.Machine(n).Command.Args})
}

func (s *site) start(n int) error { return s.Start(n) }

// awaitClaim returns the status of a node once another cluster has stopped it.
func (s *site) awaitClaim(n int) (status api.Status) {
	s.t.Helper()
	s.await("the sole voter has stopped granting", func() bool {
		status, _ = s.Status(s.ctx, n)
		return status.ClaimedBy != nil
	})
	return status
}

// ticket runs an administrative command with the HTTP addresses of some nodes.
func (s *site) ticket(numbers []int, args ...string) (code int, output string) {
	cmd := exec.CommandContext(s.ctx, cluster.Build(s.t, "ticketing/cmd/ticket"), args...)
	for _, n := range numbers {
		cmd.Args = append(cmd.Args, "--http", s.HTTP(n))
	}
	cmd.Env = []string{}
	out, _ := cmd.CombinedOutput()
	return cmd.ProcessState.ExitCode(), string(out)
}

var adviceToDelete = regexp.MustCompile(`(?i)\b(delete|empty|wipe)\b`)

// expectSplitBrain checks what the tools say when they are given these nodes.
func (s *site) expectSplitBrain(numbers ...int) {
	s.t.Helper()
	var out string
	s.await("the doctor finds two clusters", func() bool { // it has little patience with a busy machine
		var code int
		code, out = s.ticket(numbers, "doctor", "--json", "--settle", "0")
		return code == 3 && strings.Contains(out, `"check":"two_clusters","severity":"critical"`)
	})
	s.await("status finds two clusters", func() bool {
		_, out = s.ticket(numbers, "status")
		return !strings.HasPrefix(out, "OK") && (strings.Contains(out, "Two clusters are named") || strings.Contains(out, "of another cluster"))
	})
	if adviceToDelete.MatchString(out) {
		s.t.Errorf("status says:\n%s", out)
	}
}

// reimaging is a way to make a second cluster on the machine of a member.
type reimaging struct {
	name     string
	founders int // 1: the cluster has grown from a sole voter
	node     int
}

var reimagings = []reimaging{{"the first machine", 1, 1}, {"a machine that had joined", 1, 2}, {"a founder", 3, 1}}

func TestAReimagedMachineStopsGrantingForGood(t *testing.T) {
	t.Parallel()
	var all sync.WaitGroup
	defer all.Wait()
	for _, r := range reimagings {
		runAtOnce(t, &all, r.name, func(t *testing.T) { r.check(t, ticketd(t)) })
	}
}

// check has the members of the real cluster run that program.
func (r reimaging) check(t *testing.T, program string) {
	s := runningSite(t, cluster.Options{Nodes: r.founders, Program: program})
	if r.founders == 1 {
		s.grow()
	}
	held := s.hold("report")
	others := slices.DeleteFunc(s.Numbers(), func(n int) bool { return n == r.node })
	s.each(s.Kill, 1, 2, 3)
	s.setProgram(r.node, ticketd(t))
	s.reimage(r.node)
	s.must(s.Start(r.node))
	s.leader() // it serves, so the wait after its start is over
	s.each(s.start, others...)

	claim := *s.awaitClaim(r.node).ClaimedBy
	if !slices.Contains(others, claim.Node) || claim.Store != s.Store(claim.Node) || claim.Host == "" || claim.DialledAs != r.node {
		t.Errorf("the claim is %+v", claim)
	}
	s.leader()
	s.expectSplitBrain(1, 2, 3)
	s.expectSplitBrain(others[0])
	s.expectSplitBrain(r.node)
	if r.founders == 1 && r.node == 1 {
		repeated := s.JoinCommand(s.Machine(2), 1, 0)
		if out, err := repeated.CombinedOutput(); err == nil || !strings.Contains(string(out), "keep the store") || adviceToDelete.Match(out) {
			t.Errorf("a repeated join: %v: %s", err, out)
		}
	}

	s.each(s.Kill, 1, 2, 3)
	s.must(s.Start(r.node))
	if status, err := s.Status(s.ctx, r.node); err != nil || status.Ready || status.ClaimedBy == nil || *status.ClaimedBy != claim {
		t.Fatalf("after a restart: %+v, %v", status, err)
	}
	advice := fmt.Sprint("--members and a new data directory, to replace node ", r.node)
	if _, why, _ := s.AdminGet(s.ctx, r.node, "/readyz"); !strings.Contains(why, advice) || !strings.Contains(why, claim.Store) {
		t.Errorf("/readyz says %q", why)
	}

	s.must(s.Stop(r.node))
	s.each(s.start, others...)
	fresh := *s.Machine(r.node)
	fresh.Dir = t.TempDir()
	s.await("the machine has joined", func() bool {
		_, err := s.Join(s.ctx, &fresh, r.node)
		return err == nil
	})
	s.must(s.AwaitVoters(s.ctx, 3))
	s.expectHeld(held)
}

func (s *site) expectHeld(lock *client.Lock) {
	s.t.Helper()
	_, listed, err := s.AdminGet(s.ctx, s.leader(), "/locks")
	if err != nil || !strings.Contains(listed, fmt.Sprint(lock.Token())) {
		s.t.Errorf("the lock with token %d is not among %s, %v", lock.Token(), listed, err)
	}
}

// claimedSoleVoter returns a site whose node 1 holds a lock, and has been stopped by a stray cluster
// that is gone again.
func claimedSoleVoter(t *testing.T) (s *site, held *client.Lock, claim *api.Claim) {
	s = runningSite(t, cluster.Options{Nodes: 1})
	return s, s.hold("report"), s.claimByStray()
}

func (s *site) claimByStray() *api.Claim {
	program := s.Machine(1).Command.Program
	stray, absent := s.newMachine(), s.newMachine()
	_, err := cluster.Run(program, "init", "--data-dir", stray.Dir, "--cluster", cluster.Name, "--node", "2",
		"--member", "1="+s.Machine(1).Flag(), "--member", "2="+stray.Flag(), "--member", "3="+absent.Flag())
	s.must(err)
	serve := exec.Command(program, append([]string{"serve", "--cluster", cluster.Name, "--data-dir", stray.Dir}, stray.Command.Args...)...)
	p, err := cluster.Start(serve, new(cluster.Log), nil)
	s.must(err)
	defer func() { s.must(p.Kill()) }()
	return s.awaitClaim(1).ClaimedBy
}

func TestRecoverRefusesAStoreThatAnotherClusterHasStopped(t *testing.T) {
	t.Parallel()
	s, _, claim := claimedSoleVoter(t)
	s.must(s.Stop(1))
	args := []string{"recover", "--data-dir", s.Machine(1).Dir, "--grant-after", "1h", "--force"}
	if _, err := cluster.Run(ticketd(t), args...); err == nil || !strings.Contains(err.Error(), claim.File) {
		t.Fatalf("recover: %v", err)
	}
	s.must(os.Remove(claim.File))
	_, err := cluster.Run(ticketd(t), args...)
	s.must(err)
}

func TestASoleVoterThatAStrayClusterHasStoppedComesBackWithItsLocks(t *testing.T) {
	t.Parallel()
	s, held, claim := claimedSoleVoter(t)
	s.awaitLog(1, "remove the file "+claim.File+", and restart this server")
	s.must(errors.Join(os.Remove(claim.File), s.Stop(1), s.Start(1)))
	s.expectHeld(held)
	s.hold("another")
}

// A store can have such a claim, because its cluster may have grown under a release that ignored claims.
func TestAClaimEndsOnceThereAreMoreVoters(t *testing.T) {
	t.Parallel()
	s, held, claim := claimedSoleVoter(t)
	aside := claim.File + ".aside"
	s.must(errors.Join(s.Stop(1), os.Rename(claim.File, aside), s.Start(1), s.AwaitSettled(s.ctx)))
	s.grow()
	s.must(errors.Join(s.Stop(1), os.Rename(aside, claim.File), s.Start(1), s.AwaitSettled(s.ctx)))
	if _, err := os.Stat(claim.File); !errors.Is(err, fs.ErrNotExist) {
		t.Errorf("the claim's file: %v", err)
	}
	s.expectHeld(held)
}
