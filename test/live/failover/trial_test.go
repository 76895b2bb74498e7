package failover

import (
	"errors"
	"flag"
	"fmt"
	"math/rand/v2"
	"os"
	"path/filepath"
	"slices"
	"testing"
	"time"

	"ticketing/internal/api"
	"ticketing/jepsen/testbed"
	"ticketing/test/kit/cluster"
	"ticketing/test/kit/need"
	"ticketing/test/kit/require"
)

var (
	ticketd = flag.String("ticketd", "", "the server to test (default: build it)")
	python  = flag.String("python", "", "an interpreter that has the third-party Python client")
	rust2   = flag.String("rust2", "", "the crowd built with the Rust client 0.3.0")
	rust3   = flag.String("rust3", "", "the crowd built with the Rust client 0.4.0")

	shortLeases = flag.Bool("short-leases", false, "use leases of 2 s, which a busy machine may fail to keep")

	crowdSize, faults, trials = 20, 2, 1
)

// chooseSizes keeps a short run small, also at night. Such a run has the race detector, and with
// it a large crowd on a busy machine takes longer to reconnect than a call looks for the leader.
//
// A trial must end before a snapshot replaces its log, which a large crowd would cause after
// about 20 faults. So a long run has several trials.
func chooseSizes() {
	if !testing.Short() {
		crowdSize, faults, trials = need.Size(crowdSize, 200), need.Size(faults, 5), need.Size(trials, 4)
	}
}

// electionFlags keep a busy machine from causing elections. Short leases need the
// default timeout, because they would not survive a split vote with a long one.
func electionFlags() []string {
	if *shortLeases {
		return nil
	}
	return []string{"--election-timeout=2s"}
}

// library is a client library, and the command that runs a crowd with it.
type library struct {
	name      string
	command   []string
	published bool
	version3  bool
}

func forLibraries(t *testing.T, names []string, test func(*testing.T, library)) {
	t.Parallel()
	for _, l := range []library{
		{name: "go", command: []string{os.Args[0], fmt.Sprint("-short-leases=", *shortLeases), goCrowdArgument}},
		{name: "python", command: []string{*python, "../../ecosystem/interop/python/crowd.py"}, published: true},
		{name: "rust2", command: []string{*rust2}, published: true},
		{name: "rust3", command: []string{*rust3}, published: true, version3: true},
	} {
		if l.command[0] != "" && slices.Contains(names, l.name) {
			t.Run(l.name, func(t *testing.T) {
				t.Parallel()
				test(t, l)
			})
		}
	}
}

// inEachTrial ends the nodes and the crowd of one trial before the next begins.
func inEachTrial(t *testing.T, test func(*testing.T)) {
	for n := range trials {
		t.Run(fmt.Sprint("trial ", n+1), test)
	}
}

func serverProgram(t *testing.T) string {
	if *ticketd != "" {
		return *ticketd
	}
	return cluster.Build(t, "ticketing/cmd/ticketd")
}

// loopbackCluster is on disk if maxLeaseInMemory is 0.
func loopbackCluster(t *testing.T, maxLeaseInMemory time.Duration) *cluster.Cluster {
	dir := t.TempDir()
	secret := filepath.Join(dir, "secret")
	require.NoError(t, os.WriteFile(secret, []byte(testbed.Secret), 0o600))
	return cluster.ForTest(t, cluster.Options{
		Program: serverProgram(t), Nodes: 3, Dir: dir, Wire3: true, Args: append(electionFlags(), "--auth-token-file", secret),
		MaxLeaseInMemory: maxLeaseInMemory, AdminSecret: testbed.Secret,
	})
}

// trial is a crowd at work on three nodes.
type trial struct {
	t      *testing.T
	nodes  *cluster.Cluster
	crowd  *crowd
	beside int // the node on whose host the crowd runs; a follower at first
	random *rand.Rand
}

func startTrial(t *testing.T, nodes *cluster.Cluster, l library, lease time.Duration) *trial {
	tr := &trial{t: t, nodes: nodes, random: rand.New(rand.NewPCG(need.Seed(t), 0))}
	require.NoError(t, nodes.StartAll())
	tr.beside, _ = followers(tr.awaitHealthy())
	addrs := nodes.Addrs()
	if l.version3 {
		addrs = nodes.AddrsWire3()
	}
	args := []string{fmt.Sprint(crowdSize), fmt.Sprint(lease.Seconds()), testbed.Secret, tr.status(1).Fingerprint}
	tr.crowd = startCrowd(t, nodes.Host(tr.beside), slices.Concat(l.command, args, addrs))
	return tr
}

func followers(leader int) (a, b int) { return leader%3 + 1, (leader+1)%3 + 1 }

func (tr *trial) status(node int) (s api.Status) {
	require.Eventually(tr.t, "the node shows its status", func() bool {
		var err error
		s, err = tr.nodes.Status(tr.t.Context(), node)
		return err == nil
	})
	return s
}

// awaitHealthy waits until all nodes are ready and use their newest rules.
func (tr *trial) awaitHealthy() (leader int) {
	require.Eventually(tr.t, "all nodes are ready", func() bool {
		leader = 0
		for node := 1; node <= tr.nodes.Size(); node++ {
			s := tr.status(node)
			if !s.Ready || s.Rules.Active != s.Rules.Newest || s.GrantsInS > 0 {
				return false
			}
			if s.Role == "leader" {
				leader = node
			}
		}
		return leader != 0
	})
	return leader
}

// awaitRound waits until every client has had another turn, and a random time more.
func (tr *trial) awaitRound() {
	from, least := len(tr.crowd.turnsSoFar()), crowdSize+tr.random.IntN(crowdSize/4)
	require.Eventually(tr.t, "every client has had a turn", func() bool {
		if !tr.crowd.Running() {
			tr.t.Fatal("the clients have exited")
		}
		turns, served := tr.crowd.turnsSoFar()[from:], map[int]bool{}
		for _, turn := range turns {
			served[turn.client] = true
		}
		return len(served) == crowdSize && len(turns) >= least
	})
}

// restartLeaders repeatedly ends the leader with end, and starts it again.
func (tr *trial) restartLeaders(end func(node int) error) {
	for range faults {
		tr.awaitRound()
		leader := tr.awaitHealthy()
		require.NoError(tr.t, end(leader))
		require.NoError(tr.t, tr.nodes.Start(leader))
	}
}

// finish checks the trial. allowed is what one change of leader may cost. Unless
// leastResumed waiters came back to their places, the check of their order says little.
func (tr *trial) finish(allowed cost, leastResumed int) {
	t := tr.t
	tr.awaitRound()
	turns, leader := tr.crowd.finish(t), tr.awaitHealthy()
	// Without followers the leader cannot hand over, which would add a term to the log.
	a, b := followers(leader)
	require.NoError(t, errors.Join(tr.nodes.Kill(a), tr.nodes.Kill(b), tr.nodes.Stop(leader)))
	c := replay(t, readLog(t, tr.nodes.Dir(leader)))
	total := c.compare(turns, allowed)
	t.Logf("%d turns, %d leaders, %d places resumed, cost %+v, %d findings", len(turns), c.term, c.resumed, total, len(c.findings))
	for _, finding := range c.findings[:min(len(c.findings), 10)] {
		t.Error(finding)
	}
	if c.resumed < leastResumed {
		t.Errorf("only %d waiters came back in time, want at least %d", c.resumed, leastResumed)
	}
}
