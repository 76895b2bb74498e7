package testbed

import (
	"crypto/rand"
	"errors"
	"os"
	"path/filepath"
	"strings"
	"testing"
	"time"

	"ticketing/test/kit/cluster"
	"ticketing/test/kit/need"
)

// inEachWay runs a test with proxies, and with namespaces where that can be.
func inEachWay(t *testing.T, test func(t *testing.T, netns bool)) {
	t.Parallel()
	t.Run("proxies", func(t *testing.T) {
		t.Parallel()
		test(t, false)
	})
	t.Run("namespaces", func(t *testing.T) {
		t.Parallel()
		need.Capability(t, Missing("netns"))
		test(t, true)
	})
}

func TestALeaderThatIsCutOff(t *testing.T) {
	inEachWay(t, func(t *testing.T, netns bool) {
		s := begin(t, Options{Netns: netns, TLS: true}) // which hides from a proxy who has dialled
		old := s.leader()
		both := func(do func(from, to int) error) {
			for n := 1; n <= 3; n++ {
				if n != old {
					s.must(do(old, n))
					s.must(do(n, old))
				}
			}
		}
		both(s.Cut)
		s.wait("another node leads and the old leader does not", func() bool { return s.leader() != old && s.role(old) != "leader" })
		both(s.Heal)
		s.abreast()
	})
}

// A follower that receives nothing starts an election, which nodes that still have a
// leader ignore.
func TestALinkThatIsCutOneWay(t *testing.T) {
	inEachWay(t, func(t *testing.T, netns bool) {
		// The leader stays one, however busy the machine is.
		s := begin(t, Options{Netns: netns, Args: []string{"--election-timeout", "3s"}})
		s.abreast()
		leader := s.leader()
		deaf := leader%3 + 1
		other := 6 - leader - deaf
		before := s.status(leader)
		s.must(s.Cut(leader, deaf))
		s.must(s.Cut(other, deaf))
		s.wait("it hears nobody", func() bool { return s.role(deaf) == "candidate" })
		after := s.status(leader)
		if after.Role != "leader" || after.Ballot != before.Ballot {
			t.Errorf("node %d was %+v and is %+v", leader, before, after)
		}
		s.must(s.Heal(leader, deaf))
		s.must(s.Heal(other, deaf))
		s.abreast()
	})
}

func TestAPausedLeader(t *testing.T) {
	t.Parallel()
	s := begin(t, Options{})
	old := s.leader()
	if s.Suspended(old) {
		t.Error("a running node is suspended")
	}
	s.must(s.Pause(old))
	s.wait("it is paused", func() bool { return s.Suspended(old) })
	s.wait("another node leads", func() bool {
		for n := 1; n <= 3; n++ {
			if n != old && s.role(n) == "leader" {
				return true
			}
		}
		return false
	})
	s.must(s.Resume(old))
	s.abreast()
}

func TestAWipedNode(t *testing.T) {
	t.Parallel()
	s := begin(t, Options{})
	n := s.leader()
	s.must(s.Wipe(t.Context(), n))
	s.abreast()
	s.wait("it is a member", func() bool { return s.role(n) == "follower" || s.role(n) == "leader" })
}

// Only the leader's clock drives log time. If a jump costs it the leadership before it
// takes effect, the next leader's clock jumps.
func TestABentClock(t *testing.T) {
	need.Slow(t)
	t.Parallel()
	s := begin(t, Options{Program: buildMutant(t), Clocks: true})
	jump := func() {
		s.wait("an hour of a leader's clock is in the log", func() bool {
			before, n := s.logTime("other"), s.leader()
			skewed := strings.Count(s.Log(n), "rate=1.01")
			s.must(s.SkewClock(n, 1.01, time.Hour))
			s.wait("its clock is skewed", func() bool { return strings.Count(s.Log(n), "rate=1.01") == skewed+1 })
			return s.logTime("other") > before+59*time.Minute
		})
	}
	_, first := s.grant("k", 600*time.Second)
	jump()
	_, second := s.grant("k", 600*time.Second) // whose wait ends long before the lease
	if second.Token() <= first.Token() {
		t.Errorf("token %d after %d", second.Token(), first.Token())
	}
	jump() // the same once more is another jump, if the leader is the same
	_, third := s.grant("k", time.Second)
	if third.Token() <= second.Token() {
		t.Errorf("token %d after %d", third.Token(), second.Token())
	}
}

func TestWithoutMeans(t *testing.T) {
	t.Parallel()
	s := begin(t, Options{})
	for what, err := range map[string]error{
		"bend a clock": s.SkewClock(1, 2, 0), "fill a disk": s.FillDisk(1), "freeze a disk": s.FreezeDisk(1), "lose power": s.PowerLoss(1),
	} {
		if err == nil {
			t.Errorf("it can %s", what)
		}
	}
}

