package membership

import (
	"errors"
	"os"
	"strings"
	"testing"

	"ticketing/client"
	"ticketing/test/kit/cluster"
)

// backUp copies the store of a stopped node, and returns a function that puts the copy back.
func (s *site) backUp(n int) (restore func()) {
	s.t.Helper()
	backup := s.t.TempDir()
	s.must(os.CopyFS(backup, os.DirFS(s.Dir(n))))
	return func() {
		s.t.Helper()
		s.must(os.RemoveAll(s.Dir(n)))
		s.must(os.CopyFS(s.Dir(n), os.DirFS(backup)))
	}
}

func TestAConvertedServerKeepsItsLocksAndNeverRepeatsAToken(t *testing.T) {
	t.Parallel()
	s := newSite(t, cluster.Options{Nodes: 1, NoStores: true})
	standalone := cluster.StartServer(t, s.StandaloneCommand())
	held := s.hold("job")
	s.must(standalone.Kill())
	s.must(s.Convert())
	restore := s.backUp(1)

	last := held.Token()
	for _, key := range []string{"after the conversion", "on an old copy"} {
		restore()
		s.must(s.Start(1))
		token := s.hold(strings.ReplaceAll(key, " ", "-")).Token()
		if token <= last {
			t.Errorf("%s: token %d follows %d", key, token, last)
		}
		if _, err := s.dial().TryAcquire(s.ctx, "job"); !errors.Is(err, client.ErrTimeout) {
			t.Errorf("%s: a second acquire got %v", key, err)
		}
		s.must(held.Keep(s.ctx))
		s.must(s.Stop(1))
		last = token
	}
}

// The copy is its own majority, and does not know that the key is held.
func TestAnOldCopyOfTheFirstMemberGrantsNothing(t *testing.T) {
	t.Parallel()
	s := runningSite(t, cluster.Options{Nodes: 1})
	s.hold("early")
	s.must(s.Stop(1))
	restore := s.backUp(1)
	s.must(s.Start(1))
	s.grow()
	held := s.hold("job")
	s.must(s.Kill(1))
	restore()

	rival, err := client.New([]string{s.Machine(1).Client})
	s.must(err)
	defer rival.Close()
	_ = s.Start(1) // it may be gone before it is ready
	s.await("the copy has stopped", func() bool {
		if lock, err := rival.TryAcquire(s.ctx, "job"); err == nil {
			t.Fatalf("token %d holds the key beside token %d", lock.Token(), held.Token())
		}
		return !s.Running(1)
	})
	s.wantRetired(1, "old copy")
	s.leader()
	s.must(held.Keep(s.ctx))
}
