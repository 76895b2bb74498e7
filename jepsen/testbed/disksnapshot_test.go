package testbed

import (
	"os"
	"testing"
	"time"

	"ticketing/internal/waitreason"
	"ticketing/test/kit/need"
)

func TestARevertedDiskHasTheOldStateAndIsNoCopy(t *testing.T) {
	need.Slow(t)
	t.Parallel()
	s := begin(t, Options{Waits: true})
	s.grant("before", time.Hour)
	s.must(s.SnapshotDisks(1, 2, 3))
	for n := 1; n <= 3; n++ { // a restart replaces files of the store
		s.must(s.Kill(n))
		s.must(s.Start(n))
	}
	s.grant("after", time.Hour)
	for n := 1; n <= 3; n++ {
		s.must(s.Kill(n))
	}
	for n := 1; n <= 3; n++ {
		s.must(s.RevertDisk(n))
		if _, err := os.Stat(s.linksDir(n)); err == nil || s.RevertDisk(n) == nil {
			t.Errorf("the snapshot of node %d is not used up", n)
		}
		s.must(s.Start(n))
	}
	if got := s.status(s.leader()); got.Keys != 1 || got.WaitReason == waitreason.Copy {
		t.Errorf("%d keys are held, and the reason to wait is %q", got.Keys, got.WaitReason)
	}
}