// With disks of their own.
func TestDisks(t *testing.T) {
	t.Parallel()
	need.Capability(t, cluster.DiskMissing())
	s := begin(t, Options{Disks: true})
	for name, test := range map[string]func(*testing.T, *scene){"power loss": powerLoss, "power loss of stalled disks": powerLossOfStalledDisks, "full": full, "frozen": frozen} {
		if !t.Run(name, func(t *testing.T) { test(t, &scene{s.Cluster, t}) }) {
			return
		}
	}
	// What is undone by Close.
	s.must(s.FillDisk(2))
	s.must(s.FreezeDisk(1))
	if s.FreezeDisk(1) == nil {
		t.Error("a frozen disk is frozen")
	}
	for what, err := range map[string]error{
		"start": s.Start(1), "kill": s.Kill(1), "wipe": s.Wipe(t.Context(), 1), "fill": s.FillDisk(1), "free": s.FreeDisk(1),
	} {
		if err == nil || !strings.Contains(err.Error(), "frozen") {
			t.Errorf("%s with a frozen disk: %v", what, err)
		}
	}
}

func powerLoss(t *testing.T, s *scene) {
	_, kept := s.grant("kept", time.Hour)
	for n := 1; n <= 3; n++ {
		unsynced := filepath.Join(s.Dir(n), "unsynced")
		s.must(os.WriteFile(unsynced, []byte("x"), 0o600))
		s.must(s.PowerLoss(n))
		// Its name may be there, if the node has synced something else meanwhile.
		if b, err := os.ReadFile(unsynced); len(b) > 0 {
			t.Errorf("node %d still has what was not synced: %q, %v", n, b, err)
		}
		if s.Running(n) {
			t.Errorf("node %d runs", n)
		}
	}
	s.must(s.StartAll())
	c, _ := s.grant("another", time.Second)
	s.must(c.Release(t.Context(), "kept", kept.Token()))
}

// Writes to a frozen disk are lost, and were never acknowledged.
func powerLossOfStalledDisks(t *testing.T, s *scene) {
	_, kept := s.grant("kept-by-stalled", time.Hour)
	for n := 1; n <= 3; n++ {
		s.must(s.FreezeDisk(n))
	}
	for n := 1; n <= 3; n++ {
		s.must(s.PowerLoss(n))
	}
	s.must(s.StartAll())
	c, _ := s.grant("after-stalled", time.Second)
	s.must(c.Release(t.Context(), "kept-by-stalled", kept.Token()))
}

func full(t *testing.T, s *scene) {
	n := s.leader()
	s.must(s.FillDisk(n))
	s.wait("it has run out of space", func() bool {
		c, _ := s.grant(rand.Text(), time.Second)
		c.Close()
		return !s.Running(n)
	})
	if !strings.Contains(s.Log(n), "the disk is full") {
		t.Errorf("node %d does not say why it ended", n)
	}
	s.must(s.FreeDisk(n))
	s.must(s.Start(n))
	s.abreast()
}

func frozen(t *testing.T, s *scene) {
	n := s.leader()
	s.must(s.FreezeDisk(n))
	s.grant("while-frozen", time.Second)
	s.wait("a write waits", func() bool { return s.WaitsForDisk(n) })
	s.wait("another node leads", func() bool { return s.role(n) != "leader" })
	s.must(s.ThawDisk(n))
	s.abreast()
}

func TestAFlippedByteIsFound(t *testing.T) {
	need.Nightly(t) // a starved node may write most of its log as one last record
	t.Parallel()
	s := begin(t, Options{})
	for range 20 {
		s.grant(rand.Text(), time.Hour)
	}
	s.abreast()
	where, err := s.FlipByte(1, 1)
	s.must(err)
	if err := s.Start(1); err == nil || !strings.Contains(err.Error(), "corrupt") {
		t.Fatalf("start with %q flipped: %v", where, err)
	}
}

func TestFilesThatWereThereAreLeftAlone(t *testing.T) {
	for _, name := range []string{"disk1/mine", "disk2.ext4", "node3/mine", "node1.log", "clock1", "secret", "sync", "key.pem"} {
		dir := t.TempDir()
		file := filepath.Join(dir, name)
		if err := errors.Join(os.MkdirAll(filepath.Dir(file), 0o700), os.WriteFile(file, []byte("mine"), 0o600)); err != nil {
			t.Fatal(err)
		}
		_, err := New(Options{Dir: dir, Nodes: 3, Disks: Missing("disks") == "", Clocks: true, TLS: true})
		if kept, _ := os.ReadFile(file); string(kept) != "mine" || !errors.Is(err, os.ErrExist) {
			t.Errorf("%s contains %q; %v", name, kept, err)
		}
	}
}
